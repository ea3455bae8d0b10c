package fetch

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/memo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

const (
	keyCheckBytes  = 16 << 20  // that one check reads, in all partitions together
	keySearchBytes = 256 << 20 // likewise, for one that searches for keys
	// keyCheckRecent is how many offsets are checked in a partition that is not compacted, where old keys do not matter.
	keyCheckRecent = 100
)

// KeyCheck says whether the keys of a topic are in the partitions that its hash chooses. They are not if a producer has
// another hash or names partitions, or if partitions were added.
type KeyCheck struct {
	Partitions uint32        `json:"partitions"`
	KeyHash    galgo.KeyHash `json:"key_hash"`

	Compacted bool `json:"compacted"`
	Mixed     bool `json:"mixed"`    // some value is in another partition
	Complete  bool `json:"complete"` // all messages were checked, and none is
	More      bool `json:"more"`     // another check would get further
	Pending   bool `json:"pending"`  // readers may not get all messages of Suspects, as behind an open transaction
	// Suspects are the partitions of a compacted topic that may have a value of any key.
	Suspects []uint32 `json:"suspects,omitempty"`
	// Holders has for each key that was searched for the further partitions with a value of it, apart from that of its hash.
	Holders map[string][]uint32 `json:"-"`
	// Ends are for the KeySearch that continues this one.
	Ends []uint64 `json:"ends,omitempty"`
}

// KeySearch is what tombstones need from a check.
type KeySearch struct {
	Wanted map[string]bool
	// Ends has for each partition the offset at which to stop, or a series of checks would never catch up with producers.
	Ends []uint64
}

const noEnd = math.MaxUint64

func (s *KeySearch) endOf(partition uint32) uint64 {
	if int(partition) < len(s.Ends) {
		return s.Ends[partition]
	}
	return noEnd
}

// NextEnds returns the Ends of the next check. Those of the partitions that are cleared are 0.
func (s *KeySearch) NextEnds(ctx context.Context, f *Fetcher, view *metadata.View, t *metadata.Topic, suspects []uint32) []uint64 {
	ends := make([]uint64, t.Partitions)
	for _, id := range suspects {
		ends[id] = s.endOf(id)
		if p, ok := view.Partition(t, id); ok && ends[id] == noEnd {
			if _, span, code := f.Peek(ctx, p, galgo.FromFirst(), false); code == galgo.CodeOK {
				ends[id] = span.End + span.Beyond.Total()
			}
		}
	}
	return ends
}

// keyChecks has for each placement the offset below which all keys agree with it, so that a message is read once.
type keyChecks = memo.Map[placement, uint64]

type placement struct {
	group, generation uint64
	partitions        uint32
	hash              galgo.KeyHash
}

// keyChecker is the state of one check.
type keyChecker struct {
	KeyCheck
	fetcher *Fetcher
	topic   *metadata.Topic
	search  KeySearch
	left    int           // bytes
	jobs    *checkedRange // nil unless it checks jobs
}

// CheckKeys continues the check of a topic until ctx ends, and searches for the wanted keys. It checks no permission.
func (f *Fetcher) CheckKeys(ctx context.Context, view *metadata.View, t *metadata.Topic, search KeySearch) KeyCheck {
	c := keyChecker{KeyCheck{Partitions: t.Partitions, KeyHash: f.KeyHash(ctx, view, t), Compacted: t.Options.Configs.Compacted()}, f, t, search, keyCheckBytes, nil}
	if len(search.Wanted) > 0 {
		c.left, c.Holders = keySearchBytes, map[string][]uint32{}
	}
	advanced := false
	for p := range view.Partitions(t) {
		switch stats, _ := f.backend.Stats(p.Group); {
		case t.Partitions < 2:
		case c.Compacted:
			advanced = c.resume(ctx, p, &stats) || advanced
		case !c.Mixed:
			c.read(ctx, p, stats.EndOffset-min(stats.EndOffset, keyCheckRecent), search.endOf(p.ID), func([]byte, bool) {})
		}
	}
	c.More = advanced && (c.left <= 0 || ctx.Err() != nil)
	c.Complete = t.Partitions < 2 || c.Compacted && !c.Mixed && c.Suspects == nil
	return c.KeyCheck
}

// resume checks a compacted partition from where the last check has stopped, and reports whether it has stopped
// at a later offset that is not the end. A fixed end counts too, or a search would end with the partition that uses up its bytes.
func (c *keyChecker) resume(ctx context.Context, p *metadata.Partition, stats *partition.Snapshot) bool {
	at, checks := placement{p.Group, p.PurgeGeneration, c.topic.Partitions, c.KeyHash}, &c.fetcher.service.keys
	from, hasValue := checks.Get(at), map[string]bool{}
	if isCurrent := !stats.Remote && !stats.Behind && !stats.Unknown && !stats.CatchingUp && stats.Generation == p.PurgeGeneration; isCurrent && from > 0 && from >= stats.HighWatermark() {
		return false
	}
	below, ended := c.read(ctx, p, from, c.search.endOf(p.ID), func(key []byte, isValue bool) {
		if c.search.Wanted[string(key)] && (isValue || hasValue[string(key)]) {
			hasValue[string(key)] = isValue
		}
	})
	checks.Set(at, below)
	if !ended {
		c.Suspects, c.Pending = append(c.Suspects, p.ID), c.Pending || c.mayHaveOpenTransaction(ctx, p, stats)
		return below > from
	}
	now, _ := c.fetcher.backend.Stats(p.Group)
	for key, has := range hasValue {
		if has || now.Beyond.Unstable > 0 || now.Ranges > 0 { // Its tombstone may never commit.
			c.Holders[key] = append(c.Holders[key], p.ID)
		}
	}
	return below > from && c.search.Ends != nil
}

func (c *keyChecker) mayHaveOpenTransaction(ctx context.Context, p *metadata.Partition, stats *partition.Snapshot) bool {
	if !stats.Remote {
		return stats.Beyond.Unstable > 0
	}
	_, span, code := c.fetcher.Peek(ctx, p, galgo.FromFirst(), false) // The statistics are an older copy.
	return code != galgo.CodeOK || span.Beyond.Unstable > 0
}

// read visits the misplaced keys from an offset on. Unless keys are wanted it stops at the first value. It returns the offset
// below which it has seen no such value, and whether it has reached the end.
func (c *keyChecker) read(ctx context.Context, p *metadata.Partition, from, end uint64, misplaced func(key []byte, isValue bool)) (below uint64, ended bool) {
	var r record.Record
	below, mixed := from, false
	visit := func(offset uint64, b batch.Batch, m batch.Frame) {
		r.Read(m.UserHeaders())
		if c.jobs != nil {
			c.jobs.note(offset, b.BaseTimestamp(), m.ID(), &r, c.topic.Partitions)
		}
		if c.isMisplaced(&r, p.ID) {
			misplaced(r.Key, !r.Null)
			mixed = mixed || !r.Null
		}
		if c.Mixed = c.Mixed || mixed; !mixed {
			below = offset + 1
		}
	}
	// The first message is often the misplaced one of the last check, which compaction may have removed since.
	for count := uint32(1); below < end && c.left > 0 && (!mixed || c.search.Wanted != nil) && ctx.Err() == nil; count = math.MaxUint32 {
		request := backend.PollRequest{Strategy: galgo.FromOffset(from), Count: count, Bytes: searchRead, Uncommitted: true}
		wait := ColdWait
		if !c.Compacted { // It is only a sample.
			wait = c.fetcher.briefWait()
		}
		next, bytes, code := c.fetcher.inspect(ctx, p, request, wait, visit)
		if code != galgo.CodeOK || bytes == 0 {
			return below, code == galgo.CodeOK
		}
		from, c.left = next, c.left-bytes
	}
	return below, below >= end
}

func (c *keyChecker) isMisplaced(r *record.Record, partition uint32) bool {
	if r.Key == nil || len(r.Key) == 0 && !c.Compacted {
		return false
	}
	return c.KeyHash.Partition(r.Key, c.topic.Partitions) != partition
}
