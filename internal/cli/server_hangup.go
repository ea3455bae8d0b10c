package cli

import (
	"context"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"galgo/internal/node"
	"galgo/internal/observe/logging"
)

// hangups keeps SIGHUP from terminating a server. Tools that renew certificates or rotate logs send
// it, and systemd treats an exit by this signal as clean.
type hangups struct {
	signals chan os.Signal
	node    atomic.Pointer[node.Node] // nil until it serves
}

// catchHangups catches SIGHUP for the rest of the process's life, so that it cannot abort a
// shutdown either.
func catchHangups() *hangups {
	h := &hangups{signals: make(chan os.Signal, 1)}
	signal.Notify(h.signals, syscall.SIGHUP)
	return h
}

// handle reopens the log file and reloads the certificates on each signal, until stop is called.
// stop does not wait, because the disk of the log file may hang.
func (h *hangups) handle(logs *logging.Logs) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-h.signals:
			}
			logs.Reopen()
			if n := h.node.Load(); n != nil {
				n.CheckCertificates()
			}
			logs.Logger().Info("SIGHUP: the log file and the certificates were checked; a changed configuration needs a restart")
		}
	}()
	return cancel
}

// sleepCommand is for the preStop hook of a pod. The image has no shell, and Kubernetes can sleep by itself only from 1.30 on.
func sleepCommand() *command {
	return &command{
		use: "sleep DURATION", short: "Wait, as a hook of a container", args: exactly(1), plain: true, hidden: true,
		run: func(ctx context.Context, _ *env, args []string) error {
			d, err := time.ParseDuration(args[0])
			if err != nil {
				return usagef("DURATION %q: want a time with its unit, such as 5s", args[0])
			}
			select {
			case <-time.After(d):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		},
	}
}
