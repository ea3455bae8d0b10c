package cli

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"galgo/client"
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

// changes says what has become of the items of changeEach, in their order. Those in neither list are unchanged.
type changes[T any] struct{ done, uncertain []T }

// count words a partial result, as in "3 of 5 topics are deleted".
func (c changes[T]) count(all int, what string) string {
	text := fmt.Sprintf("%d of %d %s", len(c.done), all, what)
	if len(c.uncertain) > 0 {
		text += fmt.Sprintf(", and perhaps %d more", len(c.uncertain))
	}
	return text
}

// changeEach makes a change for each item, and returns the first error by their order. An error interrupts no other change,
// because the outcome of that would then be unknown.
func changeEach[T any](ctx context.Context, items []T, change func(context.Context, T) error) (c changes[T], _ error) {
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
		switch {
		case err == nil:
			c.done = append(c.done, items[i])
		case client.OutcomeOf(err) != client.NotApplied:
			c.uncertain = append(c.uncertain, items[i])
		}
	}
	return c, cmp.Or(errs...)
}

// pointersTo lets the functions above fill in their items.
func pointersTo[T any](items []T) []*T {
	pointers := make([]*T, len(items))
	for i := range items {
		pointers[i] = &items[i]
	}
	return pointers
}
