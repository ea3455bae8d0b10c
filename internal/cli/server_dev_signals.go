package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// signalEcho is the time in which a second signal is no second request: timeout(1) signals a process and then its group.
const signalEcho = 500 * time.Millisecond

// stopRequests has the signals that ask galgo dev or galgo work to stop. None ends the process, which would leave its data and its command behind.
type stopRequests struct {
	terminate, repeated chan struct{} // closed at the first signal that is not Ctrl-C, and at a second request
}

// catchStopRequests returns a context that ends at the first request. Signals are caught until release is called.
func catchStopRequests(parent context.Context) (ctx context.Context, r stopRequests, release func()) {
	ctx, cancel := context.WithCancel(parent)
	r = stopRequests{make(chan struct{}), make(chan struct{})}
	signals, brokenPipes := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(brokenPipes, syscall.SIGPIPE) // Unlike signal.Ignore, this does not pass on to the command.
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	go func() {
		if <-signals != os.Interrupt {
			close(r.terminate)
		}
		cancel()
		first := time.Now()
		for range signals {
			if time.Since(first) > signalEcho {
				close(r.repeated)
				return
			}
		}
	}()
	return ctx, r, func() {
		signal.Stop(brokenPipes)
		signal.Stop(signals)
		close(signals)
	}
}
