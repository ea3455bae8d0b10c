package cli

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"galgo/client"
)

// dialStagger is how long an address may take before the next one is tried too.
const dialStagger = 500 * time.Millisecond

// dialFirst returns the client of the first address that accepts the login, or the errors of all. Each
// attempt may take until ctx ends. If the time were divided among them, a cluster that is slow would seem
// to accept no login.
func dialFirst(ctx context.Context, addresses []string, opts []client.Option) (*client.Client, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var attempts sync.WaitGroup
	clients, errs := make([]*client.Client, len(addresses)), make([]error, len(addresses))
	for i, address := range addresses {
		failed := make(chan struct{})
		attempts.Go(func() {
			if clients[i], errs[i] = client.Dial(ctx, address, opts...); errs[i] == nil {
				cancel()
			} else {
				close(failed)
			}
		})
		select {
		case <-ctx.Done():
		case <-failed:
		case <-time.After(dialStagger):
		}
		if ctx.Err() != nil {
			break
		}
	}
	attempts.Wait()
	clients = slices.DeleteFunc(clients, func(c *client.Client) bool { return c == nil })
	if len(clients) == 0 {
		return nil, errors.Join(errs...)
	}
	for _, late := range clients[1:] {
		late.Close()
	}
	return clients[0], nil
}
