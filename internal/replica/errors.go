package replica

import "errors"

// Errors with which a node refuses to start. Each is wrapped with the file, the op and the next step for the
// operator. Nothing on disk has been changed.
var (
	// ErrLogShort means that the log ends before an op that is known to be committed.
	ErrLogShort = errors.New("the end of a write-ahead log is missing")
	// ErrLogGap means that ops are missing between the checkpoint and the start of the log.
	ErrLogGap = errors.New("a write-ahead log does not reach back to the checkpoint")
	// ErrLogForks means that the log and the checkpoint have different prepares for the same op.
	ErrLogForks = errors.New("a write-ahead log and its checkpoint do not belong together: they record different ops")
	// ErrOperationUnknown means that this release cannot decode a committed operation.
	ErrOperationUnknown = errors.New("a committed operation that this version of galgo does not know")
)
