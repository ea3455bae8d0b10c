package node

import (
	"context"
	"time"
)

// boundStop calls run, and waits for it at most shutdown_timeout from the moment at which ctx or work
// ends. A call of the disk cannot be interrupted, so run has a goroutine that can be left behind.
// Its patience ends after four fifths of the time: the rest is for closing the logs.
//
// A stop that is cut short is no error: it leaves what a crash of the process leaves.
func (n *Node) boundStop(ctx, work context.Context, run func(patience context.Context) error) error {
	patience, hurry := context.WithCancel(work)
	defer hurry()
	ended := make(chan error, 1)
	go func() { ended <- run(patience) }()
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
	n.logCutShort()
	n.fatal(nil)
	failed := notCanceled(context.Cause(work))
	if failed == nil && ctx.Err() == nil { // run is ending with an error, and cannot return it
		return ErrFailed
	}
	return failed
}

// logCutShort waits for the log for a second at most: its file may be on the disk that hangs.
func (n *Node) logCutShort() {
	written, done := context.WithTimeout(context.Background(), time.Second)
	go func() {
		defer done()
		n.log.Error("the stop is cut short; the next start recovers as after a crash. Does the disk hang?",
			"shutdown_timeout", n.cfg.ShutdownTimeout, "data", n.cfg.System.Path)
	}()
	<-written.Done()
}
