package replica

import (
	"math"

	"galgo/internal/vsr"
)

// progressOf returns the op up to which the sender of a message has the log, and whether the message acknowledges that.
func progressOf(m *vsr.Message) (op vsr.Op, acknowledges, ok bool) {
	switch {
	case m.Kind == vsr.MessagePrepareOk:
		return m.Op, true, true
	case m.Kind == vsr.MessageRequestCommitPoint:
		return m.Low, true, true
	case m.Kind == vsr.MessageRequestOffer:
		return m.Op, false, true
	case m.Kind == vsr.MessageRequestHeaders && m.Low > 0 && m.Op < math.MaxUint64: // not a quorum check
		return m.Low - 1, false, true
	case m.Kind == vsr.MessageRequestPrepares && len(m.Refs) > 0: // A replica that still lacks the log of the view acknowledges nothing.
		return m.Refs[0].Op - 1, false, true
	}
	return 0, false, false
}
