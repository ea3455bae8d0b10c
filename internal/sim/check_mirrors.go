package sim

import (
	"fmt"
	"maps"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// quietBeforePromotion is how long after its call a promotion looks at the source for the last time, at least.
const quietBeforePromotion = 2 * second

// mirrorCheck compares the metadata with the source after each op. model_copies.go checks the partitions.
type mirrorCheck struct {
	w      *world
	source *sourceCluster
	admin  *mirrorAdmin
	// isPartial means that the mirror is from below schema.WholeCopies, and goes without schemas and denials.
	isPartial bool

	// The maps are only looked up.
	attempts  map[string]promotionAttempt // the one that ran when an op was first proposed, by its body
	deletedAt map[string]int64            // when a topic was last deleted here
}

func newMirrorCheck(w *world) *mirrorCheck {
	if !w.plan.mirrors {
		return nil
	}
	return &mirrorCheck{w: w, source: newSourceCluster(w), attempts: map[string]promotionAttempt{}, deletedAt: map[string]int64{}}
}

func (c *mirrorCheck) fail(rule, format string, args ...any) {
	c.w.fail("mirrors", "%s: %s", rule, fmt.Sprintf(format, args...))
}

func (c *mirrorCheck) view() *metadata.View { return c.w.model.metadata.View() }

// topic returns nil if the mirror has none of that name.
func (c *mirrorCheck) topic(name string) (t *mirrors.Topic) {
	if m, exists := c.view().Mirrors().Named(mirrorName); exists {
		t, _ = c.view().Mirrors().Topic(m.ID, name)
	}
	return t
}

// copyOf returns nil if a partition has no copy.
func (c *mirrorCheck) copyOf(p *sourcePartition) *groupModel {
	for _, g := range c.w.model.order {
		if g.copy != nil && g.copy.of == p && c.w.model.exists(g.id) {
			return g
		}
	}
	return nil
}

// mustFollow reports whether the mirror still answers for a topic of the source.
func (c *mirrorCheck) mustFollow(there *topicAtSource) bool {
	m, exists := c.view().Mirrors().Named(mirrorName)
	t := c.topic(there.name)
	return exists && !m.Promoted && !there.deleted && (t == nil || t.Phase == mirrors.Following)
}

// stopOf returns the reason of a stop that is in force in a topic, or 0. It prefers one that nobody can accept.
func (c *mirrorCheck) stopOf(there *topicAtSource) (reason mirrors.Reason) {
	for _, p := range there.partitions {
		g := c.copyOf(p)
		if g == nil {
			continue
		}
		stop, stopped := c.view().Mirrors().StopOf(uint64(g.id))
		if stopped && stop.AcceptedAt == 0 && !isFinal(reason) {
			reason = stop.Reason
		}
	}
	t := c.topic(there.name)
	if t != nil && t.Gone != 0 { // It is of an earlier topic of that name.
		return t.Gone
	}
	return reason
}

func isFinal(r mirrors.Reason) bool {
	return r != 0 && r != mirrors.Expired && r != mirrors.Tombstones && r != mirrors.Unreadable
}

func (c *mirrorCheck) proposed(body []byte) {
	if _, known := c.attempts[string(body)]; !known {
		c.attempts[string(body)] = c.admin.attempt
	}
}

func (c *mirrorCheck) learn(p *vsr.Prepare, before *metadata.View, out *metadata.Output) {
	for _, change := range out.Changes {
		c.learnChange(before, change, schema.Operation(p.Operation))
	}
	m, exists := c.view().Mirrors().Named(mirrorName)
	if !exists || m.Version != uint64(p.Op) {
		return
	}
	if op, err := mirrors.DecodeOp(p.Body); err == nil && schema.Operation(p.Operation) == schema.OperationMirror {
		c.w.logf("op %d changes the mirror: %T%+[2]v", p.Op, op.Change)
		c.learnOp(before, op.Change, c.attempts[string(p.Body)])
	}
	if m.PointAt != 0 {
		c.checkPoint()
	}
	for _, t := range c.source.all {
		if at := int64(m.CompleteAt) - epoch; at > 0 && c.mustFollow(t) && !isFinal(c.stopOf(t)) {
			c.noteComplete(t, m.CompleteAt)
			if missing := c.missingAsOf(t, at); missing != "" {
				c.fail("M10", "after op %d the mirror is complete as of %s, but lacks %s", p.Op, seconds(at/mirrorSpeed), missing)
			}
		}
	}
}

// noteComplete leaves out the copies of which the metadata could forget that a round has had them.
func (c *mirrorCheck) noteComplete(t *topicAtSource, at uint64) {
	for _, p := range t.partitions {
		g := c.copyOf(p)
		if g == nil || g.copy.completeAt > 0 {
			continue
		}
		here, _ := c.view().PartitionOf(uint64(g.id))
		if epoch+g.copy.createdAt <= int64(at) && (c.source.isGalgo || here.DeletedBelow > 0 || c.view().Level().Has(schema.WholeCopies)) {
			g.copy.completeAt = c.source.now()
		}
	}
}

func (c *mirrorCheck) learnChange(before *metadata.View, change metadata.Change, by schema.Operation) {
	if !before.IsMirroredGroup(change.Group) && !c.view().IsMirroredGroup(change.Group) {
		return
	}
	g := c.w.model.group(vsr.GroupID(change.Group))
	switch kind := change.Kind; {
	case kind == metadata.GroupRemoved && by != schema.OperationMirror && c.topic(g.copy.of.topic.name) == nil:
		c.deletedAt[g.copy.of.topic.name] = c.source.now()
		c.w.cover.MirrorCopiesDeleted++
	case kind == metadata.GroupTruncated && by == schema.OperationMirror:
		c.checkTrim(g, change.Below)
	case kind == metadata.GroupCreated:
		p, _ := c.view().PartitionOf(change.Group)
		t, _ := c.view().Mirrors().ReadOnlyAt(p.Stream, p.Topic)
		there := c.source.topicWith(t.SourceID).partitions
		if int(p.ID) >= len(there) || there[p.ID].base != p.EpochBase() {
			c.fail("M1, M6", "the source has no partition %d of %s with the base %d", p.ID, t.Name, p.EpochBase())
			return
		}
		g.copy = &copyModel{of: there[p.ID], createdAt: c.source.now()}
	case kind == metadata.GroupRemoved, kind == metadata.GroupPurged, kind == metadata.GroupTruncated:
		c.fail("M6", "%v deletes records of the mirrored group %d", by, g.id)
	}
}

func (c *mirrorCheck) learnOp(before *metadata.View, change mirrors.Change, by promotionAttempt) {
	switch change := change.(type) {
	case mirrors.SetGone:
		if c.w.cover.MirrorTopicsGone++; change.Reason != 0 && !c.source.topicWith(c.topic(change.Topic.Name).SourceID).deleted {
			c.fail("M7", "%s counts as %v, but the source has it", change.Topic.Name, change.Reason)
		}
	case mirrors.PutStops:
		for _, stop := range change.Stops {
			c.learnStop(c.w.model.group(vsr.GroupID(stop.Group)).copy, stop)
		}
	case mirrors.Verdict:
		if to := c.w.model.group(vsr.GroupID(change.Group)).copy; change.Difference != "" && !to.of.topic.deleted && !to.mayDiffer() {
			c.fail("M24", "the sound copy of %v counts as different: %s", to.of, change.Difference)
		}
	case mirrors.PutCommits:
		for _, commit := range change.Commits {
			g := c.w.model.group(vsr.GroupID(commit.Group))
			if is, ok := commitIn(c.view(), g, commit.Name); ok {
				if was, _ := commitIn(before, g, commit.Name); is != was {
					c.checkCommit(g, commit.Name, is, by)
				}
			}
		}
	case mirrors.Close:
		c.learnClose(change, by)
	case mirrors.OpenTopics:
		for _, g := range c.w.model.order {
			if before.IsMirroredGroup(uint64(g.id)) && !c.view().IsMirroredGroup(uint64(g.id)) && !g.copy.ended {
				c.fail("M13", "group %d is opened before its copy has ended", g.id)
			}
		}
	}
}

// learnStop demands a cause in the source.
func (c *mirrorCheck) learnStop(to *copyModel, stop mirrors.Stop) {
	p, t, cover := to.of, to.of.topic, &c.w.cover
	offset, caused := stop.Offset-p.base, false
	switch stop.Reason {
	case mirrors.Truncated:
		cover.MirrorTruncated++
		caused = stop.AcceptedAt == 0 && offset > to.start && slices.ContainsFunc(p.former, func(log []*sourceEntry) bool {
			return to.compare(log) == nil && offset <= to.end() && log[offset-1].truncatedAt > 0
		})
	case mirrors.Expired:
		if caused = offset < p.first && (t.name != repartitionTopic || stop.AcceptedAt != 0); stop.AcceptedAt == 0 {
			cover.MirrorExpired++
			to.stopped = true
		} else if t.name == repartitionTopic || to.stopped {
			to.skips = append(to.skips, offset)
		}
	case mirrors.Unverified:
		caused = stop.AcceptedAt != 0
	case mirrors.Promoted:
		offset, caused = 0, to.closed
	case mirrors.Tombstones:
		cover.MirrorTombstones++
		to.accepted = to.accepted || stop.AcceptedAt != 0
		caused = stop.Detail != "" && stop.AcceptedAt != 0 || c.source.now()-to.createdAt > min(t.retention, t.firstRetention)*millisecond/2 &&
			slices.ContainsFunc(p.log, func(e *sourceEntry) bool { return e.compacted && e.offset >= offset })
	}
	if !caused && !t.deleted || offset > to.end() {
		c.fail("M7", "the copy of %v ends at offset %d, and stops without a cause: %+v", p, to.end(), stop)
	}
}

func commitIn(v *metadata.View, g *groupModel, name string) (o schema.CommittedOffset, ok bool) {
	if p, exists := v.PartitionOf(uint64(g.id)); exists {
		o, ok = commitsIn(v)[commitKeyIn(name, p)]
	}
	return o, ok
}

func (c *mirrorCheck) checkCommit(g *groupModel, name string, o schema.CommittedOffset, by promotionAttempt) {
	c.w.cover.MirrorCommits++
	there, next := c.source.commits[serialOf(o.Text)], uint64(o.Next)
	switch {
	case g.copy.closed:
		c.fail("M11", "commit %d is copied into group %d, which no longer follows", there.serial, g.id)
	case there.in != g.copy.of || there.group != name || next > there.offset || next < there.offset && len(there.in.former) == 0:
		c.fail("M10", "the copy of %v gets the commit %+v, which was of offset %d in %v", g.copy.of, o, there.offset, there.in)
	case next > g.next:
		c.fail("M10", "the commit %+v is ahead of the copy of %v, which ends at offset %d", o, there.in, g.next)
	}
	if by.forced && slices.Contains(by.only, there.in.topic.name) { // It warns instead.
		return
	}
	for _, e := range there.output {
		if t := e.in.topic; there.at > c.deletedAt[t.name] && c.mustFollow(t) && c.stopOf(t) == 0 && lacks(c.copyOf(e.in), e) {
			c.fail("M10", "commit %d in %v is copied without its output at offset %d of %v", there.serial, there.in, e.offset, e.in)
		}
	}
}

// lacks reports whether a copy, which may be nil, still needs an entry.
func lacks(g *groupModel, e *sourceEntry) bool {
	return e.isUndecided() || e.isKept() && (g == nil || !g.copy.has(e))
}

// missingAsOf describes a record or commit that the source had at a time, and that is not here.
func (c *mirrorCheck) missingAsOf(t *topicAtSource, at int64) string {
	for _, p := range t.partitions {
		g := c.copyOf(p)
		for _, e := range p.log {
			if e.batch.at < at && lacks(g, e) {
				return fmt.Sprintf("offset %d of %v", e.offset, p)
			}
		}
		for _, commit := range slices.Backward(p.commits) {
			if commit.at >= at {
				continue
			}
			if g != nil {
				if o, ok := commitIn(c.view(), g, commit.group); ok && serialOf(o.Text) >= commit.serial {
					break
				}
			}
			return fmt.Sprintf("commit %d in %v", commit.serial, p)
		}
	}
	return ""
}

func (c *mirrorCheck) checkTrim(g *groupModel, below uint64) {
	c.w.cover.MirrorTrims++
	p := g.copy.of
	o, _ := commitIn(c.view(), g, c.source.programs[0].group)
	// After a truncation, the source itself may have deleted up to a commit that its group then takes back.
	if below > p.first || p.topic.name == repartitionTopic && below > max(uint64(o.Next), g.copy.start) && len(p.former) == 0 {
		c.fail("M8", "the copy of %v is trimmed to offset %d; the source begins at %d, and the copied commit is %d", p, below, p.first, o.Next)
	}
}

func (c *mirrorCheck) learnClose(change mirrors.Close, by promotionAttempt) {
	for _, there := range c.source.all {
		t := c.topic(there.name)
		closes := t == nil && change.Whole
		for _, p := range there.partitions {
			if g := c.copyOf(p); g != nil && !g.copy.closed && t.Phase != mirrors.Following {
				closes, g.copy.closed, g.copy.lost = true, true, change.Lost
				if end, _ := c.view().Mirrors().EndOf(uint64(g.id)); change.AtPoint && t.Gone != mirrors.Deleted {
					g.copy.point = &end
				}
			}
		}
		switch {
		case closes && change.Lost:
			c.w.cover.MirrorLost++
		case closes && !there.deleted:
			c.w.cover.MirrorPromoted++
			c.checkDrained(there, by)
		}
	}
}

func (c *mirrorCheck) checkDrained(t *topicAtSource, by promotionAttempt) {
	if missing := c.missingAsOf(t, by.began+quietBeforePromotion); missing != "" {
		c.fail("M12", "%s is promoted without %s", t.name, missing)
	}
	for _, p := range t.partitions {
		if g := c.copyOf(p); g != nil && g.next > 0 {
			if log, _ := g.copy.history(); log != nil && log[g.next-1].truncatedAt > 0 && log[g.next-1].truncatedAt < by.began {
				c.fail("M12", "%v is promoted with records that the source had lost", p)
			}
		}
	}
	for _, g := range c.source.programs {
		switch {
		case g.from != t.name || c.topic(t.name) == nil:
		case !by.forced && c.source.leftUntil < by.began:
			c.fail("M12", "%s is promoted while group %s has members at the source", t.name, g.group)
		case g.transacts && g.pending != nil && g.pending.in.topic == t && g.pending.at < by.began:
			c.fail("M12", "%s is promoted while a commit of group %s is undecided", t.name, g.group)
		}
	}
}

func (c *mirrorCheck) haveConfigsFollowed() bool {
	return !slices.ContainsFunc(c.source.all, func(there *topicAtSource) bool {
		t := c.topic(there.name)
		if t == nil || !c.mustFollow(there) {
			return c.mustFollow(there)
		}
		local, _ := c.view().TopicOfMirror(t)
		if there.name == tableTopic {
			return maps.Collect(local.Options.Configs.All)["delete.retention.ms"] != there.configs()["delete.retention.ms"]
		}
		return there.name != repartitionTopic && local.Options.Limits(local.Partitions, false).Age != uint64(there.retention*millisecond)
	})
}
