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
	// holdTime lets the batches arrive that nodes had passed on before they held the topic. For a later one, see partition.SendRequest.Placement.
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

var errNoFence = galgo.Errorf(galgo.CodeTransientNotAccepted, "the topic could not be closed for a change that moves its keys, because it is being changed or a partition is unavailable; try again")

// close returns a topic once all jobs that it has admitted are stored, and it admits no more.
func (f *keyFences) close(t *metadata.Topic) (*metadata.Topic, error) {
	t, ok := f.conn.stepKeyMove(f.ctx, t, schema.MoveHolding)
	if !ok {
		return nil, errNoFence
	}
	f.topics = append(f.topics, t)
	clock.Sleep(f.ctx, f.conn.broker.clock, holdTime)
	if !f.passBarriers(t) { // The batches that wait in a busy shard go first.
		return nil, errNoFence
	}
	t, ok = f.conn.stepKeyMove(f.ctx, t, schema.MoveFenced)
	if !ok {
		return nil, errNoFence
	}
	f.topics[len(f.topics)-1] = t
	if !f.passBarriers(t) { // Behind them each primary knows of the fence, and has stored what it had admitted.
		return nil, errNoFence
	}
	return t, nil
}

func (f *keyFences) passBarriers(t *metadata.Topic) bool {
	return len(f.query().retryBarriers(t, nil)) == 0
}

// fence closes a topic for jobs, and then repeats CheckKeyMove.
func (f *keyFences) fence(after metadata.KeyPlacement) error {
	t, err := f.close(after.Topic)
	if err != nil {
		return err
	}
	err = CheckKeyMove(f.query(), t, after.Partitions, after.Hash)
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

// awaitHeldBatches lets the batches reach their partitions that nodes hold for a move of keys in a topic.
func (c *Conn) awaitHeldBatches(ctx context.Context, t *metadata.Topic) bool {
	return t.Options.KeyMoves().Step == schema.NotMoving || c.awaitKeyMove(ctx, t) && clock.Sleep(ctx, c.broker.clock, holdTime)
}
