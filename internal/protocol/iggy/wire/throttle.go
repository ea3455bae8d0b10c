package wire

import "galgo"

// WantsThrottleNotices is the context of a login whose client understands ThrottleNotice. No other client gets one.
const WantsThrottleNotices = "galgo-throttle-notices"

const contextThrottled = 2

// ThrottleNotice returns the header of a frame which says that a request begins to wait for a quota. Its body is the
// reason as text. It does not replace the reply.
func ThrottleNotice(h *RequestHeader, µs uint64) ReplyHeader {
	notice := ReplyTo(h, galgo.CodeTransientNotAccepted)
	notice.Context, notice.Op = contextThrottled, µs
	return notice
}

// ThrottleNotice reports whether the header is that of a notice, and how long its request waits.
func (h *ReplyHeader) ThrottleNotice() (µs uint64, is bool) {
	return h.Op, h.Status == galgo.CodeTransientNotAccepted && h.Context == contextThrottled
}
