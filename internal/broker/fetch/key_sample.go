package fetch

import (
	"cmp"
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/memo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

const (
	// A sample has the newest messages of some partitions that have any.
	samplePartitions = 16
	sampleMessages   = 64
	sampleBytes      = 64 << 10

	// sampleAge is how long the sample of a topic with many messages is used, so that busy topics are read rarely.
	sampleAge = 5 * time.Second
	// sampleTimeout keeps a partition that cannot be read from delaying a send to the others for long.
	sampleTimeout = 300 * time.Millisecond
)

// KeySample is what the newest keys of a topic say about its hash.
type KeySample struct {
	Fitting  schema.KeyHashes // with which all agree
	HasKeys  bool
	Complete bool // no partition was unavailable
}

// SampleKeys reads the newest keys of a topic. It checks no permission.
func (f *Fetcher) SampleKeys(ctx context.Context, view *metadata.View, t *metadata.Topic) KeySample {
	var r record.Record
	s, grownAt, left := KeySample{Fitting: schema.AllKeyHashes, Complete: true}, grownAt(view, t), samplePartitions
	for p := range view.Partitions(t) {
		count := uint64(sampleMessages)
		if stats, _ := f.Stats(ctx, p.Group); !stats.Unknown && !stats.Behind && !stats.CatchingUp {
			count = min(count, stats.Messages, stats.EndOffset-min(stats.ColdEnd, stats.EndOffset)) // The object store is too slow for a send.
		}
		if count == 0 {
			continue
		}
		request := backend.PollRequest{Strategy: galgo.FromLast(), Count: uint32(count), Bytes: sampleBytes, Uncommitted: true}
		_, _, code := f.inspect(ctx, p, request, 0, func(_ uint64, b batch.Batch, m batch.Frame) {
			if r.Read(m.UserHeaders()); r.Key == nil {
				return
			}
			s.HasKeys = true
			if !r.Null && b.BaseTimestamp() >= grownAt { // Tombstones follow their keys into any partition.
				s.Fitting = s.Fitting.Fitting(r.Key, p.ID, t.Partitions)
			}
		})
		s.Complete = s.Complete && !code.Retriable()
		if left--; left == 0 {
			break
		}
	}
	return s
}

// grownAt returns the time in µs at which a topic got its last partitions, or 0 if it was created with them. Earlier keys were
// hashed for fewer.
func grownAt(view *metadata.View, t *metadata.Topic) uint64 {
	first, ok := view.Partition(t, 0)
	last, _ := view.Partition(t, t.Partitions-1)
	if !ok || last.CreatedAt == first.CreatedAt {
		return 0
	}
	return last.CreatedAt
}

// keySamples has the last sample of each topic, by the group of its first partition.
type keySamples = memo.Map[uint64, cachedSample]

type cachedSample struct {
	KeySample
	partitions uint32
	ends       uint64    // the sum of the end offsets and purges
	validUntil time.Time // even if the ends change
}

// KeyHash returns the hash by which galgo places keys in a topic. That is its option, unless that is not settled, and the newest
// keys all have another hash. It checks no permission.
func (f *Fetcher) KeyHash(ctx context.Context, view *metadata.View, t *metadata.Topic) galgo.KeyHash {
	return f.KeyHashes(ctx, view, t).Choose(t.Options.KeyHash)
}

// KeyHashes returns the hashes by which galgo could place keys in a topic. It checks no permission.
func (f *Fetcher) KeyHashes(ctx context.Context, view *metadata.View, t *metadata.Topic) schema.KeyHashes {
	own, clock, samples := schema.OnlyKeyHash(t.Options.KeyHash), f.service.cfg.Clock, &f.service.samples
	first, _ := view.Partition(t, 0)
	switch hashes, settled := t.Options.SettledHashes(); {
	case settled:
		return hashes
	case t.Partitions < 2 || t.Options.KeyHash == galgo.KeyHashCustom || view.IsRestoring(t):
		return own
	}
	last, now := samples.Get(first.Group), clock.Now()
	if last.partitions != t.Partitions {
		last = cachedSample{}
	}
	if now.Before(last.validUntil) {
		return cmp.Or(last.Fitting, own)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer clock.AfterFunc(sampleTimeout, cancel).Stop()
	next, messages := cachedSample{KeySample: last.KeySample, partitions: t.Partitions}, uint64(0)
	for p := range view.Partitions(t) {
		stats, _ := f.Stats(ctx, p.Group)
		next.ends, messages = next.ends+stats.EndOffset+p.PurgeGeneration<<32, messages+stats.Messages
	}
	if next.ends != last.ends || !last.Complete {
		found := f.SampleKeys(ctx, view, t)
		if next.Complete = found.Complete; found.Complete || !last.HasKeys {
			next.KeySample = found
		}
	}
	if messages >= sampleMessages || !next.Complete {
		next.validUntil = now.Add(sampleAge)
	}
	samples.Set(first.Group, next)
	return cmp.Or(next.Fitting, own)
}
