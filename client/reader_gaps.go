package client

import (
	"context"
	"slices"

	"galgo"
	positions "galgo/internal/position"
	"galgo/internal/protocol/iggy/wire"
)

// Offsets have gaps after compaction, and of up to billions after a restore. This file keeps a Reader from counting those.

// offsetsOf returns the offset of a position in each of some partitions, whose locations are given.
func (t *readerTopic) offsetsOf(ctx context.Context, p Position, ids []uint32, found []wire.Location) ([]uint64, error) {
	offsets := make([]uint64, len(ids))
	var targets []wire.LocateTarget
	var asked []int
	for i, id := range ids {
		offsets[i] = p.offsetIn(&found[i])
		if p.kind == beforeEnd && p.value > 0 && offsets[i] > found[i].First {
			targets = append(targets, wire.LocateTarget{Partition: id, Strategy: galgo.PollingStrategy{Kind: galgo.PollLast, Value: p.value}})
			asked = append(asked, i)
		}
	}
	counted, err := t.locate(ctx, anonymous, targets)
	if err != nil {
		return nil, err
	}
	for k, i := range asked {
		if counted[k].Incarnation == found[i].Incarnation {
			offsets[i] = min(offsets[i], counted[k].Offset) // An older server does not count, and returns the end.
		}
	}
	return offsets, nil
}

// largeLag is the lag from which it is worth two more requests to leave out gaps.
const largeLag = 100_000

// discountGaps lowers large lags to the offsets from the next record on, and to the records that the partition has.
func (t *readerTopic) discountGaps(ctx context.Context, lags []PartitionLag) error {
	if !slices.ContainsFunc(lags, func(l PartitionLag) bool { return l.Lag >= largeLag }) {
		return nil
	}
	var targets []wire.LocateTarget
	for _, l := range lags {
		targets = append(targets, wire.LocateTarget{Partition: l.Partition, Strategy: galgo.FromOffset(l.End - l.Lag)})
	}
	next, err := t.locate(ctx, anonymous, targets)
	if err != nil {
		return err
	}
	retained := map[uint32]positions.Retained{}
	if topic, err := t.client.Topic(ctx, t.key.stream, t.key.topic); err == nil { // A reader may lack the permission.
		for _, p := range topic.Partitions {
			retained[p.ID] = positions.Retained{Messages: p.MessagesCount, End: p.CurrentOffset + 1}
		}
	}
	for i := range lags {
		l := &lags[i]
		l.Lag = min(l.Lag, retained[l.Partition].Between(next[i].Offset, l.End))
	}
	return nil
}
