package codec

import (
	"errors"
	"fmt"

	"galgo"
)

// ErrUndecodable marks a body that does not decode; it carries CodeInvalidCommand.
var ErrUndecodable = errors.New("codec: body does not decode")

var invalidCommand = &galgo.Error{Code: galgo.CodeInvalidCommand}

// DecodeError says where and why decoding failed.
type DecodeError struct {
	Body   string // the request or reply
	Field  string
	Offset int // in bytes from the start of the body
	Reason string
}

// Error names body, field, offset and reason.
func (e *DecodeError) Error() string {
	return fmt.Sprintf("%s: %s at byte %d: %s", e.Body, e.Field, e.Offset, e.Reason)
}

// Unwrap yields ErrUndecodable and a CodeInvalidCommand Error.
func (e *DecodeError) Unwrap() []error { return []error{ErrUndecodable, invalidCommand} }
