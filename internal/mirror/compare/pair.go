package compare

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/clock"
)

const (
	// batchMax bounds a batch without compression. No node stores a larger one.
	batchMax = 64 << 20
	// replicaLag is the time that this node's replica gets to learn of the records that a commit has waited for.
	replicaLag = 500 * time.Millisecond
)

// pair is a partition and its copy. All offsets are Kafka's.
type pair struct {
	*Options
	view     *metadata.View
	listedAt time.Time
	topic    *metadata.Topic
	here     *metadata.Partition // nil if the topic cannot be compared
	there    source.Partition
	leader   source.Leader

	promoted, lost, compacted, resumed bool

	next, end uint64 // what is left to compare
	found     adminapi.MirrorVerification
	err       error // if set, found and next mean nothing
}

func newPair(o *Options, view *metadata.View, t *mirrors.Topic, here *metadata.Topic, there *source.Topic, index uint32) *pair {
	_, readOnly := view.MirrorOf(here)
	p := &pair{
		Options: o, view: view, listedAt: o.Clock.Now(), topic: here, there: source.Partition{Topic: t.Name, TopicID: there.ID, Index: int32(index)},
		leader: there.Leaders[index], promoted: !readOnly, lost: t.Lost, compacted: here.Options.Configs.Compacted(),
	}
	p.here, _ = view.Partition(here, index)
	if n := uint32(len(there.Leaders)); index == 0 && (here.Partitions < n || here.Partitions > n && !p.promoted) {
		p.found.Differences = []string{fmt.Sprintf("topic %q has %d partitions at the source, and %d here", t.Name, n, here.Partitions)}
	}
	if stop, ok := view.Mirrors().StopOf(p.here.Group); ok && stop.AcceptedAt == 0 {
		p.differs("its copy has stopped (%v); see galgo mirror status", stop.Reason)
	}
	return p
}

func (p *pair) String() string {
	return fmt.Sprintf("partition %d of topic %q", p.there.Index, p.there.Topic)
}

func (p *pair) isDone() bool { return p.next >= p.end }

func (p *pair) differs(format string, args ...any) {
	p.found.Differences = append(p.found.Differences, p.String()+": "+fmt.Sprintf(format, args...))
}

// measureCopy sets next and end to those of the copy, and checks its commits (M10).
func (p *pair) measureCopy(ctx context.Context) error {
	name, commit := "", uint64(0)
	for g := range p.view.ConsumerGroups(p.topic) {
		if k := g.Subscription; k != nil && k.Copied {
			if o, ok := k.Offset(p.here.ID); ok && p.here.MonotonicOffset(o.Next) > int64(commit) {
				name, commit = g.Name, uint64(p.here.MonotonicOffset(o.Next))
			}
		}
	}
	here := copyReader{pair: p}
	err := here.poll(ctx, 0, 0)
	if err == nil && commit > here.stable && clock.Sleep(ctx, p.Clock, p.listedAt.Add(replicaLag).Sub(p.Clock.Now())) {
		err = here.poll(ctx, 0, 0)
	}
	if p.next, p.end = here.first, here.stable; commit > p.end {
		p.differs("group %q has the copied commit %d, but the copy ends at %d", name, commit, p.end)
	}
	return err
}

// fitSource limits the comparison to what the source has. That leaves out all accepted skips, which end at its first offset.
func (p *pair) fitSource(first, end uint64) {
	switch lag := end - min(end, max(first, p.end)); {
	case p.promoted && lag > 0:
		p.differs("the source ends at offset %d, and the promoted copy at %d", end, p.end)
	case !p.promoted && end < p.end:
		p.differs("the copy ends at offset %d, but the source at %d", p.end, end)
	default:
		p.found.Lag = lag
	}
	if p.end = min(p.end, end); !p.promoted || first > p.next { // Until then, retention here must keep what the source has (M4).
		p.next = first
	}
}

// compare advances by one response of the source.
func (p *pair) compare(ctx context.Context, f *source.Fetched) error {
	if f.Err != nil || f.First > p.next {
		p.next = max(p.next, f.First)
		return f.Err
	}
	var there records.Reader
	there.Reset(f.Records, f.Aborted, p.next, batchMax)
	here := copyReader{pair: p, bytes: min(2*len(f.Records), readBytes)}
	for !p.isDone() {
		want, err := there.Next()
		if errors.Is(err, records.ErrCorrupt) {
			return err
		} else if err != nil {
			p.stopAt(p.next, fmt.Sprintf("cannot be read at the source (%v)", err))
			return nil
		}
		upTo := min(there.Position(), p.end)
		for p.next < upTo {
			if err := p.match(ctx, want, &here, upTo); err != nil {
				return err
			}
		}
		if want == nil {
			break
		}
	}
	return nil
}

// match advances by one record of either side, or to upTo. The source has no other record below that than want, which may be nil.
func (p *pair) match(ctx context.Context, want *records.Fetched, here *copyReader, upTo uint64) error {
	got, err := here.from(ctx, p.next)
	switch a, b := offsetOf(want), offsetOf(got); {
	case err != nil:
		return err
	case min(a, b) >= upTo:
		p.next = upTo
	case b < a:
		return p.oneSided(ctx, b, "has a record here, but none at the source")
	case a < b:
		return p.missing(ctx, a, here.first)
	default:
		if what := want.Difference(got); what != "" {
			p.stopAt(a, "differs in its "+what)
		} else {
			p.next, p.found.Records, p.found.Bytes = a+1, p.found.Records+1, p.found.Bytes+uint64(want.Size())
		}
	}
	return nil
}

func offsetOf(r *records.Fetched) uint64 {
	if r == nil {
		return math.MaxUint64
	}
	return r.Offset
}

// missing handles a record that only the source has. Retention may have deleted it on both sides since it was fetched.
func (p *pair) missing(ctx context.Context, offset, first uint64) error {
	if offset < first && !p.promoted && !p.compacted {
		there, err := p.Source.Offsets(ctx, []source.Partition{p.there}, source.First)
		if err != nil {
			return err
		} else if there[0].Err != nil {
			return there[0].Err
		}
		first = there[0].Value
	}
	if offset < first && !p.compacted {
		p.next = first
		return nil
	}
	if p.lost { // Compaction must not excuse what was never copied.
		p.stopAt(offset, "has a record at the source, but none here, where the topic was promoted with --lost")
		return nil
	}
	return p.oneSided(ctx, offset, "has a record at the source, but none here")
}

func (p *pair) oneSided(ctx context.Context, offset uint64, what string) error {
	if !p.compacted { // The config follows late, and not at all after a promotion.
		there, err := p.Source.Configs(ctx, []string{p.there.Topic})
		if err != nil {
			return err
		} else if there[0].Err != nil {
			return there[0].Err
		}
		p.compacted = strings.Contains(there[0].Values[schema.ConfigCleanupPolicy], "compact")
	}
	if p.compacted {
		p.next, p.found.Compacted = offset+1, p.found.Compacted+1
	} else {
		p.stopAt(offset, what)
	}
	return nil
}

// stopAt quotes no record, because the caller need not be allowed to read the topic.
func (p *pair) stopAt(offset uint64, what string) {
	p.differs("offset %d %s; later ones were not compared", offset, what)
	p.next = p.end
}
