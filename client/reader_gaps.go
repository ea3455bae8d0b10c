package client

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// This file turns times and numbers of records into offsets, and back. Only the server can, because offsets have gaps.

// AtRecordTime is the first record whose Time is t or later, which is what Kafka's clients find. It is [AtTime] in a topic
// with LogAppendTime.
func AtRecordTime(t time.Time) Position { return Position{atRecordTime, AtTime(t).value} }

func (p Position) isTime() bool { return p.kind == atTime || p.kind == atRecordTime }

// offsetsAt finds a record time.
func (t *readerTopic) offsetsAt(ctx context.Context, µs uint64, ids []uint32) ([]uint64, error) {
	offsets := make([]uint64, len(ids))
	answers, err := t.client.Admin().searchTime(ctx, t.key.stream, t.key.topic, galgo.FromTimestamp(µs), ids)
	for i, a := range answers {
		offsets[i] = a.Offset
	}
	return offsets, t.failure(err)
}

// offsetsOf returns the offset of a position in each of some partitions, whose locations are given.
func (t *readerTopic) offsetsOf(ctx context.Context, p Position, ids []uint32, found []wire.Location) ([]uint64, error) {
	if p.kind == atRecordTime {
		return t.offsetsAt(ctx, p.value, ids)
	}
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
			offsets[i] = min(offsets[i], counted[k].Offset)
		}
	}
	return offsets, nil
}

// discountTimeout limits the count, which may read records that are on a slow disk or under repair.
const discountTimeout = 2 * time.Second

// discountGaps lowers lags from offsets to records. If the request fails, they remain upper bounds.
func (t *readerTopic) discountGaps(ctx context.Context, lags []PartitionLag) {
	var behind []*PartitionLag
	var ranges []OffsetRange
	for i, l := range lags {
		if l.Lag > 0 {
			behind, ranges = append(behind, &lags[i]), append(ranges, OffsetRange{l.Partition, l.End - l.Lag, l.End})
		}
	}
	counts, _ := t.client.Admin().Count(ctx, t.key.stream, t.key.topic, ranges...)
	for i, n := range counts {
		behind[i].Lag = n.Messages
	}
}
