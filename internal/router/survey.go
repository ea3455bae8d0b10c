package router

import (
	"context"
	"encoding/binary"

	"galgo/internal/peer"
)

// SubjectSurvey is the subject of the question that each node asks of the others before a pass of
// retention. The question is empty. The answer is the wall clock, u64 in µs; later releases may
// append more.
//
// An answer also says that the node can apply partition.OpSeal. Releases that cannot do not know the
// subject, and answer with no bytes.
const SubjectSurvey = subjectSurvey

// AppendSurvey appends the answer to a question with SubjectSurvey.
func AppendSurvey(b []byte, clock uint64) []byte { return binary.LittleEndian.AppendUint64(b, clock) }

// Survey asks a node for its clock. ok is false if the node cannot be reached, is of an earlier
// release, or has not answered when ctx ends.
func Survey(ctx context.Context, links Peers, replica uint8) (clock uint64, ok bool) {
	answered := make(chan []byte, 1)
	cancel := links.Ask(replica, peer.Control, subjectSurvey, nil, nil, func(answer []byte, _ error) { answered <- answer })
	select {
	case answer := <-answered:
		if len(answer) >= 8 {
			return binary.LittleEndian.Uint64(answer), true
		}
	case <-ctx.Done():
		cancel()
	}
	return 0, false
}
