package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo"
	positions "galgo/internal/api/position"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// The calls of this file need the permission to poll, and transfer no message.

// OffsetRange is the offsets of a partition from From up to, but not including, To.
type OffsetRange struct {
	Partition uint32
	From, To  uint64
}

// MessageCount is a number of the messages that a reader gets.
type MessageCount struct {
	Messages uint64
	AtMost   bool // an exact count would have cost too much
}

// Count returns the number of messages in each range. Compaction and aborted transactions make it lower than the
// distance of the offsets.
func (a Admin) Count(ctx context.Context, stream, topic galgo.Identifier, ranges ...OffsetRange) ([]MessageCount, error) {
	var targets []wire.MeasureTarget
	for _, r := range ranges {
		targets = append(targets, wire.MeasureTarget{Partition: r.Partition, From: galgo.FromOffset(r.From), CountTo: r.To})
	}
	answers, err := a.measure(ctx, stream, topic, targets...)
	var counts []MessageCount
	for _, answer := range answers {
		counts = append(counts, MessageCount(answer.Count))
	}
	return counts, err
}

// LocateRelative returns the offset that is n messages after an offset, or before it if n is negative. It stops at the ends of the
// partition.
func (a Admin) LocateRelative(ctx context.Context, stream, topic galgo.Identifier, partition uint32, from uint64, n int64) (uint64, error) {
	answers, err := a.measure(ctx, stream, topic, wire.MeasureTarget{Partition: partition, From: galgo.FromOffset(from), Skip: n})
	if err != nil {
		return 0, err
	}
	return answers[0].Offset, nil
}

// TimeOffset is the offset of a record time in a partition.
type TimeOffset struct {
	Offset uint64
}

// LocateRecordTime returns the offset of [AtRecordTime] in each partition.
func (a Admin) LocateRecordTime(ctx context.Context, stream, topic galgo.Identifier, t time.Time, partitions ...uint32) ([]TimeOffset, error) {
	return a.searchTime(ctx, stream, topic, AtTime(t).strategy(), partitions)
}

func (a Admin) searchTime(ctx context.Context, stream, topic galgo.Identifier, from galgo.PollingStrategy, partitions []uint32) ([]TimeOffset, error) {
	call := describe("find offsets in", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return nil, err
	}
	targets := make([]wire.MeasureTarget, len(partitions))
	for i, id := range partitions {
		targets[i] = wire.MeasureTarget{Partition: id, From: from}
	}
	answers, err := searchTogether(ctx, a.c, call, wire.CommandMeasure, targets, decodeJSON[[]positions.Answer], func(some []wire.MeasureTarget) schema.Body {
		return wire.MeasureRequest{Stream: stream, Topic: topic, Targets: some}
	})
	var found []TimeOffset
	for _, answer := range answers {
		found = append(found, TimeOffset{answer.Offset})
	}
	return found, err
}

func (a Admin) measure(ctx context.Context, stream, topic galgo.Identifier, targets ...wire.MeasureTarget) (all []positions.Answer, _ error) {
	call := describe("find offsets in", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return nil, err
	}
	for chunk := range slices.Chunk(targets, wire.FetchTargetsMax) {
		answers, err := query(ctx, a.c, call, wire.CommandMeasure, wire.MeasureRequest{Stream: stream, Topic: topic, Targets: chunk}, decodeJSON[[]positions.Answer])
		switch {
		case err != nil:
			return nil, err
		case len(answers) != len(chunk):
			return nil, &Error{Call: call, Err: fmt.Errorf("%w: %d results for %d partitions", ErrProtocol, len(answers), len(chunk))}
		}
		all = append(all, answers...)
	}
	return all, nil
}
