package fetch

import (
	"context"
	"math"
	"sync"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/batch"
	"galgo/internal/metadata"
	"galgo/internal/record"
)

const (
	keyCheckBytes = 16 << 20 // that one check reads, in all partitions together
	keyChecksMax  = 1 << 17  // partitions whose progress is remembered
	// keyCheckRecent is how many offsets are checked in a partition that is not compacted, where old keys do not matter.
	keyCheckRecent = 100
)

// KeyCheck says whether the keys of a topic are in the partitions that its hash chooses. They are not if a producer has
// another hash or names partitions, or if partitions were added.
type KeyCheck struct {
	Compacted bool `json:"compacted"`
	Mixed     bool `json:"mixed"`    // some value is in another partition
	Complete  bool `json:"complete"` // all messages were checked, and none is
	Pending   bool `json:"pending"`  // with Mixed: an open transaction keeps messages from readers
}

// keyChecks has for each placement the offset below which all keys agree with it, so that a message is read once.
type keyChecks struct {
	mu    sync.Mutex
	below map[placement]uint64
}

type placement struct {
	group, generation uint64
	partitions        uint32
	hash              galgo.KeyHash
}

func (c *keyChecks) get(p placement) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.below[p]
}

func (c *keyChecks) set(p placement, below uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.below == nil || len(c.below) >= keyChecksMax {
		c.below = map[placement]uint64{}
	}
	c.below[p] = below
}

// CheckKeys continues the check of a topic. It leaves out the partitions that it cannot read before ctx ends, and checks no permission.
func (f *Fetcher) CheckKeys(ctx context.Context, view *metadata.View, t *metadata.Topic) KeyCheck {
	c := KeyCheck{Compacted: t.Options.Configs.Compacted(), Complete: true}
	for p := range view.Partitions(t) {
		if t.Partitions > 1 && !c.Mixed {
			mixed, complete := f.checkKeysIn(ctx, t, p)
			c.Mixed, c.Complete = mixed, c.Complete && complete
		}
		stats, _ := f.backend.Stats(p.Group)
		c.Pending = c.Pending || stats.Beyond.Unstable > 0
	}
	c.Pending = c.Pending && c.Mixed
	return c
}

func (f *Fetcher) checkKeysIn(ctx context.Context, t *metadata.Topic, p *metadata.Partition) (mixed, complete bool) {
	at, compacted := placement{p.Group, p.PurgeGeneration, t.Partitions, t.Options.KeyHash}, t.Options.Configs.Compacted()
	stats, _ := f.backend.Stats(p.Group)
	from := stats.EndOffset - min(stats.EndOffset, keyCheckRecent)
	if compacted {
		from = f.service.keys.get(at)
		defer func() { f.service.keys.set(at, from) }()
	}
	var r record.Record
	visit := func(offset uint64, _ batch.Batch, m batch.Frame) {
		r.Read(m.UserHeaders())
		// The next check begins at a misplaced value, which compaction may have removed by then.
		if mixed = mixed || r.Key != nil && !r.Null && at.hash.Partition(r.Key, at.partitions) != p.ID; !mixed {
			from = offset + 1
		}
	}
	for left := keyCheckBytes / int(t.Partitions); left > 0 && !mixed && ctx.Err() == nil; {
		request := backend.PollRequest{Strategy: galgo.FromOffset(from), Count: math.MaxUint32, Bytes: min(left, searchRead), Uncommitted: true}
		_, bytes, code := f.inspect(ctx, p, request, visit)
		if code != galgo.CodeOK || bytes == 0 {
			return false, compacted && code == galgo.CodeOK
		}
		left -= bytes
	}
	return mixed, false
}
