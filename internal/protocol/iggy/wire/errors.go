package wire

import (
	"errors"
	"fmt"

	"galgo"
)

// What is wrong, for errors.Is.
var (
	// ErrHeader marks 256 bytes that are no header of the kind asked for; it
	// carries CodeInvalidCommand. Whoever sent it has lost the framing.
	ErrHeader = errors.New("wire: header is damaged")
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
