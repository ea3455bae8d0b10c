package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// A result section starts the body of the reply to a change.
//
//	off  size  field
//	  0     4  count   0 on success, 1 on a rejection
//	  4     4  index   of the first entry, 0     (if count is 1)
//	  8     4  code                              (if count is 1)
//
// A rejection has no payload.

// AppendResultOK appends the result section of a successful reply; the payload, if any, follows.
func AppendResultOK(b []byte) []byte { return le.AppendUint32(b, 0) }

// AppendResultError appends the result section of a rejection, which is the whole body of the
// reply.
func AppendResultError(b []byte, code galgo.Code) []byte {
	b = le.AppendUint32(b, 1)
	b = le.AppendUint32(b, 0)
	return le.AppendUint32(b, uint32(code))
}

// SplitResult splits a body into the code of its result section, CodeOK on success, and the
// payload, which aliases the body. If there are several entries, the first is used. A truncated
// section, or a rejection with CodeOK, is an ErrUndecodable.
func SplitResult(body []byte) (code galgo.Code, payload []byte, err error) {
	c := codec.NewReader("result section", body)
	count := c.Count("count", 8)
	if count > 0 {
		c.Uint32("index")
		code = galgo.Code(c.Uint32("code"))
		if c.Err() == nil && code == galgo.CodeOK {
			c.Fail("code", "a rejection with code 0")
		}
		c.Bytes("entries", 8*uint64(count-1))
	}
	payload = c.Rest()
	return code, payload, c.Err()
}
