package memstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/sys/clock"
)

func newStore(f Faults) *Store {
	s := New(clock.System{}, rand.New(rand.NewPCG(1, 2)).Uint64)
	s.SetFaults(f)
	return s
}

func TestConforms(t *testing.T) { storetest.Conform(t, newStore(Faults{})) }

func outcome(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, objstore.ErrRefused):
		return "refused"
	case errors.Is(err, objstore.ErrNotFound):
		return "missing"
	}
	return "temporary"
}

func TestFaults(t *testing.T) {
	for want, f := range map[string]Faults{
		"put ok, get ok true, list 2, stored true true":                  {DelayMax: time.Second},
		"put temporary, get temporary false, list 0, stored false false": {Away: true},
		"put temporary, get ok true, list 2, stored true true":           {FailAfter: 1},
		"put temporary, get ok true, list 1, stored false true":          {Late: 1, LateMax: time.Hour},
		"put ok, get ok false, list 2, stored true true":                 {Cut: 1},
		"put ok, get ok false, list 1, stored true true":                 {Flip: 1, Omit: 1},
		"put ok, get ok true, list 1, stored false false":                {Drop: 1},
		"put refused, get refused false, list 0, stored false false":     {Denied: true},
		"put refused, get ok true, list 1, stored false false":           {Full: true},
		"put ok, get missing false, list 1, stored false false":          {Empty: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStore(f)
			s.SetObject("old", []byte("content"))
			put := s.Put(t.Context(), "new", []byte("x"))
			data, get := s.Get(t.Context(), "old", 100)
			entries, _ := s.List(t.Context(), "")
			_, now := s.Object("new")
			time.Sleep(2 * time.Hour)
			_, later := s.Clone().Object("new")
			got := fmt.Sprintf("put %s, get %s %t, list %d, stored %t %t", outcome(put), outcome(get), string(data) == "content", len(entries), now, later)
			if got != want || s.Counts().Requests() != 3 {
				t.Errorf("%+v: got %q in %d requests, want %q in 3", f, got, s.Counts().Requests(), want)
			}
			if s.Remove("new"); fmt.Sprint(s.Names()) != "[old]" {
				t.Errorf("%+v: the store has %v", f, s.Names())
			}
		})
	}
}
