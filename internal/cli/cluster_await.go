package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/sys/clock"
)

const (
	// awaitInterval is how often a command asks for the progress of work that the cluster does.
	awaitInterval = 200 * time.Millisecond
	// awaitOutageMax is how long it keeps trying without a response, so that a script ends if the cluster stays away.
	awaitOutageMax = 10 * time.Minute
)

// clusterWork is work that the cluster does by itself once it has been started, such as a backup.
type clusterWork struct {
	start func(context.Context, *client.Client) error // nil if check does the work
	// check returns a line about the progress, or "" once the work is complete. If it is nil, nothing is awaited.
	check func(context.Context, *client.Client) (progress string, _ error)
	// hint says how to look at the work after the command has stopped waiting.
	hint string
	// interval replaces awaitInterval between two checks, if it is longer.
	interval time.Duration
}

// run starts the work and waits for it, across lost connections and restarts. If the given nodes go away, as one that is
// being removed does, it asks the others.
func (w clusterWork) run(ctx context.Context, e *env) error {
	login, err := e.login()
	if err != nil {
		return err
	}
	err = e.withLogin(ctx, login, func(ctx context.Context, c *client.Client) error {
		if w.check != nil {
			e.globals.advertised = otherAddresses(ctx, e, c)
		}
		if w.start == nil {
			return nil
		}
		return w.start(ctx, c)
	})
	if err != nil || w.check == nil {
		return err
	}
	responded, printed, away := time.Now(), time.Now(), false
	for {
		complete := false
		err := e.withLogin(ctx, login, func(_ context.Context, c *client.Client) error {
			for {
				limited, cancel := context.WithTimeout(ctx, e.globals.timeout)
				progress, err := w.check(limited, c)
				cancel()
				if complete = err == nil && progress == ""; err != nil || complete {
					return err
				}
				if responded, away = time.Now(), false; time.Since(printed) >= progressEvery {
					printed = time.Now()
					e.say("%s", progress)
				}
				if !clock.Sleep(ctx, clock.System{}, max(w.interval, awaitInterval)) {
					return ctx.Err()
				}
			}
		})
		switch {
		case complete:
			return nil
		case ctx.Err() != nil:
			e.say("%s", w.hint)
			return ctx.Err()
		case !errors.Is(err, client.ErrDisconnected) && !errors.Is(err, context.DeadlineExceeded) && !isStalled(err):
			return err
		case time.Since(responded) > awaitOutageMax:
			return withHint(err, w.hint)
		case !away:
			away = true
			e.say("The cluster does not respond; trying again for %s.", human.Age(uint64(awaitOutageMax.Seconds())))
		}
		clock.Sleep(ctx, clock.System{}, awaitInterval)
	}
}

// otherAddresses returns the advertised addresses of the healthy nodes of a cluster, without those that the user has given.
func otherAddresses(ctx context.Context, e *env, c *client.Client) (addresses []string) {
	m, _ := c.ClusterMetadata(ctx) // Without it, the command waits at the given addresses.
	t := e.server().transport
	given := strings.Split(e.serverAddress(), ",")
	for _, n := range m.Nodes {
		address, err := e.server().nodeAddress(ctx, m, n, t)
		if err == nil && len(m.Nodes) > 1 && portOf(n, t) != 0 && n.Status == client.NodeHealthy && !slices.Contains(given, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}
