package client

import (
	"context"
	"slices"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// maintain commits if that is due, and brings the partitions of all topics up to date. It can be repeated after an error.
func (r *Reader) maintain(ctx context.Context) (err error) {
	r.due.Store(false)
	r.maintaining = true
	defer func() {
		if r.maintaining = false; err != nil {
			r.due.Store(true)
		}
	}()
	for _, step := range [...]func(context.Context) error{r.openNamed, r.survey, r.reassign, r.resolveEnds, r.commitIfDue} {
		err = step(ctx)
		if err != nil {
			return err
		}
	}
	r.timer.Reset(min(maintainInterval, r.cfg.CommitInterval))
	return nil
}

// openNamed finds the topics of the configuration, so that a survey knows their full names.
func (r *Reader) openNamed(ctx context.Context) error {
	return together(r.topicsThat(func(t *readerTopic) bool { return t.bounds == nil && !t.isGone }), func(t *readerTopic) error { return t.unlessGone(t.open(ctx)) })
}

func (r *Reader) topicsThat(is func(*readerTopic) bool) (some []*readerTopic) {
	for _, t := range r.topics {
		if is(t) {
			some = append(some, t)
		}
	}
	return some
}

func (r *Reader) resolveEnds(ctx context.Context) error {
	if !r.cfg.End.isTime() || now() < r.cfg.End.value {
		return nil
	}
	unended := r.topicsThat(func(t *readerTopic) bool { return !t.ended && !t.isGone })
	if len(unended) > 0 {
		r.dropLanes()
	}
	return together(unended, func(t *readerTopic) error { return t.unlessGone(t.resolveEnd(ctx)) })
}

func (r *Reader) commitIfDue(ctx context.Context) error {
	now := time.Now()
	if now.Sub(r.committedAt) < r.cfg.CommitInterval {
		return nil
	}
	if !r.cfg.ManualCommit {
		err := r.commitAll(ctx)
		if err != nil {
			return err
		}
	}
	r.committedAt = now
	return nil
}

// reassignment is the change of the partitions of one topic. Its requests run together with those of the other topics, and
// the functions of the configuration are called in between.
type reassignment struct {
	*readerTopic
	ids      []uint32 // that the reader is to have; after prepare, those that it lacks
	isMember bool
	revoked  []uint32
	found    []wire.Location // of ids, after prepare
}

func (r *Reader) reassign(ctx context.Context) error {
	var all []*reassignment
	for _, t := range r.topicsThat(func(t *readerTopic) bool { return t.isStale }) {
		all = append(all, &reassignment{readerTopic: t})
	}
	err := together(all, func(a *reassignment) error { return a.unlessGone(a.find(ctx)) })
	if err != nil {
		return err
	}
	var revoked []*readerPartition
	for _, a := range all {
		for _, p := range a.all() {
			_, isKept := slices.BinarySearch(a.ids, p.id)
			if !isKept || a.isGone {
				revoked, a.revoked = append(revoked, p), append(a.revoked, p.id)
			}
		}
	}
	err = r.revoke(ctx, revoked)
	if err == nil {
		err = together(all, func(a *reassignment) error { return a.unlessGone(a.prepare(ctx)) })
	}
	if err != nil {
		return err
	}
	var assigned []TopicPartition
	for _, a := range all {
		assigned, a.isStale = append(assigned, r.assign(a)...), a.isGone
	}
	r.dropGone()
	if r.cfg.OnAssigned != nil && len(assigned) > 0 {
		r.cfg.OnAssigned(assigned)
	}
	return nil
}

// find asks for the partitions to read. isMember is false if the reader has to join its group first.
func (a *reassignment) find(ctx context.Context) error {
	if a.isGone {
		return nil
	}
	err := a.open(ctx)
	a.isMember = true
	switch {
	case err != nil:
	case a.cfg.Group != "":
		var assigned GroupAssignment
		assigned, a.isMember, err = a.client.SyncConsumerGroup(ctx, a.key.stream, a.key.topic, a.group().ID)
		a.ids = assigned.Partitions
	case len(a.cfg.Partitions) > 0:
		a.ids = slices.Clone(a.cfg.Partitions)
	case a.surveyed.Name != "":
		a.ids = idsBelow(a.surveyed.Partitions)
	default:
		var ref TopicRef
		ref, err = a.client.FindTopicIn(ctx, a.key.stream, a.key.topic)
		a.ids = idsBelow(ref.Partitions)
	}
	slices.Sort(a.ids)
	return err
}

// prepare follows the revocations. It joins the group if necessary, and finds where the new partitions begin.
func (a *reassignment) prepare(ctx context.Context) (err error) {
	if a.isGone {
		return nil
	}
	err = a.release(ctx, a.revoked)
	if err == nil && !a.isMember {
		err = a.join(ctx)
	}
	a.ids = slices.DeleteFunc(a.ids, func(id uint32) bool { return a.partitions[id] != nil })
	if err == nil {
		a.found, err = a.locate(ctx, a.consumer(), targetsAt(a.ids, galgo.FromFirst()))
	}
	if err != nil {
		return err
	}
	return a.commitStarts(ctx, a.ids, a.found)
}

func (a *reassignment) join(ctx context.Context) error {
	err := a.inspectGroup(ctx)
	if err != nil {
		return err
	}
	err = joinGroup(ctx, a.client, a.key, a.group().ID, true)
	a.joined = err == nil || OutcomeOf(err) != NotApplied
	if err != nil {
		return err
	}
	return a.find(ctx)
}

// assign begins to read the new partitions of a topic, and returns them.
func (r *Reader) assign(a *reassignment) (names []TopicPartition) {
	if a.isGone {
		return nil
	}
	for i, id := range a.ids {
		l := &a.found[i]
		if a.cfg.Group == "" { // The loss is that of the consumer whose id the reader borrows.
			l.Lost = 0
		}
		next, configured := a.startIn(id, l)
		p := r.begin(a.readerTopic, id, l, next)
		p.dirty, names = configured && next > l.End, append(names, p.name()) // Such a start is committed once the partition reaches it.
		if !configured && l.Purged() > 0 && a.purges[id] != l.Incarnation {
			r.lost, a.purges[id] = append(r.lost, &LostError{TopicPartition: p.name(), Count: l.Purged(), Purged: true}), l.Incarnation
		}
	}
	return names
}

// revoke gives up partitions, also if their last commit fails.
func (r *Reader) revoke(ctx context.Context, partitions []*readerPartition) (err error) {
	if len(partitions) == 0 {
		return nil
	}
	if r.cfg.OnRevoked != nil {
		names := make([]TopicPartition, len(partitions))
		for i, p := range partitions {
			names[i] = p.name()
		}
		again := r.again
		r.again = true // A commit of the function must not include a record that the program has not finished.
		r.cfg.OnRevoked(names)
		r.again = again && r.unhandled != nil
	}
	for i, p := range partitions {
		partitions[i] = p.topic.partitions[p.id] // A seek replaces it.
	}
	if !r.cfg.ManualCommit {
		err = commitPartitions(ctx, partitions)
	}
	for _, p := range partitions {
		r.drop(p)
	}
	return err
}

// drop forgets a partition and the records that were fetched from it.
func (r *Reader) drop(p *readerPartition) {
	p.dropped = true
	r.dropLanes()
	delete(p.topic.partitions, p.id)
	if r.unhandled == p {
		r.unhandled, r.again = nil, false
	}
}

// release tells the server that no commit will come for the records that were fetched ahead.
func (t *readerTopic) release(ctx context.Context, ids []uint32) error {
	if t.cfg.Group == "" {
		return nil
	}
	_, err := t.ask(ctx, wire.CommandRelease, t.group(), targetsAt(ids, galgo.FromFirst()))
	if isGone(err) || isGroupGone(err) {
		return nil
	}
	return err
}

func isGroupGone(err error) bool {
	return refused(err, galgo.CodeConsumerGroupIDNotFound) || refused(err, galgo.CodeConsumerGroupNameNotFound)
}
