package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/importer"
	"galgo/internal/mirror/source"
)

// round is one reading of the source's commits, and after them of its high watermarks. Once the copies have reached those, no
// commit is ahead of the records that its group had read, or had written before it (M10).
type round struct {
	began      time.Time
	completeAt uint64 // of the mirror, when it began
	omissions  []adminapi.MirrorOmission
	ungrouped  []adminapi.MirrorOmission // apart from those, because a round that fails does not know them

	topics     []*mirrors.Topic
	stopped    []*mirrors.Topic
	incomplete bool // see markIncomplete
	partitions []mirrored
	watermarks []uint64  // for each partition
	read       time.Time // after the watermarks
	// The partitions before these have reached theirs, and have done so in the history that it belongs to.
	reached, confirmed int
	missing            uint64 // offsets, at the last look

	groups []source.Group
	// settled are the topics that were mirrored before the commits were read. Commits go by name, so those in another topic may
	// belong to an earlier one of its name.
	settled   []*mirrors.Topic
	commits   []mirrors.Commit
	conflicts []mirrors.Conflict // as of the last comparison
	firsts    []mirrors.First    // of the source, where the metadata has lower ones (M8)
	queues    roundQueues
	point
}

// at returns when it began, as the metadata stores times.
func (r *round) at() uint64 { return uint64(r.began.UnixMicro()) }

var errTopicsChanged = errors.New("the mirrored topics are changing")

// liveTopics leaves out those that have stopped, so that they hold up no others.
func liveTopics(view *metadata.View, mirror uint64, only selection) []*mirrors.Topic {
	return slices.DeleteFunc(topicsIn(view, mirror, only, mirrors.Following), func(t *mirrors.Topic) bool { return view.MirrorHasStopped(t) })
}

func stoppedTopics(view *metadata.View, mirror uint64, only selection) []*mirrors.Topic {
	return slices.DeleteFunc(topicsIn(view, mirror, only, mirrors.Following), func(t *mirrors.Topic) bool { return !view.MirrorHasStopped(t) })
}

// readRound also has the topics follow, even if it fails. It then returns only omissions. A final round has the groups' members
// and pending commits.
func readRound(ctx context.Context, c *topicCopier, final bool) (*round, error) {
	r, view := &round{began: c.Clock.Now()}, c.Backend.View()
	if m, exists := view.Mirrors().Get(c.mirror.ID); exists {
		r.completeAt = m.CompleteAt
	}
	r.settled = liveTopics(view, c.mirror.ID, c.only)
	unread := r.readCommits(ctx, c.link, view, r.settled, final)
	var err error
	if r.omissions, err = c.copy(ctx); err != nil {
		return r, err
	}
	if view = c.Backend.View(); len(c.due(view, c.described, false)) > 0 { // One was deleted here meanwhile, and would get no watermark.
		return r, errTopicsChanged
	}
	if slices.ContainsFunc(r.settled, func(t *mirrors.Topic) bool { return !isLive(view, t) }) { // A commit may depend on one that was just deleted here.
		return r, errTopicsChanged
	}
	r.topics = liveTopics(view, c.mirror.ID, c.only)
	r.stopped = stoppedTopics(view, c.mirror.ID, c.only)
	if slices.ContainsFunc(r.stopped, func(t *mirrors.Topic) bool { return mayResume(view, t) }) {
		r.markIncomplete() // Such a topic would pass for complete, and for a part of the point, once it goes on.
	}
	if unread != nil {
		return r, unread
	}
	r.partitions = partitionsOf(view, r.topics...)
	if err := r.readEnds(ctx, c); err != nil {
		return r, err
	}
	r.read = c.Clock.Now()
	indexes := r.indexesOfSettled()
	r.translateCommits(indexes)
	r.translateQueues(view, indexes)
	if r.queues.err != nil { // Commits do not depend on queues.
		r.markIncomplete()
	}
	return r, nil
}

// readCommits reads the first offsets before the commits, so that no record is deleted here which a copied commit still needs.
func (r *round) readCommits(ctx context.Context, l *link, view *metadata.View, topics []*mirrors.Topic, final bool) error {
	if len(topics) == 0 {
		return nil
	}
	partitions := partitionsOf(view, topics...)
	firsts, err := l.offsets(ctx, atSource(partitions), source.First)
	if err != nil {
		return err
	}
	for i, p := range partitions {
		first := p.native(firsts[i])
		if first > p.here.DeletedBelow {
			r.firsts = append(r.firsts, mirrors.First{Group: p.here.Group, Offset: first})
		}
		local, _ := view.TopicOf(p.here)
		if importer.IsRepartitionTopic(p.there.Topic, local) {
			r.noteRepartitioned(l, p, first)
		}
	}
	r.readQueues(ctx, l, view)
	query := source.GroupQuery{Known: view.CopiedGroups(l.mirror.ID)}
	if final {
		query.Final = atSource(partitions)
	}
	return r.readGroups(ctx, l, query)
}

// nextTrim returns nil once a view has the first offsets of the round.
func (r *round) nextTrim(view *metadata.View, m *mirrors.Mirror) mirrors.Change {
	r.firsts = slices.DeleteFunc(r.firsts, func(first mirrors.First) bool {
		p, exists := view.PartitionOf(first.Group)
		return !exists || p.DeletedBelow >= first.Offset
	})
	if len(r.firsts) == 0 {
		return nil
	}
	return mirrors.Trim{Version: m.Version, Firsts: r.firsts[:min(len(r.firsts), mirrors.BatchMax)]}
}

// indexesOfSettled returns the indexes in partitions of each settled topic.
func (r *round) indexesOfSettled() map[string][]int {
	indexes := make(map[string][]int, len(r.settled))
	for _, t := range r.settled {
		indexes[t.Name] = nil
	}
	for i, p := range r.partitions {
		if list, settled := indexes[p.there.Topic]; settled {
			indexes[p.there.Topic] = append(list, i)
		}
	}
	return indexes
}

func (r *round) translateCommits(indexes map[string][]int) {
	for _, g := range r.groups {
		for _, c := range g.Commits {
			if list := indexes[c.Topic]; c.Partition >= 0 && int(c.Partition) < len(list) {
				i := list[c.Partition]
				p := r.partitions[i].here
				r.commits = append(r.commits, mirrors.Commit{Name: g.Name, Group: p.Group, Offset: max(min(c.Offset, r.watermarks[i]), p.EpochBase()), Text: c.Text})
			}
		}
	}
}

func isLive(view *metadata.View, t *mirrors.Topic) bool {
	now, exists := view.Mirrors().Topic(t.Mirror, t.Name)
	return exists && now.Added == t.Added && now.Phase == mirrors.Following && !view.MirrorHasStopped(now)
}

// markIncomplete lets a round write its commits, but neither a point nor a time as of which the mirror is complete.
func (r *round) markIncomplete() { r.incomplete, r.op = true, 0 }

// isWhole reports whether it has the commits in all topics that can still follow.
func (r *round) isWhole() bool { return len(r.settled) == len(r.topics) && !r.incomplete }

// isValid reports whether the ends of the copies still say if they have what the round needs.
func (r *round) isValid(view *metadata.View) bool {
	isCopiedAgain := func(t *mirrors.Topic) bool {
		return view.Mirrors().Resolve(t.Mirror, t.Ref()) == nil || isLive(view, t)
	}
	return !slices.ContainsFunc(r.topics, func(t *mirrors.Topic) bool { return !isLive(view, t) }) && !slices.ContainsFunc(r.stopped, isCopiedAgain)
}

// isReached reports whether each copy has reached its watermark.
func (r *round) isReached(o *Options) bool {
	all := true
	r.missing = 0
	for i := r.reached; i < len(r.partitions); i++ { // It asks for all, so that the copies of remote statistics are renewed together.
		end, known := o.endOf(r.partitions[i].here)
		r.missing += r.watermarks[i] - min(end, r.watermarks[i])
		if all = all && known && end >= r.watermarks[i]; all {
			r.reached++
		}
	}
	return all
}

// isConfirmed reports whether the source has continued each copy since the round. Until then, a copy may have reached its
// watermark with records that the source has lost, and lack those that have their offsets now.
func (r *round) isConfirmed(ctx context.Context, s *Service, mirror uint64) bool {
	for ends := s.endsConfirmedSince(ctx, mirror, r.read); r.confirmed < len(r.partitions); r.confirmed++ {
		p := r.partitions[r.confirmed].here
		if end, confirmed := ends[p.Group]; !confirmed || p.EpochBase()+end < r.watermarks[r.confirmed] {
			return false
		}
	}
	return true
}

// endOf returns an offset that a copy has reached, as Kafka's clients see it. One that has ended may have sends of its own.
func (o *Options) endOf(p *metadata.Partition) (end uint64, known bool) {
	s, exists := o.Backend.Stats(p.Group)
	return p.EpochBase() + s.HighWatermark(), exists && !s.Unknown && !s.Imported
}

// publishAttempts bounds how often a round is compared with the metadata again, because another op has changed the mirror.
const publishAttempts = 10

var errRoundOutdated = galgo.Errorf(mirrors.CodeOutdated, "the mirror has changed meanwhile")

// isOvertaken reports whether a later round is complete. A time that was there before may only be that of a fast clock.
func (r *round) isOvertaken(m *mirrors.Mirror) bool {
	return m.CompleteAt != r.completeAt && m.CompleteAt > r.at()
}

// publishRound writes the commits, ends, first offsets and queues of a round. Then it proposes what next returns for a view that has exactly those, until that
// is nil. Each op names the version that it was made for, so one that is late or repeated changes nothing (M11).
func (l *link) publishRound(ctx context.Context, r *round, next func(*metadata.View, *mirrors.Mirror) mirrors.Change) error {
	var left mirrors.PutCommits
	for refused := 0; refused < publishAttempts; {
		view := l.Backend.View()
		m, exists := view.Mirrors().Get(l.mirror.ID)
		if !exists || !r.isValid(view) {
			break
		}
		if fitsOneOp(&left) { // The op that sets the point must have all that its version lacks (M20).
			left = r.diff(view, m)
		}
		some := mirrors.PutCommits{Version: m.Version, Commits: left.Commits[:min(len(left.Commits), mirrors.BatchMax)], Ends: left.Ends[:min(len(left.Ends), mirrors.BatchMax)]}
		if fitsOneOp(&left) {
			some.PointAt = left.PointAt
		}
		isEmpty := len(some.Commits)+len(some.Ends) == 0 && some.PointAt == 0
		var change mirrors.Change = some
		if isEmpty {
			change = r.nextTrim(view, m)
		}
		if change == nil {
			change = r.nextQueues(view, m)
		}
		if change != nil && r.isOvertaken(m) {
			break
		}
		if change == nil {
			change = next(view, m)
		}
		if change == nil {
			return nil
		}
		_, closes := change.(mirrors.Close)
		switch err := l.change(ctx, change); {
		case isOutdated(err):
			refused++
		case err != nil || closes:
			return err
		default:
			left.Commits, left.Ends = left.Commits[len(some.Commits):], left.Ends[len(some.Ends):]
		}
	}
	return errRoundOutdated
}

func omissionsOf(conflicts []mirrors.Conflict) (omissions []adminapi.MirrorOmission) {
	for _, c := range conflicts {
		omissions = append(omissions, adminapi.MirrorOmission{Kind: omittedGroup, Name: c.Group, Reason: c.Reason})
	}
	return omissions
}

func fitsOneOp(c *mirrors.PutCommits) bool {
	return max(len(c.Commits), len(c.Ends)) <= mirrors.BatchMax
}

func deniedOf(groups []source.Group) (denied []mirrors.Conflict) {
	for _, g := range groups {
		if g.Denied != nil {
			denied = append(denied, mirrors.Conflict{Group: g.Name, Reason: g.Denied.Error()})
		}
	}
	return denied
}
