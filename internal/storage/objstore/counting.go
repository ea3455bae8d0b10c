package objstore

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
)

// Counter counts the finished requests of one kind. An object that is missing, or a request that its caller has cancelled, is
// no error. Bytes are those of the objects in successful requests.
type Counter struct{ Requests, Errors, Bytes atomic.Uint64 }

// Counters has a Counter for each kind of request. Get includes ReadAt. Several stores may share it.
type Counters struct{ Put, Get, List, Delete Counter }

// All yields the counters with the names of their kinds.
func (c *Counters) All() iter.Seq2[string, *Counter] {
	return func(yield func(string, *Counter) bool) {
		_ = yield("put", &c.Put) && yield("get", &c.Get) && yield("list", &c.List) && yield("delete", &c.Delete)
	}
}

func (c *Counter) count(bytes int, err error) error {
	c.Requests.Add(1)
	if err == nil {
		c.Bytes.Add(uint64(bytes))
	} else if !errors.Is(err, ErrNotFound) && !errors.Is(err, context.Canceled) {
		c.Errors.Add(1)
	}
	return err
}

// Counting returns a store that counts its requests. Within a Retrying store it counts each attempt.
func Counting(store Store, c *Counters) Store { return counting{store, c} }

type counting struct {
	store    Store
	counters *Counters
}

func (c counting) Put(ctx context.Context, name string, data []byte) error {
	return c.counters.Put.count(len(data), c.store.Put(ctx, name, data))
}

func (c counting) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	data, err := c.store.Get(ctx, name, limit)
	return data, c.counters.Get.count(len(data), err)
}

func (c counting) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	return c.counters.Get.count(TotalLen(into), c.store.ReadAt(ctx, name, offset, into...))
}

func (c counting) List(ctx context.Context, dir string) ([]Entry, error) {
	entries, err := c.store.List(ctx, dir)
	return entries, c.counters.List.count(0, err)
}

func (c counting) Delete(ctx context.Context, name string) error {
	return c.counters.Delete.count(0, c.store.Delete(ctx, name))
}

func (c counting) String() string { return c.store.String() }
