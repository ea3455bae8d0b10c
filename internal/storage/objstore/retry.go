package objstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/sys/clock"
)

// The pause between attempts doubles from pauseMin to pauseMax. Up to half of it is left out at random.
const (
	pauseMin = 200 * time.Millisecond
	pauseMax = 30 * time.Second
)

// RetryTime is how long after its first attempt a Retrying store still begins another.
const RetryTime = 2 * time.Minute

// IsTemporary reports whether a request that has failed with err may succeed without any help.
func IsTemporary(err error) bool {
	return err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrRefused) && !errors.Is(err, ErrTooLarge)
}

// Retrying returns a store that retries temporary errors for RetryTime. random is called concurrently if the store is.
func Retrying(store Store, c clock.Clock, random func() uint64) Store {
	return &retrying{store, c, random}
}

type retrying struct {
	store  Store
	clock  clock.Clock
	random func() uint64
}

func (r *retrying) retry(ctx context.Context, request func() error) error {
	start := r.clock.Now()
	var paused time.Duration // It bounds the retries even if the clock is set back.
	var backoff clock.Backoff
	for attempt := 1; ; attempt++ {
		err := request()
		if !IsTemporary(err) {
			return err
		}
		pause := backoff.Next(pauseMin, pauseMax)
		wait := pause - time.Duration(r.random()%uint64(pause/2))
		if max(paused, r.clock.Now().Sub(start))+wait > RetryTime {
			return fmt.Errorf("%w (after %d attempts)", err, attempt)
		}
		if ctx.Err() != nil || !clock.Sleep(ctx, r.clock, wait) {
			if errors.Is(err, context.Cause(ctx)) {
				return err
			}
			return fmt.Errorf("%w; the last attempt: %v", context.Cause(ctx), err)
		}
		paused += wait
	}
}

func (r *retrying) Put(ctx context.Context, name string, data []byte) error {
	return r.retry(ctx, func() error { return r.store.Put(ctx, name, data) })
}

func (r *retrying) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = r.retry(ctx, func() error {
		data, err = r.store.Get(ctx, name, limit)
		return err
	})
	return data, err
}

func (r *retrying) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	return r.retry(ctx, func() error { return r.store.ReadAt(ctx, name, offset, into...) })
}

func (r *retrying) List(ctx context.Context, dir string) (entries []Entry, err error) {
	err = r.retry(ctx, func() error {
		entries, err = r.store.List(ctx, dir)
		return err
	})
	return entries, err
}

func (r *retrying) Delete(ctx context.Context, name string) error {
	return r.retry(ctx, func() error { return r.store.Delete(ctx, name) })
}

func (r *retrying) String() string { return r.store.String() }
