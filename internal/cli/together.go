package cli

import (
	"cmp"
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

// checkEach is askEach for requests without a result.
func checkEach[T any](ctx context.Context, items []T, check func(context.Context, T) error) error {
	_, err := askEach(ctx, items, func(ctx context.Context, item T) (struct{}, error) { return struct{}{}, check(ctx, item) })
	return err
}

// changeEach makes a change for each item, and returns the items for which it has, and the first error by their order. An error
// interrupts no other change, because its outcome would then be unknown.
func changeEach[T any](ctx context.Context, items []T, change func(context.Context, T) error) (changed []T, _ error) {
	errs := make([]error, len(items))
	var changing errgroup.Group
	changing.SetLimit(requestsAtATime)
	for i, item := range items {
		changing.Go(func() error {
			errs[i] = change(ctx, item)
			return nil
		})
	}
	_ = changing.Wait() // No function returns an error.
	for i, err := range errs {
		if err == nil {
			changed = append(changed, items[i])
		}
	}
	return changed, cmp.Or(errs...)
}

// pointersTo lets the functions above fill in their items.
func pointersTo[T any](items []T) []*T {
	pointers := make([]*T, len(items))
	for i := range items {
		pointers[i] = &items[i]
	}
	return pointers
}
