package client

import (
	"context"
	"time"

	"galgo"
	positions "galgo/internal/position"
	"galgo/internal/protocol/iggy/wire"
)

// After a loss of messages, as in a restore, offsets have a gap of up to billions. This file keeps a Reader from counting it.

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

const (
	// largeLag is the lag from which it is worth two more requests to leave out gaps.
	largeLag = 100_000
	// discountTimeout limits those requests, one of which reads records that may be on a slow disk or under repair.
	discountTimeout = time.Second
)

// discountGaps lowers large lags to the records that the partition has, and to the offsets from the next record on. If a
// request fails, they remain upper bounds.
func (t *readerTopic) discountGaps(ctx context.Context, lags []PartitionLag) {
	var large []*PartitionLag
	var targets []wire.LocateTarget
	for i, l := range lags {
		if l.Lag >= largeLag {
			large = append(large, &lags[i])
			targets = append(targets, wire.LocateTarget{Partition: l.Partition, Strategy: galgo.FromOffset(l.End - l.Lag)})
		}
	}
	if len(large) == 0 {
		return
	}
	retained := map[uint32]positions.Retained{}
	if topic, err := t.client.Topic(ctx, t.key.stream, t.key.topic); err == nil { // A reader may lack the permission.
		for _, p := range topic.Partitions {
			retained[p.ID] = positions.Retained{Messages: p.MessagesCount, End: p.CurrentOffset + 1}
		}
	}
	next, err := t.locate(ctx, anonymous, targets)
	for i, l := range large {
		from := l.End - l.Lag
		if err == nil {
			from = max(from, next[i].Offset)
		}
		l.Lag = retained[l.Partition].Between(from, l.End)
	}
}

// discountAllGaps takes the lags of each topic. It comes last in Lag, so that it cannot use up the time of a necessary request.
func (r *Reader) discountAllGaps(ctx context.Context, lags [][]PartitionLag) {
	ctx, cancel := context.WithTimeout(ctx, discountTimeout)
	defer cancel()
	for i, t := range r.topics {
		t.discountGaps(ctx, lags[i])
	}
}
