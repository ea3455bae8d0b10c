package client

import (
	"context"
	"errors"
)

// Work calls a handler for the messages of the queue, which it creates if there is none. When ctx ends, it waits for the
// running handlers, acknowledges their results, and returns nil.
func (q Queue) Work(ctx context.Context, cfg WorkerConfig, handle Handler) error {
	return errors.ErrUnsupported
}
