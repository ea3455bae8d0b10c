package launch

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"syscall"

	"galgo/internal/config"
	"galgo/internal/node"
)

// Spec describes a node inside this process. It reads no file and no variables, because those of a real server would open
// that server's data and backups to other clients.
type Spec struct {
	Dir string
	// Root is created in a new directory. Another directory is refused unless its root user has this name and password.
	Root     config.Root
	Settings []string // key=value
	Peers    int      // other nodes in this process, which share its memory
	Log      io.Writer
	Adjust   func(*node.Options)
}

// Running is a node inside this process.
type Running struct {
	Bound             config.Bound
	HTTPURL           string // empty without HTTP
	SchemaRegistryURL string // empty without schemas.address
	Root              config.Root

	stop context.CancelFunc
	done chan struct{}
	err  error // set before done is closed
}

// Start returns when clients can connect. ctx bounds only that wait.
func Start(ctx context.Context, s Spec) (*Running, error) {
	o, logs, err := Load(config.LoadInput{NoDefaultFile: true, Dir: s.Dir, Root: s.Root, Set: s.Settings}, 1+s.Peers, s.Log)
	if err != nil {
		return nil, err
	}
	if o.Config.System.Path != s.Dir {
		logs.Stop()
		return nil, fmt.Errorf("the setting system.path cannot be used here: the data directory is %s", s.Dir)
	}
	s.Adjust(&o)
	serving, stop := context.WithCancel(context.Background())
	r, ready := &Running{Root: o.Config.Root, stop: stop, done: make(chan struct{})}, make(chan config.Bound, 1)
	o.VerifyRoot, o.FailOnFullDisk, o.Ready = true, true, func(n *node.Node) { ready <- n.Bound() }
	go func() {
		defer close(r.done)
		defer logs.Stop()
		r.err = node.Run(serving, o)
	}()
	select {
	case r.Bound = <-ready:
		if err = checkBound(o.Config.Listen(), r.Bound); err == nil {
			r.Bound.TCP, r.Bound.Kafka = config.Dialable(r.Bound.TCP), config.Dialable(r.Bound.Kafka)
			r.HTTPURL = o.Config.HTTP.URL(config.Dialable(r.Bound.HTTP))
			r.SchemaRegistryURL = o.Config.HTTP.URL(config.Dialable(r.Bound.Schemas))
			return r, nil
		}
	case <-r.done:
	case <-ctx.Done():
	}
	return nil, cmp.Or(r.Stop(), err, ctx.Err())
}

// checkBound refuses what a server tolerates. Here the clients would reach whichever program has the port.
func checkBound(wanted, got config.Bound) error {
	switch {
	case wanted.Kafka != "" && got.Kafka == "":
		return fmt.Errorf("cannot listen for Kafka's clients at %s: %w", wanted.Kafka, syscall.EADDRINUSE)
	case wanted.HTTP != "" && got.HTTP == "":
		return fmt.Errorf("cannot listen for HTTP at %s: %w", wanted.HTTP, syscall.EADDRINUSE)
	}
	return nil
}

// Done is closed when the node has stopped, by Stop or by a failure.
func (r *Running) Done() <-chan struct{} { return r.done }

// Stop shuts the node down, and returns the failure that has ended it, if any. It may be called again.
func (r *Running) Stop() error {
	r.stop()
	<-r.done
	return r.err
}
