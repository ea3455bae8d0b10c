package partition

import (
	"encoding/binary"
	"fmt"
)

// forgetSessionsMax bounds the sessions of one OpForgetSessions.
const forgetSessionsMax = 4096

// ForgetSessions is the body of OpForgetSessions: 1 to 4096 session numbers, u64 each. It removes the retired entries
// of these shared sessions. A partition cannot read the metadata, so its primary finds the sessions that have ended.
type ForgetSessions []uint64

// Append encodes the operation as the body of a log entry, and appends it to b.
func (f ForgetSessions) Append(b []byte) []byte {
	for _, session := range f {
		b = binary.LittleEndian.AppendUint64(b, session)
	}
	return b
}

// DecodeForgetSessions reads the body of OpForgetSessions.
func DecodeForgetSessions(b []byte) (ForgetSessions, error) {
	if len(b) == 0 || len(b)%8 != 0 || len(b) > 8*forgetSessionsMax {
		return nil, fmt.Errorf("partition: forget sessions body has %d bytes, want 8 for each of 1 to %d sessions", len(b), forgetSessionsMax)
	}
	f := make(ForgetSessions, 0, len(b)/8)
	for ; len(b) > 0; b = b[8:] {
		f = append(f, binary.LittleEndian.Uint64(b))
	}
	return f, nil
}

// EndedSessions returns retired shared sessions that have ended. It leaves out those that were retired in the last
// RetiredKeptLeast, because a retry of their last write may still be on its way. now is in µs.
func (m *Machine) EndedSessions(now uint64, ended func(session uint64) bool) (f ForgetSessions) {
	if !m.raised() {
		return nil
	}
	for p := range m.producers.retired.sessions.entries.fromOldest {
		if p.retiredAt+RetiredKeptLeast > now || len(f) >= forgetSessionsMax {
			break
		}
		if session := ProducerOf(p.client).session(); ended(session) {
			f = append(f, session)
		}
	}
	return f
}

func (m *Machine) applyForgetSessions(e *Entry) Result {
	sessions := decoded(m, e, DecodeForgetSessions)
	if !m.raised() {
		return Result{}
	}
	table := &m.producers.retired.sessions
	for _, session := range sessions {
		if p := table.entries.get(NewSharedProducer(session).ID); p != nil {
			table.remove(p)
		}
	}
	return Result{}
}
