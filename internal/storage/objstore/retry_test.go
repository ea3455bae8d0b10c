package objstore_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/sys/clock"
)

func retrying(f memstore.Faults) (*memstore.Store, objstore.Store) {
	m := memstore.New(clock.System{}, rand.New(rand.NewPCG(1, 2)).Uint64)
	m.SetFaults(f)
	return m, objstore.Retrying(m, clock.System{}, rand.Uint64)
}

func TestRetriesHideTemporaryErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := retrying(memstore.Faults{DelayMax: time.Second, Fail: 0.1, FailAfter: 0.1})
		storetest.Conform(t, s)
	})
}

func TestRetriesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, s := retrying(memstore.Faults{Away: true})
		start := time.Now()
		err := s.Put(t.Context(), "a", nil)
		if took, n := time.Since(start), m.Counts().Puts; !objstore.IsTemporary(err) || took > objstore.RetryTime || took < objstore.RetryTime*3/4 || n > 16 {
			t.Errorf("got %v after %v and %d requests", err, took, n)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Put(ctx, "a", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the end of the context", err)
		}
	})
}

func TestRefusalsAreNotRetried(t *testing.T) {
	m, s := retrying(memstore.Faults{Full: true})
	if err := s.Put(t.Context(), "a", nil); !errors.Is(err, objstore.ErrRefused) || m.Counts().Puts != 1 {
		t.Errorf("got %v after %d requests", err, m.Counts().Puts)
	}
}
