package replica

import "errors"

// Errors with which a node refuses to start. Each is wrapped with the file, the op and the next step for the
// operator. Nothing on disk has been changed.
var (
	// ErrLogShort: the log ends before an op that is known to be committed.
	ErrLogShort = errors.New("a write-ahead log is shorter than it must be")
	// ErrLogGap: the log begins after the op that follows the checkpoint.
	ErrLogGap = errors.New("a write-ahead log does not reach back to the checkpoint")
	// ErrLogForks: log and checkpoint hold different prepares at one op.
	ErrLogForks = errors.New("a write-ahead log and its checkpoint do not belong together")
	// ErrOperationUnknown: a committed operation that this version cannot read.
	ErrOperationUnknown = errors.New("a committed operation that this version of galgo does not know")
)
