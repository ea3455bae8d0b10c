package router

import (
	"context"
	"encoding/binary"

	"galgo/internal/cluster/peer"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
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

// Survey requests the wall clock and the highest allowed feature level of a node. ok is false if
// the node is unreachable, runs a schema.Level1 release, or has not responded when ctx ends.
func Survey(ctx context.Context, links Peers, replica membership.NodeID) (_ SurveyResponse, ok bool) {
	onResponse := make(chan []byte, 1)
	cancel := links.Call(replica, peer.Control, peer.SubjectSurvey, nil, nil, func(response []byte, _ error) { onResponse <- response })
	select {
	case response := <-onResponse:
		return decodeSurvey(response)
	case <-ctx.Done():
		cancel()
		return SurveyResponse{}, false
	}
}

func decodeSurvey(b []byte) (s SurveyResponse, ok bool) {
	if len(b) < 8 {
		return s, false
	}
	s = SurveyResponse{Clock: binary.LittleEndian.Uint64(b), Level: schema.Level2}
	if len(b) > 8 {
		s.Level = schema.Level(b[8])
	}
	return s, true
}
