package compare

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/records"
)

// batchMax bounds a batch without compression. No node stores a larger one.
const batchMax = 64 << 20

// pair is a partition and its copy. All offsets are Kafka's.
type pair struct {
	*Options
	view   *metadata.View
	topic  *metadata.Topic
	here   *metadata.Partition // nil if the topic cannot be compared
	there  source.Partition
	leader source.Leader

	promoted, lost, compacted, resumed bool

	keys         *keyCheck // nil while both sides have the same records
	keysMax      int
	keysDiffer   string // the finding of the keyCheck
	keysDifferAt uint64 // the offset that it names

	thinned   uint64 // the highest source.Fetched.Thinned
	start     uint64 // of each pass
	next, end uint64 // what is left of this pass
	found     adminapi.MirrorVerification
	err       error // if set, found and next mean nothing
}

func newPair(o *Options, view *metadata.View, t *mirrors.Topic, here *metadata.Topic, there *source.Topic, index uint32) *pair {
	_, readOnly := view.MirrorOf(here)
	p := &pair{
		Options: o, view: view, topic: here, there: source.Partition{Topic: t.Name, TopicID: there.ID, Index: int32(index)},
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

func (p *pair) isDone() bool { return p.next >= p.end && p.keys == nil }

func (p *pair) positionAt(offset uint64) source.Position {
	return source.Position{Partition: p.there, LeaderEpoch: p.leader.Epoch, Offset: offset, Epoch: source.NoEpoch}
}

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
	if err == nil && commit > here.stable { // This replica may not have the records yet that the commit has waited for.
		err = here.catchUp(ctx)
	}
	if err != nil {
		return err
	}
	if p.next, p.end = here.first, here.stable; commit > p.end {
		p.differs("group %q has the copied commit %d, but the copy ends at %d", name, commit, p.end)
	}
	return nil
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
	// Until the promotion, retention here must keep what the source has (M4).
	if first < p.next && !p.promoted || first > p.next && !p.keepsKeys() {
		p.next = first
	}
	p.start, p.end = p.next, min(p.end, end)
}

// compare advances by one response of the source.
func (p *pair) compare(ctx context.Context, f *source.Fetched) error {
	if f.Err != nil {
		return f.Err
	}
	if p.thinned = max(p.thinned, f.Thinned); f.First > p.next {
		return p.passDeleted(ctx, min(f.First, p.end))
	}
	var there records.Reader
	there.Reset(f.Records, f.Aborted, p.next, batchMax)
	here := copyReader{pair: p, bytes: min(2*len(f.Records), readBytes)}
	for p.next < p.end {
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

// passDeleted advances towards the first offset of the source.
func (p *pair) passDeleted(ctx context.Context, first uint64) (err error) {
	if !p.keepsKeys() {
		p.next = first
	}
	here := copyReader{pair: p, bytes: readBytes}
	for err == nil && p.next < first && here.read < fetchBytes {
		err = p.match(ctx, nil, &here, first)
	}
	return err
}

// match advances by one record of either side, or to upTo. The source has no other record below that than want, which may be nil.
func (p *pair) match(ctx context.Context, want *records.Fetched, here *copyReader, upTo uint64) error {
	got, err := here.from(ctx, p.next)
	switch a, b := offsetOf(want), offsetOf(got); {
	case err != nil:
		return err
	case min(a, b) >= upTo:
		p.next = upTo
	case b < a && b < p.thinned: // Retention has removed it there, like the records below the first offset.
		p.next = b + 1
	case b < a:
		return p.oneSided(ctx, got, inCopy, "has a record here, but none at the source")
	case a < b:
		return p.missing(ctx, want, here.first)
	default:
		if what := want.Difference(got); what != "" {
			p.stopAt(a, "differs in its "+what)
			return nil
		}
		if p.next = a + 1; p.counts() {
			p.found.Records, p.found.Bytes = p.found.Records+1, p.found.Bytes+uint64(want.Size())
		}
		p.noteKey(want, onBoth)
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
func (p *pair) missing(ctx context.Context, r *records.Fetched, first uint64) error {
	offset := r.Offset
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
	return p.oneSided(ctx, r, atSource, "has a record at the source, but none here")
}

func (p *pair) oneSided(ctx context.Context, r *records.Fetched, on sides, what string) error {
	if !p.compacted { // The config follows late, and not at all after a promotion.
		there, err := p.Source.Configs(ctx, []string{p.there.Topic})
		if err != nil {
			return err
		} else if there[0].Err != nil {
			return there[0].Err
		}
		p.compacted = strings.Contains(there[0].Values[schema.ConfigCleanupPolicy], "compact")
	}
	if !p.compacted {
		p.stopAt(r.Offset, what)
		return nil
	}
	if p.next = r.Offset + 1; p.counts() {
		p.found.Compacted++
	}
	p.noteKey(r, on)
	return nil
}

// stopAt quotes no record, because the caller need not be allowed to read the topic.
func (p *pair) stopAt(offset uint64, what string) {
	p.differs("offset %d %s; later ones were not compared", offset, what)
	p.next, p.keys = p.end, nil
}
