package classic

import "galgo"

// Status is the number in the answer to a request that failed. It is a galgo.Code that clients
// of this dialect know: see StatusOf.
type Status uint32

// Statuses after which Rust and Python clients connect anew, sign in and send the same request
// again. They are only for requests that have had no effect.
const (
	StatusDisconnected    = Status(galgo.CodeDisconnected)    // the server stops, or cannot take the request now
	StatusStaleClient     = Status(galgo.CodeStaleClient)     // the server has given up the client, and closes
	StatusUnauthenticated = Status(galgo.CodeUnauthenticated) // the client is not signed in
)

// StatusError is the failure that has no number of its own.
const StatusError = Status(galgo.CodeError)

// statusTable has the codes that do not travel as they are. The first row that a code lies in
// counts.
var statusTable = []struct {
	first, last galgo.Code
	status      Status
}{
	// A connection behind the server broke, so the request may have been done. Clients would
	// send it again after these.
	{galgo.CodeDisconnected, galgo.CodeCannotEstablishConnection, StatusError},
	{galgo.CodeTCPError, galgo.CodeTCPError, StatusError},
	{galgo.CodeNotConnected, galgo.CodeNotConnected, StatusError},
	{galgo.CodeEmptyResponse, galgo.CodeEmptyResponse, StatusError},

	// This one has not been done, so it may be sent again.
	{galgo.CodeTransientNotAccepted, galgo.CodeTransientNotAccepted, StatusDisconnected},

	// Clients do not know these. The outcome of CodeTransientNotCommitted is open.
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

// StatusOf is the status for a code with which galgo refuses a request.
func StatusOf(code galgo.Code) Status {
	for _, row := range statusTable {
		if code >= row.first && code <= row.last {
			return row.status
		}
	}
	return Status(code)
}
