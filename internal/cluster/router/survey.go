package router

import (
	"encoding/binary"

	"galgo/internal/metadata/schema"
)

// SurveyResponse is the response to peer.SubjectSurvey. Later releases may append more.
//
//	off  size  field
//	  0     8  clock  wall clock, µs
//	  8     1  level  the highest that the node allows; releases of level 2 end before it
type SurveyResponse struct {
	Clock uint64
	Level schema.Level
}

// Append appends the encoded response.
func (s SurveyResponse) Append(b []byte) []byte {
	return append(binary.LittleEndian.AppendUint64(b, s.Clock), uint8(s.Level))
}

// DecodeSurveyResponse returns false for the empty response of a schema.Level1 release.
func DecodeSurveyResponse(b []byte) (s SurveyResponse, ok bool) {
	if len(b) < 8 {
		return s, false
	}
	s = SurveyResponse{Clock: binary.LittleEndian.Uint64(b), Level: schema.Level2}
	if len(b) > 8 {
		s.Level = schema.Level(b[8])
	}
	return s, true
}
