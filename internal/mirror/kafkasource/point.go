package kafkasource

import (
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/gaps"
)

const upgradeAdvice = "upgrade all its nodes to release 0.5.0 or later, and run galgo cluster upgrade there"

var errOldGalgo = errors.New("the source is galgo before release 0.5.0, or has not been raised to its level, " +
	"so a copy would lack the ids of messages and the state of queues; " + upgradeAdvice)

func fieldOfGalgo(tags *kmsg.Tags) (field []byte) {
	field, _ = gaps.In(tags)
	return field
}

// GroupsAtOp implements source.Cluster. Any node of galgo has all groups.
func (c *cluster) GroupsAtOp(ctx context.Context, known []string) (all []source.Group, op uint64, _ error) {
	if len(known) > namedTopicsMax { // They may not fit in one request.
		return nil, 0, nil
	}
	r, err := askAny[*kmsg.OffsetFetchResponse](ctx, c, func() kmsg.Request {
		q := new(kmsg.OffsetFetchRequest)
		for _, name := range known {
			q.Groups = append(q.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1})
		}
		q.UnknownTags.Set(gaps.Tag, nil)
		return q
	})
	if err != nil {
		return nil, 0, err
	}
	for _, a := range r.Groups {
		g := group{Group: source.Group{Name: a.Group}}
		if g.addCommits(a, false) != nil { // Groups asks the coordinator, in smaller requests, and explains what still fails.
			c.avoid(c.candidates(false)[:1])
			return nil, 0, nil
		}
		g.finish(false)
		all = append(all, g.Group)
	}
	return all, gaps.DecodeOp(fieldOfGalgo(&r.UnknownTags)), nil
}

// Ends implements source.Cluster.
func (c *cluster) Ends(ctx context.Context, of []source.Partition, op uint64) ([]source.End, error) {
	var tags kmsg.Tags
	tags.Set(gaps.Tag, gaps.AppendOp(nil, op))
	parts, err := c.confirmedOffsets(ctx, of, source.HighWatermark, tags)
	ends := make([]source.End, len(parts))
	for i, p := range parts {
		e := gaps.End{Cleaned: math.MaxUint64}
		extras, hasExtras := gaps.ExtrasIn(&p.tags)
		switch field := fieldOfGalgo(&p.tags); {
		case p.err != nil || field == nil:
		case !hasExtras:
			return nil, errOldGalgo
		default:
			e, p.err = gaps.DecodeEnd(field, p.value)
		}
		ends[i] = source.End{
			Offset: source.Offset{Value: p.value, Err: p.err}, Gap: source.Range{From: e.Gap.From, To: e.Gap.To}, GapBefore: e.Gap.Previous,
			Cleaned: e.Cleaned, Known: e.Known, Stable: e.Stable, Next: e.Next, Hidden: e.Hidden, Ungrouped: extras.Ungrouped,
		}
		ends[i].Keys.MayHide, ends[i].Keys.MovedAt = gaps.HiddenKeysIn(&p.tags)
	}
	return ends, err
}
