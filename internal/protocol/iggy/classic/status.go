package classic

import "galgo"

// Status is the error code in a response. It is a galgo.Code that classic clients know; see
// StatusOf.
type Status uint32

// After these statuses, Rust and Python clients reconnect, sign in and retry the request. Use them
// only for requests that have had no effect.
const (
	StatusDisconnected    = Status(galgo.CodeDisconnected)    // the server is stopping, or cannot accept the request now
	StatusStaleClient     = Status(galgo.CodeStaleClient)     // the server has ended the session and closes the connection
	StatusUnauthenticated = Status(galgo.CodeUnauthenticated) // the client is not signed in
)

// StatusError is the generic error.
const StatusError = Status(galgo.CodeError)

// statusTable lists the code ranges that are replaced for classic clients. The first matching row
// applies.
var statusTable = []struct {
	first, last galgo.Code
	status      Status
}{
	// A connection between nodes failed, so the outcome is unknown. Clients would retry after these
	// codes.
	{galgo.CodeDisconnected, galgo.CodeCannotEstablishConnection, StatusError},
	{galgo.CodeTCPError, galgo.CodeTCPError, StatusError},
	{galgo.CodeNotConnected, galgo.CodeNotConnected, StatusError},
	{galgo.CodeEmptyResponse, galgo.CodeEmptyResponse, StatusError},

	// The request had no effect, so the client may retry.
	{galgo.CodeTransientNotAccepted, galgo.CodeTransientNotAccepted, StatusDisconnected},

	// A fixed topic allows no other partition count.
	{galgo.CodePartitionResizeDisabled, galgo.CodePartitionResizeDisabled, Status(galgo.CodeInvalidPartitionsCount)},

	// Clients do not know these codes. They include CodeTransientNotCommitted, whose outcome is
	// unknown.
	{galgo.CodeInvalidPersonalAccessTokenExpiry, galgo.CodeRequestAlreadyApplied, StatusError},
	{85, 99, StatusError},
	{galgo.CodeTooManyStreams, galgo.CodeTooManyStreams, StatusError},
	{galgo.CodeTooManyTopics, galgo.CodeTooManyTopics, StatusError},
	{galgo.CodePartitionIDSpaceExhausted, 3014, StatusError},
	{galgo.CodeTooManyConsumerOffsets, galgo.CodeTooManyConsumerOffsets, StatusError},
	{galgo.CodeUnsupportedOptionKey, galgo.CodeOptionsBlockTooLarge, StatusError},
	{galgo.CodeSegmentSizeMismatchAtOpen, 4999, StatusError},
	{galgo.CodeConsumerGroupPartitionNotOwned, 5010, StatusError},
	{galgo.CodeAlreadyAuthenticated, ^galgo.Code(0), StatusError},
}

// StatusOf returns the status that a classic client gets for an error code.
func StatusOf(code galgo.Code) Status {
	for _, row := range statusTable {
		if code >= row.first && code <= row.last {
			return row.status
		}
	}
	return Status(code)
}
