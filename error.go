package galgo

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// String returns the name of the code, which is the same in every SDK of the protocol.
func (c Code) String() string {
	if c == CodeOK {
		return "Ok"
	}
	if info, ok := c.info(); ok {
		return info.name
	}
	return fmt.Sprintf("Code(%d)", uint32(c))
}

// Text returns a one-line description of the code.
func (c Code) Text() string {
	if info, ok := c.info(); ok {
		return info.text
	}
	return "unknown code"
}

// Known reports whether the protocol defines c. Clients show other codes as CodeError.
func (c Code) Known() bool {
	_, ok := c.info()
	return ok
}

// Retriable reports whether the request should be retried. After CodeTransientNotCommitted the
// outcome is unknown, so the retry must have the same request number and session. After
// CodeTransientNotAccepted the request has no effect, and may be retried on any server.
func (c Code) Retriable() bool {
	return c == CodeTransientNotCommitted || c == CodeTransientNotAccepted
}

func (c Code) info() (codeInfo, bool) {
	i, ok := slices.BinarySearchFunc(codeTable, c, func(e codeInfo, c Code) int { return cmp.Compare(e.code, c) })
	if !ok {
		return codeInfo{}, false
	}
	return codeTable[i], true
}

// Error is an error with a protocol code. [errors.Is] matches Errors by their code.
type Error struct {
	Code   Code   // servers send it to clients
	Detail string // human-readable, without secrets; servers do not send it
}

// Errorf returns an Error with a formatted detail. It does not wrap other errors.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// Error returns the name and number of the code, and the detail or else the description of the
// code.
func (e *Error) Error() string {
	detail := e.Detail
	if detail == "" {
		detail = e.Code.Text()
	}
	return fmt.Sprintf("%s (%d): %s", e.Code, uint32(e.Code), detail)
}

// Is reports whether target is an Error with the same code.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Code == e.Code
}

// CodeOf returns the code of the Error that err is or wraps, and false if there is none.
func CodeOf(err error) (Code, bool) {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code, true
	}
	return CodeOK, false
}
