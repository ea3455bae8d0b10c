package broker

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// holdTime lets the batches arrive that nodes had passed on before they held the topic. A later one is refused.
	holdTime = 100 * time.Millisecond
	// fenceTimeMax is how long a batch waits before it lifts the fence, whose node may have failed. The change is then refused.
	fenceTimeMax = 5 * time.Second
	fenceLook    = 5 * time.Millisecond
)

// keyFences are those that one change has put up; see schema.MoveStep. It must lift them when it has its response.
type keyFences struct {
	ctx     context.Context
	conn    *Conn
	session *Session
	topics  []*metadata.Topic // each as of its last step
}

func (f *keyFences) query() *Query { return f.conn.QueryNode(f.ctx, f.session) }

var errNoFence = galgo.Errorf(galgo.CodeTransientNotAccepted, "the topic of an ordered queue could not be closed for the change, because it is being changed or a partition is unavailable; try again")

// fence closes a topic for jobs, and then repeats CheckKeyMove.
func (f *keyFences) fence(after metadata.KeyPlacement) error {
	t, ok := f.conn.stepKeyMove(f.ctx, after.Topic, schema.MoveHolding)
	if !ok {
		return errNoFence
	}
	f.topics = append(f.topics, t)
	clock.Sleep(f.ctx, f.conn.broker.clock, holdTime)
	t, ok = f.conn.stepKeyMove(f.ctx, t, schema.MoveFenced)
	if !ok {
		return errNoFence
	}
	f.topics[len(f.topics)-1] = t
	q := f.query()
	if len(q.retryBarriers(t, nil)) > 0 { // Behind them each primary knows of the fence, and has stored what it had admitted.
		return errNoFence
	}
	err := CheckKeyMove(q, t, after.Partitions, after.Hash)
	if err != nil { // The other parts of a bundle go on.
		f.conn.stepKeyMove(f.ctx, t, schema.NotMoving)
	}
	return err
}

// lift opens the topics that the change has not opened itself. If it is still on its way, it is then refused.
func (f *keyFences) lift() {
	for _, t := range f.topics {
		now, exists := f.conn.present(t)
		if exists && now.Options.KeyMoves() == t.Options.KeyMoves() {
			f.conn.stepKeyMove(f.ctx, t, schema.NotMoving)
		}
	}
}

func (c *Conn) present(t *metadata.Topic) (_ *metadata.Topic, exists bool) {
	now, err := c.broker.backend.View().Topic(galgo.NumericID(t.Stream), galgo.NumericID(t.ID))
	return now, err == nil && now.CreatedAt == t.CreatedAt
}

// stepKeyMove returns the topic if it is at that step now, and nobody else has taken one.
func (c *Conn) stepKeyMove(ctx context.Context, t *metadata.Topic, to schema.MoveStep) (_ *metadata.Topic, ok bool) {
	own := c.Fork(c.Protocol) // Another goroutine of the connection may be reading.
	step := metadata.KeyMoveStep{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, From: t.Options.KeyMoves(), To: to}
	reply, ok := own.propose(ctx, metadata.Request{Operation: schema.OperationStepKeyMove, Body: step.Encode()}, nil)
	if !ok || reply.Outcome != metadata.OutcomeReply || !own.Reach(ctx, reply.Op) {
		return nil, false
	}
	now, exists := c.present(t)
	return now, exists && now.Options.KeyMoves() == step.From.At(to)
}

// awaitKeyMove holds a batch until its topic takes jobs again. A refusal would let the next batch of its producer overtake it.
func (c *Conn) awaitKeyMove(ctx context.Context, t *metadata.Topic) bool {
	c.waiter.Flush()
	for deadline := c.broker.clock.Now().Add(fenceTimeMax); clock.Sleep(ctx, c.broker.clock, fenceLook); {
		now, exists := c.present(t)
		switch {
		case !exists || now.Options.KeyMoves().Step == schema.NotMoving:
			return true
		case c.broker.clock.Now().After(deadline):
			_, lifted := c.stepKeyMove(ctx, now, schema.NotMoving)
			return lifted
		}
	}
	return false
}
