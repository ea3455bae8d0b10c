package node

import (
	"context"
	"time"
)

// boundStop calls run, and waits for it at most shutdown_timeout after ctx or work has ended. A
// disk call cannot be interrupted, so run has a goroutine that can be abandoned. The context that
// run gets ends after four fifths of the timeout, which leaves the rest for closing the logs.
//
// A shutdown that times out is not an error: it leaves the disk as a crash of the process does.
func (n *Node) boundStop(ctx, work context.Context, run func(grace context.Context) error) error {
	grace, hurry := context.WithCancel(work)
	defer hurry()
	ended := make(chan error, 1)
	go func() { ended <- run(grace) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	case <-work.Done():
	}
	limit := n.cfg.ShutdownTimeout
	defer time.AfterFunc(limit*4/5, hurry).Stop()
	select {
	case err := <-ended:
		return err
	case <-time.After(limit):
	}
	n.logTimeout()
	n.fatal(nil)
	failed := notCanceled(context.Cause(work))
	if failed == nil && ctx.Err() == nil { // run is failing, and is stuck before it can return the error.
		return ErrFailed
	}
	return failed
}

// logTimeout waits at most a second for the logger, whose file may be on the disk that is stuck.
func (n *Node) logTimeout() {
	written, done := context.WithTimeout(context.Background(), time.Second)
	go func() {
		defer done()
		n.log.Error("shutdown timed out; the next start recovers as after a crash. Check whether the disk is stuck",
			"shutdown_timeout", n.cfg.ShutdownTimeout, "data", n.cfg.System.Path)
	}()
	<-written.Done()
}
