package wire

import "galgo"

// A reply with CodeSchemaMismatch or CodeKeyMisplaced names the record if its client has logged in with WantsThrottleNotices. Its op is then
// the index of the record in the batch, and its body is the reason as text.

// NamesRecord reports whether a code is one of those.
func NamesRecord(code galgo.Code) bool {
	return code == galgo.CodeSchemaMismatch || code == galgo.CodeKeyMisplaced
}

// Mismatch returns the record that a reply with this header refuses, and why.
func (h *ReplyHeader) Mismatch(frame []byte) (record uint64, reason string, ok bool) {
	if !NamesRecord(h.Status) || len(frame) <= HeaderSize {
		return 0, "", false
	}
	return h.Op, string(frame[HeaderSize:]), true
}
