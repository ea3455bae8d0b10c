package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/compare"
	"galgo/internal/mirror/importer"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// pointTimeout is how long commits wait for a round with a point, so that the troubles before a loss do not cost the last one.
const pointTimeout = time.Minute

// point is the part of a round that only a galgo source has (M10, M20, M21).
type point struct {
	op   uint64        // of the source's metadata; 0 if the round has no point
	ends []mirrors.End // of the settled topics
	// repartitioned has the copies that may skip records, as they were before the commits were read.
	repartitioned []repartitionedCopy
}

type repartitionedCopy struct {
	group uint64
	first uint64 // at the source, as a native offset
	end   uint64 // here, as Kafka's clients see it
}

func (r *round) noteRepartitioned(l *link, p mirrored, first uint64) {
	end, known := l.endOf(p.here)
	if !known {
		end = 0
	}
	r.repartitioned = append(r.repartitioned, repartitionedCopy{p.here.Group, first, end})
}

func (r *round) readGroups(ctx context.Context, l *link, q source.GroupQuery) (err error) {
	if l.mirror.IsGalgo && q.Final == nil {
		if r.groups, r.op, err = l.source.GroupsAtOp(ctx, q.Known); err != nil || r.op != 0 {
			return err
		}
	}
	r.groups, err = l.source.Groups(ctx, q)
	return err
}

func (r *round) readEnds(ctx context.Context, c *topicCopier) error {
	l := c.link
	partitions := atSource(r.partitions)
	ends, err := l.ends(ctx, partitions, r.op)
	r.ungrouped = omissionsOfUngrouped(partitions, ends)
	settled, ranges := namesOf(r.settled), 0
	for i, e := range ends {
		p := r.partitions[i]
		if importer.LacksKeyNotes(l.Backend.View(), p.here.Group, e.Keys) { // Records wait for them.
			c.configsDue = time.Time{}
			return errTopicsChanged
		}
		r.watermarks = append(r.watermarks, e.Value)
		if _, found := slices.BinarySearch(settled, p.there.Topic); !found || !l.mirror.IsGalgo {
			continue
		}
		if ranges += len(e.Hidden); !e.Known || ranges > mirrors.HiddenMax {
			r.op, e.Stable, e.Next, e.Hidden = 0, e.Value, e.Value, nil
		}
		end := mirrors.End{Group: p.here.Group, Stable: p.native(e.Stable), Next: p.native(e.Next)}
		for _, h := range e.Hidden {
			end.Hidden = append(end.Hidden, mirrors.Range{From: p.native(h.From), To: p.native(h.To)})
		}
		r.ends = append(r.ends, end)
	}
	return err
}

// checkCleaned takes the point from a round that is reached, if the source may have compacted records of it before they were copied.
func (r *round) checkCleaned(ctx context.Context, l *link) error {
	if r.op == 0 {
		return nil
	}
	now, err := l.ends(ctx, atSource(r.partitions), 0)
	cleaned := make(map[uint64]uint64, len(now))
	for i, e := range now {
		cleaned[r.partitions[i].here.Group] = r.partitions[i].native(e.Cleaned)
	}
	if slices.ContainsFunc(r.ends, func(e mirrors.End) bool { return cleaned[e.Group] > e.Stable }) {
		r.op = 0
	}
	return err
}

// checkPoint takes the point from a round that is reached, if the source may have removed records of it before they were copied.
func (r *round) checkPoint(ctx context.Context, l *link) error {
	err := r.checkCleaned(ctx, l)
	beganLater := func(c repartitionedCopy) bool {
		s, _ := l.Backend.Stats(c.group)
		return s.Unknown || s.FirstOffset > c.first
	}
	if slices.ContainsFunc(r.repartitioned, beganLater) {
		r.op = 0
	}
	return err
}

// hasPoint reports whether the point of a round can replace the one in a view.
func (r *round) hasPoint(view *metadata.View, mirror uint64) bool {
	skipped := func(c repartitionedCopy) bool {
		stop, stopped := view.Mirrors().StopOf(c.group)
		return stopped && stop.Reason != mirrors.Unverified && stop.Offset >= c.end
	}
	if r.op == 0 || slices.ContainsFunc(r.repartitioned, skipped) {
		return false
	}
	stables := make(map[uint64]uint64, len(r.ends))
	for _, e := range r.ends {
		stables[e.Group] = e.Stable
	}
	return !slices.ContainsFunc(partitionsOf(view, liveTopics(view, mirror, nil)...), func(p mirrored) bool {
		old, had := view.Mirrors().EndOf(p.here.Group)
		stable, has := stables[p.here.Group]
		return had && (!has || stable < old.Stable)
	})
}

// wouldCostPoint reports whether a round should be dropped (M20).
func (r *round) wouldCostPoint(view *metadata.View, mirror uint64) bool {
	m, exists := view.Mirrors().Get(mirror)
	return exists && m.PointAt != 0 && r.began.Sub(timeOf(m.PointAt)).Abs() < pointTimeout && !r.hasPoint(view, mirror)
}

// diff returns all that a view lacks of a round, which may be too much for one op.
func (r *round) diff(view *metadata.View, m *mirrors.Mirror) (put mirrors.PutCommits) {
	put.Commits, r.conflicts = view.DiffCommits(r.settled, r.commits, deniedOf(r.groups)...)
	hasPoint := r.hasPoint(view, m.ID)
	for _, e := range r.ends {
		if old, had := view.Mirrors().EndOf(e.Group); !had || e.Stable > old.Stable || hasPoint && !e.Equal(&old) {
			put.Ends = append(put.Ends, e)
		}
	}
	if hasPoint && (len(put.Commits)+len(put.Ends) > 0 || m.PointAt == 0 || r.began.Sub(timeOf(m.PointAt)) >= slowInterval) {
		put.PointAt = r.at()
	}
	return put
}

// hiddenIn returns the offsets of a copy between first and next that are not in the point.
func hiddenIn(view *metadata.View, group, first, next uint64) (hidden partition.Ranges) {
	end, _ := view.Mirrors().EndOf(group)
	for _, r := range append(slices.Clip(end.Hidden), mirrors.Range{From: end.Next, To: next}) {
		if from, to := max(r.From, first), min(r.To, next); from < to {
			hidden = hidden.Union(partition.Ranges{{From: from, To: to}})
		}
	}
	return hidden
}

// withHolesBefore extends the last hidden range back to a message that stays, because readers reach the end only over aborted
// offsets. A skip, a gap or an expired tombstone may precede it.
func (o *Options) withHolesBefore(ctx context.Context, group uint64, hidden partition.Ranges) (partition.Ranges, error) {
	s, exists := o.Backend.Stats(group)
	if !exists || s.Unknown {
		return nil, errors.New("its replica has left this node")
	}
	// The steps begin small, so that the search needs no history from the object store.
	for step := uint64(1); len(hidden) > 0 && step > 0; {
		to := hidden[len(hidden)-1].From
		if to <= s.FirstOffset {
			break
		}
		step = min(step, to-s.FirstOffset)
		switch hole, err := o.isHole(ctx, group, to-step, to); {
		case err != nil:
			return nil, err
		case hole:
			hidden, step = hidden.Union(partition.Ranges{{From: to - step, To: to}}), 2*step
		default:
			step /= 2
		}
	}
	return hidden, nil
}

// isHole reports whether a copy has no message between two offsets, but a later one. What is corrupt beyond repair counts as a
// message: readers get its error, and to wait would hold up the takeover for ever.
func (o *Options) isHole(ctx context.Context, group, from, to uint64) (bool, error) {
	reader := compare.Options{Backend: o.Backend, Cold: o.Cold, Clock: o.Clock}
	_, reply, err := reader.ReadCopy(ctx, group, from, 1, 1)
	if _, corrupt := errors.AsType[*partition.CorruptionError](err); corrupt {
		o.Log.Error("promoting a copy that is corrupt near its consistent point; its readers may not reach the end", "group", group, "err", err)
		return false, nil
	}
	return err == nil && reply.Count > 0 && reply.First >= to, err
}

// refusePoint says why topics cannot be promoted at the point (M23).
func refusePoint(view *metadata.View, m *mirrors.Mirror, topics []*mirrors.Topic) error {
	const instead = "--partial-transactions opens the topics as they are, so transactions may be here in part, and programs may repeat work"
	var newer []string
	for _, t := range topics {
		if view.HasMirrorStop(t, mirrors.Promoted) {
			return conflict("a recovery has taken the promotion of %s, and its consistent point; %s", t.Name, instead)
		}
		inPoint := func(p mirrored) bool { _, has := view.Mirrors().EndOf(p.here.Group); return has }
		if t.Gone != mirrors.Deleted && !slices.ContainsFunc(partitionsOf(view, t), inPoint) {
			newer = append(newer, t.Name)
		}
	}
	switch {
	case !m.IsGalgo:
		return conflict("mirror %s has no consistent point, because its source is not galgo; %s", m.Name, instead)
	case m.PointAt == 0 && len(topics) > 0:
		return conflict("mirror %s has no consistent point: its copy was incomplete or behind the source's compaction, or the source has told none; %s", m.Name, instead)
	case len(newer) > 0:
		return conflict("the consistent point of mirror %s is older than the copy of %s; promote that first with --lost --partial-transactions --topics, and then the rest with --lost", m.Name, listOf(newer))
	}
	return nil
}

// warnOfHiding says how much the point leaves out.
func (p *promotion) warnOfHiding(view *metadata.View) {
	var offsets uint64
	var topics, unknown []string
	atPoint := slices.DeleteFunc(p.topics(view, mirrors.Following), isDeleted)
	stopped := slices.DeleteFunc(stoppedTopics(view, p.mirror.ID, p.request.Topics), isDeleted)
	if len(stopped) > 0 {
		p.warn("%s has stopped, and goes back to the last point before that, so later transactions lack their part there", listOf(namesOf(stopped)))
	}
	for _, c := range partitionsOf(view, atPoint...) {
		s, _ := p.o.Backend.Stats(c.here.Group)
		if s.Unknown {
			unknown = append(unknown, c.there.Topic)
			continue
		}
		for _, r := range hiddenIn(view, c.here.Group, s.FirstOffset, s.EndOffset) {
			offsets, topics = offsets+r.To-r.From, append(topics, c.there.Topic)
		}
	}
	if at := timeOf(p.mirror.PointAt).Format(time.RFC3339); offsets > 0 {
		p.warn("going back to the consistent point of %s hides %d copied offsets of %s; they count as aborted, so only consumers with read_uncommitted get them. "+
			"If no program uses transactions, --partial-transactions keeps them", at, offsets, listOf(slices.Compact(topics)))
	} else if len(unknown) == 0 {
		p.warn("going back to the consistent point of %s hides no copied record", at)
	}
	if len(unknown) > 0 {
		p.warn("how much the consistent point hides of %s is unknown, because a partition does not respond", listOf(slices.Compact(unknown)))
	}
	p.warn("state that programs keep outside the cluster may be ahead of the point; start Kafka Streams with an empty state.dir")
}

// awaitStats gives the statistics of partitions on other nodes some time. They are fetched only when they are asked for.
func (o *Options) awaitStats(ctx context.Context, of []mirrored) {
	isFresh := func(p mirrored) bool { s, _ := o.Backend.Stats(p.here.Group); return !s.Unknown && !s.Behind }
	left, deadline := slices.DeleteFunc(slices.Clone(of), isFresh), o.Clock.Now().Add(reportTimeout)
	for len(left) > 0 && o.Clock.Now().Before(deadline) && clock.Sleep(ctx, o.Clock, lookInterval) {
		left = slices.DeleteFunc(left, isFresh)
	}
}

func openAtPoint(view *metadata.View, mirror uint64) []*mirrors.Topic {
	return slices.DeleteFunc(topicsIn(view, mirror, nil, mirrors.Open), func(t *mirrors.Topic) bool { return !t.AtPoint })
}

// endedReplicas returns the partitions that are open at the point, and whose replica on this node is no longer a copy.
func (o *Options) endedReplicas(mirror uint64) (groups []uint64) {
	view := o.Backend.View()
	for _, p := range partitionsOf(view, openAtPoint(view, mirror)...) {
		if s, exists := o.Backend.Stats(p.here.Group); exists && !s.Remote && (s.Imported || !s.Copying && !s.CatchingUp) {
			groups = append(groups, p.here.Group)
		}
	}
	return groups
}

// checkHidden refuses while a recovery could choose a replica that has yet to hide records, for which it needs the mirror (M23).
func (s *Service) checkHidden(ctx context.Context, m *mirrors.Mirror) error {
	view := s.o.Backend.View()
	partitions, ended := partitionsOf(view, openAtPoint(view, m.ID)...), map[uint64]membership.NodeSet{}
	if len(partitions) == 0 {
		return nil
	}
	for _, r := range s.reports(ctx, m.ID, reportEnded) {
		for _, group := range r.Ended {
			ended[group] = ended[group].With(r.Node)
		}
	}
	for _, p := range partitions {
		if a, _ := view.Assignment(p.here.Group); !a.Recorded.Set().Minus(ended[p.here.Group]).Empty() {
			return conflict("cannot delete mirror %s yet: a replica of %v has not confirmed the consistent point, and would show the hidden records after a recovery; "+
				"try again when galgo cluster status shows all nodes as current, or remove a node that is lost", m.Name, p)
		}
	}
	return nil
}
