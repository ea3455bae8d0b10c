package client

import (
	"context"
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/protocol/iggy/wire"
)

// This file finds out whether a Consumer or a GroupConsumer has lost messages.

// checkJump returns a *LostError if a poll from an offset has begun later because messages were deleted. Compaction and
// aborted transactions leave such jumps too, and only the server can tell them apart. Offset 0 means the start.
func (p *cursor) checkJump(ctx context.Context, from galgo.PollingStrategy, b *Batch) error {
	if from.Kind == galgo.PollNext { // The server lets the poll after its report pass, even if more is gone by then.
		from = galgo.FromOffset(p.lostBelow)
	}
	if from.Kind != galgo.PollFromOffset || from.Value == 0 || b.Len() == 0 || b.first().Offset <= from.Value {
		return nil
	}
	l, err := p.locate(ctx, anonymous)
	if isUnsupported(err) {
		return nil
	}
	resumed := min(l.First-l.Aborted, b.first().Offset)
	if err != nil || resumed <= from.Value {
		return err
	}
	r := p.request
	if r.AutoCommit { // The poll has committed messages that the caller does not get.
		err = p.client.StoreOffset(ctx, r.Consumer, r.Stream, r.Topic, r.Partition, resumed-1)
	}
	if err != nil {
		return err
	}
	return p.lost(from.Value, resumed-from.Value)
}

// explainRefusal returns a *LostError for the refusal with which the server reports a loss at the stored offset. The server
// does that only once, so a failure here costs the numbers, and not the report.
func (p *cursor) explainRefusal(ctx context.Context) *LostError {
	r := p.request
	l, err := p.locate(ctx, r.Consumer)
	if err != nil {
		return p.lost(0, 0)
	}
	stored, found, err := p.client.Offset(ctx, r.Consumer, r.Stream, r.Topic, r.Partition)
	switch {
	case err != nil:
		return p.lost(0, 0)
	case found:
		return p.lost(stored.Stored+1, l.First-min(l.First, stored.Stored+1))
	}
	return p.lost(l.First-l.Lost, l.Lost)
}

func (p *cursor) locate(ctx context.Context, who galgo.Consumer) (wire.Location, error) {
	r := p.request
	body := wire.LocateRequest{Consumer: who, Stream: r.Stream, Topic: r.Topic, Targets: []wire.LocateTarget{{Partition: r.Partition, Strategy: galgo.FromFirst()}}}
	found, err := runQuery(ctx, p.client, p.client.calls.newCall("locate", wire.CommandLocate, body), wire.CommandLocate, wire.DecodeLocations)
	if err != nil {
		return wire.Location{}, err
	}
	if len(found) != 1 {
		return wire.Location{}, &Error{Call: "locate", Err: fmt.Errorf("%w: %d results for one partition", ErrProtocol, len(found))}
	}
	return found[0], nil
}

func (p *cursor) lost(offset, count uint64) *LostError {
	p.lostBelow = offset + count
	name := topicname.Unescaped(p.request.Stream.String(), p.request.Topic.String())
	return &LostError{TopicPartition: TopicPartition{name, p.request.Partition}, Offset: offset, Count: count}
}

// handleLoss gives a *LostError to onLost, if there is one, and returns every other error.
func handleLoss(err error, onLost func(*LostError)) error {
	lost, isLoss := errors.AsType[*LostError](err)
	if !isLoss || onLost == nil {
		return err
	}
	onLost(lost)
	return nil
}
