package wire

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// ParseReply parses a whole frame from a server, and returns the header and the payload, which is
// the body without its result section and aliases frame.
//
// An error status, an error result and an eviction are returned as a *galgo.Error with the server's code, or CodeError
// for an unknown code. The header is valid after an error status or an error result. A malformed frame gives
// CodeInvalidCommand or CodeEmptyResponse.
func ParseReply(frame []byte) (ReplyHeader, []byte, error) {
	if len(frame) < HeaderSize {
		return ReplyHeader{}, nil, galgo.Errorf(galgo.CodeEmptyResponse, "the response frame is too short: %d bytes", len(frame))
	}
	if FrameCommandOf(frame) == FrameEviction {
		e, err := DecodeEvictionHeader(frame)
		if err != nil {
			return ReplyHeader{}, nil, err
		}
		return ReplyHeader{}, nil, e.Err()
	}
	h, err := DecodeReplyHeader(frame)
	if err != nil {
		return ReplyHeader{}, nil, err
	}
	if uint64(h.Size) > uint64(len(frame)) {
		return ReplyHeader{}, nil, headerErrorf("frame size %d, but only %d bytes were received", h.Size, len(frame))
	}
	if h.Status != galgo.CodeOK {
		return h, nil, serverError(h.Status, "denied")
	}
	if !h.Operation.Known() && !h.Operation.answersUpdate() {
		return ReplyHeader{}, nil, headerErrorf("reply of unknown operation %d", h.Operation)
	}
	return parseBody(h, frame[HeaderSize:h.Size:h.Size])
}

func parseBody(h ReplyHeader, body []byte) (ReplyHeader, []byte, error) {
	if !h.Operation.ResultFramed() || h.Operation == OperationRegister && len(body) == 0 {
		return h, body, nil
	}
	code, payload, err := schema.SplitResult(body)
	if err != nil {
		return ReplyHeader{}, nil, err
	}
	if code != galgo.CodeOK {
		return h, nil, Rejection(code)
	}
	return h, payload, nil
}

// Rejection returns the error for a code in a result section.
func Rejection(code galgo.Code) error { return serverError(code, "rejected") }

func serverError(code galgo.Code, verb string) *galgo.Error {
	if !code.Known() {
		return galgo.Errorf(galgo.CodeError, "%s by the server with unknown code %d", verb, uint32(code))
	}
	return galgo.Errorf(code, "%s by the server: %s", verb, code.Text())
}
