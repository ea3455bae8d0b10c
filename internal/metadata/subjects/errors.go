package subjects

import (
	"errors"
	"fmt"
)

// Code is an error code of Confluent's API. Its first three digits are the HTTP status.
type Code int

// The codes.
const (
	Unauthenticated        Code = 40101
	Forbidden              Code = 40301
	SubjectNotFound        Code = 40401
	VersionNotFound        Code = 40402
	SchemaNotFound         Code = 40403
	SubjectSoftDeleted     Code = 40404
	SubjectNotSoftDeleted  Code = 40405
	VersionSoftDeleted     Code = 40406
	VersionNotSoftDeleted  Code = 40407
	Incompatible           Code = 40901
	InvalidSchema          Code = 42201
	InvalidVersion         Code = 42202
	InvalidCompatibility   Code = 42203
	InvalidMode            Code = 42204
	NotPermitted           Code = 42205
	Referenced             Code = 42206
	InvalidSubject         Code = 42208
	TooLarge               Code = 42209
	OutcomeUnknown         Code = 50002
	TemporarilyUnavailable Code = 50004
)

// Error is a refusal, with a text for the client.
type Error struct {
	Code Code
	Text string
	// Limit is the name of the limit that was reached, if any.
	Limit string
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an *Error.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// CodeOf returns the code of an *Error, and 0 for any other error.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}

var errOutdated = Errorf(TemporarilyUnavailable, "another client has changed the subject meanwhile; try again")
