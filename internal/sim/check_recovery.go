package sim

import (
	"errors"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/cluster/recovery"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// check starts the survivors after a power loss, and holds them to the report of the recovery.
func (l *lostMajority) check() {
	w := l.w
	for _, s := range l.survivors {
		s.disk = s.disk.PowerLoss(nil)
		if err := s.run(l.survivors); err != nil {
			w.fail("recovery", "%v does not start: %v", s, err)
			return
		}
	}
	view := l.survivors[0].running.View()
	if m, due := l.report.Metadata, l.due(vsr.MetadataGroup, l.report.Metadata.Action); vsr.Op(m.End) < due {
		w.fail("recovery", "the metadata is %s at op %d, and must have op %d", m.Action, m.End, due)
	}
	if old := w.model.metadata.View(); view.Op() <= old.Op() || view.GroupsIssued() < old.GroupsIssued() {
		w.fail("recovery", "the metadata gives out the numbers of lost ops or groups again")
	}
	for _, s := range l.survivors {
		if hashOf(s.running.View()) != hashOf(view) {
			w.fail("recovery", "%v and %v start with different metadata", s, l.survivors[0])
		}
	}
	if !w.runUntil(convergeTimeout, func() bool {
		return !slices.ContainsFunc(l.survivors, func(s *survivor) bool { return !s.running.Current() })
	}) {
		w.fail("recovery", "the metadata gets no primary")
	}
	w.schemas.checkRecovered(view)
	planned := map[uint64]recovery.Group{}
	for _, g := range l.report.Partitions {
		if planned[g.Group] = g; g.Action == recovery.Emptied && l.applied(vsr.GroupID(g.Group)) > 0 {
			w.fail("recovery", "group %d is emptied, but a survivor had a copy", g.Group)
		}
	}
	for p := range view.AllPartitions() {
		if view.IsMirroredGroup(p.Group) {
			l.checkCopy(view, p, planned[p.Group])
		} else {
			l.checkPartition(view, p, planned[p.Group])
		}
	}
	w.cover.Recoveries++
	w.logf("the survivors serve")
}

// checkRefusal holds the command to its claim that every group has a quorum. The metadata that it has used may be older than
// the model's, so a group must lack its quorum in the view of each survivor too.
func (l *lostMajority) checkRefusal() {
	var alive membership.NodeSet
	views := []*metadata.View{l.w.model.metadata.View()}
	for _, s := range l.survivors {
		alive, views = alive.With(s.id), append(views, s.view)
	}
	isQuorum := func(members membership.NodeSet) bool {
		return !members.Empty() && members.Intersect(alive).Len() >= vsr.QuorumsOf(members.Len()).ViewChange
	}
	var founders membership.NodeSet
	for _, n := range l.request.Configured {
		founders = founders.With(n.ID)
	}
	for _, g := range l.w.model.order {
		if !slices.ContainsFunc(views, func(v *metadata.View) bool {
			a, assigned := v.Assignment(uint64(g.id))
			if !assigned { // The partition does not exist, or all groups still have the founders as members.
				return g.id != vsr.MetadataGroup || isQuorum(founders)
			}
			return isQuorum(a.Recorded.Set()) || isQuorum(a.Wanted.Set())
		}) {
			l.w.fail("recovery", "the command finds nothing to recover, but group %d has no quorum among %v", g.id, l.survivors)
		}
	}
}

// due returns the op that a group must still have: all that were committed, unless the report has admitted a loss.
func (l *lostMajority) due(group vsr.GroupID, action recovery.Action) vsr.Op {
	if action == recovery.Forced {
		return l.applied(group)
	}
	return l.w.model.group(group).head()
}

// checkPartition sends a message, and then reads all that precede it.
func (l *lostMajority) checkPartition(view *metadata.View, p *metadata.Partition, planned recovery.Group) {
	w, g := l.w, l.w.model.group(vsr.GroupID(p.Group))
	var sent partition.SendReply
	primary := l.ask("a send", p, l.survivors, func(s *survivor, done func(galgo.Code)) {
		b, _ := batch.Append(nil, []galgo.Message{{Payload: []byte("after the recovery")}})
		s.running.Send(partition.SendRequest{Group: p.Group, Batch: b, Generation: uint32(p.PurgeGeneration)}, func(r partition.SendReply) {
			sent = r
			done(r.Code)
		})
	})
	if primary == nil {
		return
	}
	stored, first := l.read(primary, p, sent.Base)
	due := l.due(g.id, planned.Action)
	if g.generationAt(due) > p.PurgeGeneration {
		w.fail("recovery", "group %d has had purge %d, and the metadata only %d", g.id, g.generationAt(due), p.PurgeGeneration)
	}
	if deleted := l.deletedBelow(g, p.PurgeGeneration); first > deleted {
		w.fail("recovery", "group %d begins at offset %d, but its ops have only deleted the messages below %d", g.id, first, deleted)
	}
	sends, _ := g.at(due)
	for _, s := range sends {
		if end, ended := g.ends[s.begun]; s.generation != p.PurgeGeneration || ended && !end.committed || g.copy != nil && s.send.keys != nil { // A rewrite may remove these.
			continue
		}
		for i := range s.send.count {
			if offset := s.base + uint64(i); offset >= first && !s.send.is(i, stored[offset]) {
				w.fail("recovery", "group %d lacks the message of op %d at offset %d, and must have all up to op %d", g.id, s.op, offset, due)
			}
		}
	}
	if planned.Action == recovery.Forced && sent.Base < planned.End+gapOffsets {
		w.fail("recovery", "group %d ends at offset %d, and goes on at %d without a gap", g.id, planned.End, sent.Base)
	}
}

// checkCopy is checkPartition for a mirrored partition, which takes no send.
func (l *lostMajority) checkCopy(view *metadata.View, p *metadata.Partition, planned recovery.Group) {
	g := l.w.model.group(vsr.GroupID(p.Group))
	if m, _ := view.Mirrors().Named(mirrorName); m.CompleteAt != 0 && planned.Action == recovery.Forced {
		l.w.fail("recovery", "group %d may have lost records, but its mirror counts as complete", g.id)
	}
	sends, _ := g.at(l.due(g.id, planned.Action))
	sends = slices.DeleteFunc(slices.Clone(sends), func(s storedSend) bool { return s.base < g.copy.of.first || s.send.keys != nil })
	if len(sends) == 0 || g.copy.closed || planned.Action == recovery.Emptied {
		return
	}
	holder := l.ask("the end of the copy", p, l.survivors, func(s *survivor, done func(galgo.Code)) {
		s.running.CopyOf(p.Group, func(c partition.Copy, ok bool) {
			if ok && !c.Ended {
				done(galgo.CodeOK)
			} else {
				done(galgo.CodeTransientNotAccepted)
			}
		})
	})
	stored, _ := l.read(holder, p, sends[len(sends)-1].base)
	for _, s := range sends {
		if !s.send.is(0, stored[s.base]) {
			l.w.fail("recovery", "group %d lacks the record that op %d has copied to offset %d", g.id, s.op, s.base)
		}
	}
}

// deletedBelow returns the highest first offset that the ops of a group explain.
func (l *lostMajority) deletedBelow(g *groupModel, generation uint64) (below uint64) {
	for _, t := range g.truncations {
		if t.generation == generation && t.op <= l.applied(g.id) {
			below = max(below, t.below)
		}
	}
	for _, s := range l.survivors {
		for _, d := range s.deletions {
			if d.group == g.id && d.op > l.applied(g.id) {
				below = max(below, d.below)
			}
		}
	}
	return below
}

// read returns the payloads up to an offset, by their offsets, and the first offset of the partition.
func (l *lostMajority) read(from *survivor, p *metadata.Partition, last uint64) (stored map[uint64][]byte, first uint64) {
	stored = map[uint64][]byte{}
	for end, until := uint64(0), l.w.now+convergeTimeout; end <= last && l.w.failure == nil; {
		var plan partition.Plan
		var reply partition.Reply
		l.ask("a poll", p, []*survivor{from}, func(s *survivor, done func(galgo.Code)) {
			request := backend.PollRequest{Group: p.Group, Kind: galgo.ConsumerSingle, Strategy: galgo.FromOffset(end), Uncommitted: true, Count: 1 << 30, Plan: &plan}
			s.running.Poll(request, func(r backend.PollReply) { done(r.Code) })
		})
		plan.Cold = from.cold
		err := plan.Read(&reply)
		if _, pending := errors.AsType[*partition.Pending](err); pending && l.w.now < until && l.w.runFor(5*millisecond) {
			l.w.cover.TierRecovered++
			continue
		}
		if plan.HasUploads() && from.running.View().Backups().Created {
			l.w.fail("recovery", "group %d has uploads, but the cluster stays in its series", p.Group)
		}
		if err != nil || reply.Count == 0 {
			l.w.fail("recovery", "group %d has no message from offset %d on: %v", p.Group, end, err)
		}
		first, end = plan.First, reply.Last+1
		for b := range batch.All(slices.Concat(reply.Chunks...)) {
			for _, m := range batch.AppendMessages(nil, b) {
				stored[m.Offset] = m.Payload
			}
		}
	}
	return stored, first
}

// ask repeats a request at some survivors in turn, and returns the one that has served it.
func (l *lostMajority) ask(what string, p *metadata.Partition, at []*survivor, request func(*survivor, func(galgo.Code))) *survivor {
	w, code := l.w, galgo.CodeOK
	for i, end := 0, w.now+convergeTimeout; w.now < end && w.failure == nil; i++ {
		s, responded := at[i%len(at)], false
		request(s, func(c galgo.Code) { code, responded = c, true })
		for !responded && w.now < end && w.step() {
		}
		if responded && code == galgo.CodeOK {
			return s
		}
		w.runUntil(20*millisecond, func() bool { return false })
	}
	w.fail("recovery", "no survivor serves %s in group %d; the last code is %v", what, p.Group, code)
	return nil
}
