package router

import "encoding/binary"

// SurveyResponse is the response to peer.SubjectSurvey. Other releases may append more.
//
//	off  size  field
//	  0     8  clock  wall clock, µs
type SurveyResponse struct {
	Clock uint64
}

// Append appends the encoded response.
func (s SurveyResponse) Append(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, s.Clock) }

// DecodeSurveyResponse returns false for the empty response of a node that cannot serve the request.
func DecodeSurveyResponse(b []byte) (SurveyResponse, bool) {
	if len(b) < 8 {
		return SurveyResponse{}, false
	}
	return SurveyResponse{Clock: binary.LittleEndian.Uint64(b)}, true
}
