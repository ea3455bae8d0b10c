package cli

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// requestsAtATime is what the client keeps in flight on one connection.
const requestsAtATime = 256

// askEach returns what ask gives for each item, in their order. The requests share their round trips. The first error ends them.
func askEach[T, R any](ctx context.Context, items []T, ask func(context.Context, T) (R, error)) ([]R, error) {
	results := make([]R, len(items))
	asking, ctx := errgroup.WithContext(ctx)
	asking.SetLimit(requestsAtATime)
	for i, item := range items {
		asking.Go(func() (err error) {
			results[i], err = ask(ctx, item)
			return err
		})
	}
	return results, asking.Wait()
}
