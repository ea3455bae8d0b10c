package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// Start applies only to the first members of a group, which commit it. A partition whose start is offset 0 cannot have a
// commit, because a stored offset names a handled record. So every later member reads a partition without a commit from its
// beginning. If in doubt a member counts as a later one, which may read old records but skips none.

// startCommitWait is how long a later member waits for the first ones to commit the start.
const startCommitWait = 2 * time.Second

// inspectGroup finds out whether the reader is among the first members. It runs after open and before a join, so the start
// of every first member is older than any join.
func (t *readerTopic) inspectGroup(ctx context.Context) error {
	if t.start.kind <= atBeginning || t.first {
		return nil
	}
	found, err := t.ask(ctx, wire.CommandLocate, t.group(), targetsAt(slices.Sorted(maps.Keys(t.bounds)), galgo.FromFirst()))
	switch {
	case err == nil: // Kafka's clients commit without joining.
		t.first = !slices.ContainsFunc(found, func(l wire.Location) bool { return l.Generation > 0 || l.Commit != wire.NoCommit })
	case isGroupGone(err):
		t.first = true
	case !isGone(err):
		return err
	}
	if t.first {
		return nil
	}
	g, err := t.client.ConsumerGroup(ctx, t.key.stream, t.key.topic, t.group().ID)
	switch {
	case isGroupGone(err):
		t.first = true
		return nil
	case err == nil && len(g.Members) > 0:
		return t.awaitStartCommits(ctx)
	}
	return err
}

// awaitStartCommits delays a join that could take a partition from a first member before that has committed its start.
func (t *readerTopic) awaitStartCommits(ctx context.Context) error {
	deadline := time.Now().Add(startCommitWait)
	for id, b := range t.bounds {
		for b.start > 0 && time.Now().Before(deadline) {
			found, err := t.hasCommit(ctx, id)
			if found {
				break
			}
			if err == nil {
				err = sleep(ctx, startCommitWait/40)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *readerTopic) hasCommit(ctx context.Context, partition uint32) (bool, error) {
	_, found, err := t.client.Offset(ctx, t.group(), t.key.stream, t.key.topic, partition)
	if isGone(err) || isGroupGone(err) {
		return false, nil
	}
	return found, err
}

// startIn returns the offset at which to begin in an assigned partition, and whether that is the configured Start.
func (t *readerTopic) startIn(id uint32, l *wire.Location) (offset uint64, configured bool) {
	b, known := t.bounds[id]
	switch {
	case l.Commit != wire.NoCommit:
		return l.Commit, false
	case !known, b.incarnation != l.Incarnation, t.start.kind <= atBeginning, t.cfg.Group != "" && !t.first:
		return l.First - min(l.Lost, l.First), false // The first fetch reports what the group has lost.
	}
	return b.start, true
}

// commitStarts commits the configured Start in partitions that are being assigned, also with ManualCommit. The server
// refuses an offset that a partition has not reached, so the end stands in for it.
func (t *readerTopic) commitStarts(ctx context.Context, ids []uint32, found []wire.Location) error {
	var starts []*readerPartition
	for i, id := range ids {
		l := &found[i]
		if offset, configured := t.startIn(id, l); configured && min(offset, l.End) > 0 {
			starts = append(starts, &readerPartition{topic: t, id: id, incarnation: l.Incarnation, handled: min(offset, l.End), dirty: true})
		}
	}
	return commitPartitions(ctx, starts)
}
