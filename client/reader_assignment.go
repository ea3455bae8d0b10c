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
	for _, t := range r.topics {
		if err := t.open(ctx); err != nil {
			return err
		}
		if err := r.reassign(ctx, t); err != nil {
			return err
		}
		if err := t.resolveEnd(ctx); err != nil {
			return err
		}
	}
	if now := time.Now(); now.Sub(r.committedAt) >= r.cfg.CommitInterval {
		if !r.cfg.ManualCommit {
			if err := r.commitAll(ctx); err != nil {
				return err
			}
		}
		r.committedAt = now
	}
	r.timer.Reset(min(maintainInterval, r.cfg.CommitInterval))
	return nil
}

func (r *Reader) reassign(ctx context.Context, t *readerTopic) error {
	ids, member, err := t.assignment(ctx)
	if err != nil {
		return err
	}
	slices.Sort(ids)
	revoked := slices.DeleteFunc(t.all(), func(p *readerPartition) bool {
		_, kept := slices.BinarySearch(ids, p.id)
		return kept
	})
	if err := r.revoke(ctx, t, revoked); err != nil {
		return err
	}
	if err := t.release(ctx, idsOf(revoked)); err != nil {
		return err
	}
	if !member {
		if err := t.inspectGroup(ctx); err != nil {
			return err
		}
		err := joinGroup(ctx, r.client, t.key, t.group().ID, true)
		if t.joined = err == nil || OutcomeOf(err) != NotApplied; err != nil {
			return err
		}
		if ids, _, err = t.assignment(ctx); err != nil {
			return err
		}
	}
	return r.assign(ctx, t, slices.DeleteFunc(ids, func(id uint32) bool { return t.partitions[id] != nil }))
}

// assignment returns the partitions to read. member is false if the reader has to join its group first.
func (t *readerTopic) assignment(ctx context.Context) (ids []uint32, member bool, err error) {
	switch {
	case t.cfg.Group != "":
		a, member, err := t.client.SyncConsumerGroup(ctx, t.key.stream, t.key.topic, t.group().ID)
		return a.Partitions, member, err
	case len(t.cfg.Partitions) > 0:
		return slices.Clone(t.cfg.Partitions), true, nil
	}
	ref, err := t.client.FindTopicIn(ctx, t.key.stream, t.key.topic)
	return idsBelow(ref.Partitions), true, err
}

func (r *Reader) assign(ctx context.Context, t *readerTopic, ids []uint32) error {
	if len(ids) == 0 {
		return nil
	}
	found, err := t.locate(ctx, t.consumer(), targetsAt(ids, galgo.FromFirst()))
	if err == nil {
		err = t.commitStarts(ctx, ids, found)
	}
	if err != nil {
		return err
	}
	names := make([]TopicPartition, len(ids))
	for i, id := range ids {
		l := &found[i]
		if t.cfg.Group == "" { // The loss is that of the consumer whose id the reader borrows.
			l.Lost = 0
		}
		next, configured := t.startIn(id, l)
		p := t.begin(id, l, next)
		p.dirty, names[i] = configured && next > l.End, p.name() // Such a start is committed once the partition reaches it.
		if !configured && l.Purged() > 0 && t.purges[id] != l.Incarnation {
			r.lost, t.purges[id] = append(r.lost, &LostError{TopicPartition: p.name(), Count: l.Purged(), Purged: true}), l.Incarnation
		}
	}
	if r.cfg.OnAssigned != nil {
		r.cfg.OnAssigned(names)
	}
	return nil
}

// revoke gives up partitions, also if their last commit fails.
func (r *Reader) revoke(ctx context.Context, t *readerTopic, partitions []*readerPartition) (err error) {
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
		partitions[i] = t.partitions[p.id] // A seek replaces it.
	}
	if !r.cfg.ManualCommit {
		err = t.commit(ctx, partitions)
	}
	for _, p := range partitions {
		r.drop(p)
	}
	return err
}

// drop forgets a partition and the records that were fetched from it.
func (r *Reader) drop(p *readerPartition) {
	p.dropped = true
	p.topic.cancelFetches()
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
