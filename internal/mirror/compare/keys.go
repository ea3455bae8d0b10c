package compare

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math"

	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/records"
)

const (
	// keysMax bounds the keys that a step holds, to about 40 MiB. More take further passes.
	keysMax = 800_000
	// tailsMax is how often the search for later records moves its goal, because compaction may overtake it.
	tailsMax = 3
)

type keyHash [2]uint64

// latest has the offsets of a key's values, each plus 1. A tombstone, or no record, is 0.
type latest struct{ there, here uint64 }

// keyCheck decides whether each key of a compacted partition has the same latest value on both sides.
//
// A pass collects the keys whose last record is on one side only. A key with a record beyond the compared offsets is dropped,
// because that record may have replaced the others. If keys are left, a second pass finds their latest values, since the value
// before a tombstone may be on both sides.
type keyCheck struct {
	doubted    map[keyHash]latest
	low, high  uint64 // the hashes that these two passes cover
	confirming bool   // in the second of them
	tail       tail
}

// tail is the progress in the records beyond the compared ones.
type tail struct {
	there, thereEnd, here, hereEnd uint64
	goals                          int
	first                          uint64 // Retention explains the lack of any record below.
}

func hashOf(r *records.Fetched) (_ keyHash, hasKey bool) {
	key := r.Key()
	sum := sha256.Sum256(key)
	return keyHash{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}, key != nil
}

// counts reports whether the records are read for the first time.
func (p *pair) counts() bool { return p.keys == nil || p.keys.low == 0 && !p.keys.confirming }

type sides uint8

const (
	atSource sides = 1 << iota
	inCopy
	onBoth = atSource | inCopy
)

// noteKey takes the records in their order. It does no harm if the last ones are repeated after a failure.
func (p *pair) noteKey(r *records.Fetched, on sides) {
	if p.keys == nil && on == onBoth {
		return
	} else if p.keys == nil {
		p.keys = &keyCheck{doubted: map[keyHash]latest{}, high: math.MaxUint64}
	}
	k := p.keys
	hash, hasKey := hashOf(r)
	switch l, doubted := k.doubted[hash]; {
	case !hasKey || hash[0] < k.low || hash[0] > k.high || k.confirming && !doubted:
	case k.confirming:
		k.doubted[hash] = l.after(r, on)
	case on == onBoth:
		delete(k.doubted, hash)
	default:
		for k.doubted[hash] = l; len(k.doubted) > p.keysMax && k.low < k.high; {
			k.high = k.low + (k.high-k.low)/2
			maps.DeleteFunc(k.doubted, func(h keyHash, _ latest) bool { return h[0] > k.high })
		}
	}
}

func (l latest) after(r *records.Fetched, on sides) latest {
	value := r.Offset + 1
	if r.IsTombstone() {
		value = 0
	}
	if on&atSource != 0 {
		l.there = value
	}
	if on&inCopy != 0 {
		l.here = value
	}
	return l
}

func (k *keyCheck) dropReplacedBy(r *records.Fetched) {
	if hash, hasKey := hashOf(r); hasKey {
		delete(k.doubted, hash)
	}
}

// decideKeys does a part of the work between two passes.
func (p *pair) decideKeys(ctx context.Context) error {
	k, t := p.keys, &p.keys.tail
	if k.confirming {
		maps.DeleteFunc(k.doubted, func(_ keyHash, l latest) bool { return l.there == l.here || max(l.there, l.here) <= t.first })
	}
	switch {
	case len(k.doubted) == 0 && k.high == math.MaxUint64:
		p.keys = nil
	case len(k.doubted) == 0:
		*k, p.next = keyCheck{doubted: k.doubted, low: k.high + 1, high: math.MaxUint64}, p.start
	case t.here < t.hereEnd:
		return p.readTailOfCopy(ctx)
	case t.there < t.thereEnd || t.goals < tailsMax:
		return p.readTailOfSource(ctx)
	case !k.confirming:
		k.confirming, k.tail, p.next = true, tail{}, p.start
	default:
		p.reportKeys()
	}
	return nil
}

// readTailOfSource also sets the goals of both sides, if the last ones are reached.
func (p *pair) readTailOfSource(ctx context.Context) error {
	t := &p.keys.tail
	from, wait := max(t.there, p.end), fetchWait
	if from >= t.thereEnd { // Only the end is needed, and an idle source would use all the time.
		wait = 0
	}
	all, err := p.fetchFrom(ctx, p.leader.Broker, []source.Position{p.positionAt(from)}, wait)
	if err != nil {
		return err
	} else if all[0].Err != nil {
		return all[0].Err
	}
	f, here := &all[0], copyReader{pair: p}
	var there records.Reader
	there.Reset(f.Records, f.Aborted, from, batchMax)
	for r, err := there.Next(); r != nil || err != nil; r, err = there.Next() {
		if err != nil {
			return err
		}
		p.keys.dropReplacedBy(r)
	}
	next := max(there.Position(), f.First)
	if next == from && from < t.thereEnd {
		return errNothingAt(from, f)
	}
	if from >= t.thereEnd {
		if err := here.poll(ctx, 0, 0); err != nil {
			return err
		}
		t.thereEnd, t.here, t.hereEnd, t.goals = f.Stable, max(t.here, p.end), here.end, t.goals+1
	}
	if t.there = next; !p.keepsKeys() {
		if t.first = max(t.first, f.First); p.promoted {
			t.first = max(t.first, here.first)
		}
	}
	return nil
}

func (p *pair) readTailOfCopy(ctx context.Context) error {
	t, here := &p.keys.tail, copyReader{pair: p, bytes: readBytes}
	for t.here < t.hereEnd && here.read < fetchBytes {
		switch r, err := here.from(ctx, t.here); {
		case err != nil:
			return err
		case r == nil:
			t.here = t.hereEnd
		default:
			t.here = r.Offset + 1
			p.keys.dropReplacedBy(r)
		}
	}
	return nil
}

// keepsKeys reports whether only a tombstone may remove a key. Then a source's first offset excuses nothing, because its
// compaction may have moved it.
func (p *pair) keepsKeys() bool { return p.compacted && p.topic.Options.Configs.DeletesNothing() }

func (p *pair) reportKeys() {
	first := latest{there: math.MaxUint64}
	for _, l := range p.keys.doubted { // order-free: no two keys share an offset.
		if max(l.there, l.here) < max(first.there, first.here) {
			first = l
		}
	}
	what := "the latest value of its key at the source, but not here"
	if first.here > first.there {
		what = "the latest value of its key here, but not at the source, which may have deleted the key"
	}
	p.keysDifferAt = max(first.there, first.here) - 1
	p.keysDiffer = fmt.Sprintf("offset %d has %s; keys that differ: at least %d", p.keysDifferAt, what, len(p.keys.doubted))
	p.differs("%s", p.keysDiffer)
	p.keys = nil
}
