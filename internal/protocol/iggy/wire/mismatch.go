package wire

import "galgo"

// A reply with CodeSchemaMismatch names the record if its client has logged in with WantsThrottleNotices. Its op is then
// the index of the record in the batch, and its body is the reason as text.

// Mismatch returns the record that a reply with this header refuses, and why.
func (h *ReplyHeader) Mismatch(frame []byte) (record uint64, reason string, ok bool) {
	if h.Status != galgo.CodeSchemaMismatch || len(frame) <= HeaderSize {
		return 0, "", false
	}
	return h.Op, string(frame[HeaderSize:]), true
}
