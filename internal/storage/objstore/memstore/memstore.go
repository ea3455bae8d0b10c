// Package memstore is an object store in memory with injected faults, for tests and the simulator. Given the same
// clock, random numbers and requests, it behaves the same.
package memstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// Faults says how a store misbehaves. The zero value is a sound store. Each float64 is a probability per request.
type Faults struct {
	DelayMax time.Duration // A request waits up to this long before it takes effect.

	Fail      float64 // The request fails without effect.
	FailAfter float64 // A put or delete takes effect, and fails.
	Late      float64 // A put or delete fails, and takes effect up to LateMax later, even if its caller is gone.
	LateMax   time.Duration

	Cut  float64 // A read succeeds without the end of its bytes. ReadAt has zeros there.
	Flip float64 // A read succeeds with one wrong bit.
	Drop float64 // A put or delete succeeds without effect.
	Omit float64 // A list lacks one entry.

	Away   bool // Every request fails with a temporary error.
	Denied bool // Every request is refused.
	Full   bool // Every put is refused.
	// Empty hides the objects, as a missing mount does. What is written meanwhile is gone when Empty ends.
	Empty bool
}

// Counts has the number of requests, including those that failed, and the bytes that were stored and returned.
type Counts struct {
	Puts, Reads, Lists, Deletes int
	BytesPut, BytesRead         int64
}

// Requests returns the number of all requests.
func (c Counts) Requests() int { return c.Puts + c.Reads + c.Lists + c.Deletes }

var errInjected = errors.New("memstore: the connection broke")

// Store implements objstore.Store.
type Store struct {
	clock clock.Clock

	mu        sync.Mutex
	random    func() uint64
	faults    Faults
	counts    Counts
	objects   map[string][]byte
	unmounted map[string][]byte // what requests see while Faults.Empty is set
}

// New returns an empty store without faults. It never calls random concurrently, and not at all without faults.
func New(c clock.Clock, random func() uint64) *Store {
	return &Store{clock: c, random: random, objects: make(map[string][]byte)}
}

// SetFaults replaces the faults. Late writes that are under way still take effect.
func (s *Store) SetFaults(f Faults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.Empty && !s.faults.Empty {
		s.unmounted = make(map[string][]byte)
	}
	s.faults = f
}

// Counts returns the counts since New.
func (s *Store) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

// Names returns the sorted names of all objects. Like Object, SetObject, Remove and Clone, it is no request, and has no faults.
func (s *Store) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// Object returns a copy of an object.
func (s *Store) Object(name string) (data []byte, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, ok = s.objects[name]
	return slices.Clone(data), ok
}

// SetObject stores a copy of data.
func (s *Store) SetObject(name string, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[name] = slices.Clone(data)
}

// Remove removes an object.
func (s *Store) Remove(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, name)
}

// Clone returns a store without faults that has the present objects. A check can read it without waiting.
func (s *Store) Clone() *Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &Store{clock: s.clock, random: s.random, objects: maps.Clone(s.objects)}
}

func (s *Store) happens(probability float64) bool {
	return probability > 0 && float64(s.random()>>11)/(1<<53) < probability
}

func (s *Store) upTo(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(s.random() % uint64(d+1))
}

// request counts and delays a request. Unless it then fails, it calls serve under the lock, with the visible objects.
func (s *Store) request(ctx context.Context, count *int, serve func(objects map[string][]byte) error) error {
	s.mu.Lock()
	*count++
	delay := s.upTo(s.faults.DelayMax)
	s.mu.Unlock()
	if ctx.Err() != nil || delay > 0 && !clock.Sleep(ctx, s.clock, delay) {
		return context.Cause(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.faults.Away || s.happens(s.faults.Fail):
		return errInjected
	case s.faults.Denied:
		return fmt.Errorf("%w: access is denied", objstore.ErrRefused)
	case s.faults.Empty:
		return serve(s.unmounted)
	}
	return serve(s.objects)
}

// write applies a change now, later or never. The lock is held.
func (s *Store) write(change func()) error {
	switch {
	case s.happens(s.faults.Drop):
		return nil
	case s.happens(s.faults.Late):
		s.clock.AfterFunc(s.upTo(s.faults.LateMax), func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			change()
		})
		return errInjected
	}
	change()
	if s.happens(s.faults.FailAfter) {
		return errInjected
	}
	return nil
}

// Put implements objstore.Store.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	data = slices.Clone(data)
	return s.request(ctx, &s.counts.Puts, func(objects map[string][]byte) error {
		if s.faults.Full {
			return fmt.Errorf("%w: it is full", objstore.ErrRefused)
		}
		return s.write(func() {
			objects[name] = data
			s.counts.BytesPut += int64(len(data))
		})
	})
}

// Delete implements objstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.request(ctx, &s.counts.Deletes, func(objects map[string][]byte) error {
		return s.write(func() { delete(objects, name) })
	})
}

// deliver applies the faults of reads to b, and returns the part that has arrived.
func (s *Store) deliver(b []byte) []byte {
	s.counts.BytesRead += int64(len(b))
	switch {
	case len(b) == 0:
	case s.happens(s.faults.Cut):
		return b[:s.random()%uint64(len(b))]
	case s.happens(s.faults.Flip):
		b[s.random()%uint64(len(b))] ^= 1 << (s.random() % 8)
	}
	return b
}

// Get implements objstore.Store.
func (s *Store) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = s.request(ctx, &s.counts.Reads, func(objects map[string][]byte) error {
		object, ok := objects[name]
		switch {
		case !ok:
			return objstore.ErrNotFound
		case int64(len(object)) > limit:
			return objstore.ErrTooLarge
		}
		data = s.deliver(slices.Clone(object))
		return nil
	})
	return data, err
}

// ReadAt implements objstore.Store.
func (s *Store) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	return s.request(ctx, &s.counts.Reads, func(objects map[string][]byte) error {
		object, ok := objects[name]
		if !ok || offset < 0 || offset > int64(len(object)-objstore.TotalLen(into)) {
			return objstore.ErrNotFound
		}
		rest := object[offset:]
		for _, b := range into {
			rest = rest[copy(b, rest):]
			clear(b[len(s.deliver(b)):])
		}
		return nil
	})
}

// List implements objstore.Store.
func (s *Store) List(ctx context.Context, dir string) (entries []objstore.Entry, err error) {
	if dir != "" {
		dir += "/"
	}
	err = s.request(ctx, &s.counts.Lists, func(objects map[string][]byte) error {
		for name, data := range objects {
			if rest, ok := strings.CutPrefix(name, dir); ok {
				entry := objstore.Entry{Name: rest, Size: int64(len(data))}
				if first, _, nested := strings.Cut(rest, "/"); nested {
					entry = objstore.Entry{Name: first, Dir: true}
				}
				entries = append(entries, entry)
			}
		}
		entries = objstore.Sorted(entries)
		if len(entries) > 0 && s.happens(s.faults.Omit) {
			i := int(s.random() % uint64(len(entries)))
			entries = slices.Delete(entries, i, i+1)
		}
		return nil
	})
	return entries, err
}

func (s *Store) String() string { return "memory:" }
