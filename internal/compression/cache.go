package compression

import (
	"container/list"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"
)

const (
	// cacheBytesMax bounds the cache. One batch may take half of it.
	cacheBytesMax = 32 << 20
	// entryOverhead is the memory of an entry besides its bytes.
	entryOverhead = 256
)

// cache holds the decompressed bodies of the batches that were last read in part. Without it, a consumer
// that polls few messages at a time would decompress a large batch again for each poll.
type cache struct {
	mu      sync.Mutex
	entries map[cacheKey]*list.Element
	recent  list.List // of *cacheEntry, most recently used first
	bytes   int
}

// cacheKey identifies a batch, because the timestamps of a group's batches ascend, even across purges. The
// checksum tells a repaired or compacted batch from the one that it has replaced.
type cacheKey struct{ group, time, checksum uint64 }

type cacheEntry struct {
	key   cacheKey
	plain []byte // never modified
	sum   uint64
}

// get returns nil if the batch is not cached. An entry may stay for days, so it is verified like a batch from a disk.
func (c *cache) get(key cacheKey) []byte {
	c.mu.Lock()
	element := c.entries[key]
	if element != nil {
		c.recent.MoveToFront(element)
	}
	c.mu.Unlock()
	if element == nil {
		return nil
	}
	if e := element.Value.(*cacheEntry); xxh3.Hash(e.plain) == e.sum {
		return e.plain
	}
	return nil
}

// put stores a copy of a body.
func (c *cache) put(key cacheKey, plain []byte) {
	if len(plain) > cacheBytesMax/2 {
		return
	}
	e := &cacheEntry{key, slices.Clone(plain), xxh3.Hash(plain)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[cacheKey]*list.Element{}
	}
	if old := c.entries[key]; old != nil {
		c.remove(old)
	}
	c.entries[key], c.bytes = c.recent.PushFront(e), c.bytes+len(plain)+entryOverhead
	for c.bytes > cacheBytesMax {
		c.remove(c.recent.Back())
	}
}

func (c *cache) remove(element *list.Element) {
	e := c.recent.Remove(element).(*cacheEntry)
	delete(c.entries, e.key)
	c.bytes -= len(e.plain) + entryOverhead
}
