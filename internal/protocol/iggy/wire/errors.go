package wire

import (
	"errors"
	"fmt"

	"galgo"
)

// Errors for errors.Is.
var (
	// ErrHeader means that 256 bytes are not a valid header of the expected kind, so the sender has
	// lost the framing. It carries CodeInvalidCommand.
	ErrHeader = errors.New("wire: malformed header")
)

var (
	invalidCommand = &galgo.Error{Code: galgo.CodeInvalidCommand}
)

// headerError is an ErrHeader with a reason.
type headerError struct{ reason string }

func headerErrorf(format string, args ...any) error {
	return &headerError{fmt.Sprintf(format, args...)}
}

func (e *headerError) Error() string   { return "wire: " + e.reason }
func (e *headerError) Unwrap() []error { return []error{ErrHeader, invalidCommand} }
