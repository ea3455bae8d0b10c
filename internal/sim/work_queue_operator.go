package sim

import (
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// queueOperator makes one request about a queue.
type queueOperator struct {
	*workerConn
	identity authn.Identity
	topic    *metadata.Topic
	source   dispatch.Source
}

// operate creates a queue that is missing, or does something to one that exists.
func (k *queueWorker) operate() {
	view, p := k.node.engine.View(), k.anyGroup()
	if p == nil || !view.Bootstrapped() {
		return
	}
	o := queueOperator{workerConn: k.open(nil), source: dispatch.Source{Partition: p}}
	defer o.hangUp()
	o.topic, _ = view.TopicOf(p)
	o.serve(func() (ok bool) {
		if o.identity, ok = o.authenticate(); !ok {
			return false
		}
		name := pick(k.rng, []string{"jobs", "mail"}[:1+k.w.seed%2]...)
		if o.source.Queue, ok = view.Queues().Get(p.Stream, p.Topic, name); !ok {
			o.create(name)
		} else if oneIn(k.rng, 6) {
			pick(k.rng, o.seek, o.seek, o.update, o.delete)()
		} else {
			actions := []func(){o.handleDead, o.describe}
			if o.hasControls() {
				actions = append(actions, o.handleOpen)
			}
			pick(k.rng, actions...)()
			o.sleep(between(k.rng, 1, 200*millisecond))
		}
		return true
	})
}

func (o *queueOperator) hasControls() bool {
	return o.w.plan.work.queues.controls
}

// drawControls returns settings that go together.
func (o *queueOperator) drawControls(target string) queues.Controls {
	if !o.hasControls() {
		return queues.Controls{}
	}
	ordered := !oneIn(o.rng, 4)
	if o.source.Queue != nil {
		ordered = o.source.Queue.Own.Ordered
	}
	c := queues.Controls{Ordered: &ordered, DeadLetterStopsKey: new(false), DeadLetterAge: new(queues.NoAge), Paused: new(oneIn(o.rng, 10))}
	if target == "" {
		c.DeadLetterStopsKey, c.DeadLetterAge = new(ordered && oneIn(o.rng, 3)), new(pick(o.rng, 0, queues.AgeMin))
	}
	return c
}

func (o *queueOperator) drawSettings() queues.Patch {
	view, target := o.conn.View(), ""
	for p := range view.AllPartitions() {
		if t, _ := view.TopicOf(p); t.CreatedOp != o.topic.CreatedOp && oneIn(o.rng, 3) {
			target = topicname.Join(streamOf(view, t).Name, t.Name)
		}
	}
	return queues.Patch{
		Lease: new(queues.LeaseMin), Attempts: new(pick[uint32](o.rng, 0, 1, 2, 3, 5)), LeasedMax: new(pick[uint32](o.rng, 20, queues.LeasedMax, queues.LeasedMax)),
		Backoff:     new([]time.Duration{10 * time.Millisecond, 0, 400 * time.Millisecond}[:o.rng.IntN(4)]),
		Uncommitted: &o.w.plan.work.queues.uncommitted, DeadLetterTopic: &target, Controls: o.drawControls(target),
	}
}

// create starts the queue in one partition, and leaves the others to the keeper and the workers.
func (o *queueOperator) create(name string) {
	var err error
	d := queues.Definition{Name: name, Start: queues.Start{Latest: oneIn(o.rng, 4)}, Patch: o.drawSettings()}
	if o.hasControls() && o.conn.View().Level().Has(schema.SettledKeys) && oneIn(o.rng, 2) {
		o.conn.NoteHiddenKeys(o.ctx, o.topic, schema.HiddenBySDK) // The producers stand for Iggy's SDKs.
	}
	if o.source.Queue, err = o.conn.CreateQueue(o.ctx, &o.identity, o.topic, d); err == nil {
		o.apply(o.change(o.source))
	}
	o.log("creates", err)
}

func (o *queueOperator) update() {
	_, err := o.conn.UpdateQueue(o.ctx, &o.identity, o.topic, o.source.Queue.Name, o.drawSettings())
	o.log("updates", err)
}

func (o *queueOperator) delete() {
	o.log("deletes", o.conn.DeleteQueue(o.ctx, &o.identity, o.topic, o.source.Queue.Name, false))
}

func (o *queueOperator) log(does string, err error) {
	o.w.logf("the operator %s a queue of group %d at %v: %v", does, o.source.Partition.Group, o.node, err)
}

func (o *queueOperator) seek() {
	end := o.w.model.group(vsr.GroupID(o.source.Partition.Group)).next
	o.apply(o.change(o.source, queue.Step{Action: queue.Seek, From: pick(o.rng, queue.End, o.rng.Uint64N(end+1), end-min(end, 20))}))
}

// handleDead lists dead letters, and retries or discards them.
func (o *queueOperator) handleDead() {
	listed, status, _ := o.caller().List(o.source, queue.Dead, 0, uint32(1+o.rng.IntN(20)))
	if len(listed.Runs) > 0 {
		r := pick(o.rng, listed.Runs...)
		action := pick(o.rng, queue.Revive, queue.Revive, queue.Discard)
		o.apply(o.change(o.source, queue.Step{Action: action, State: pick(o.rng, 0, queue.Dead), Epoch: status.Epoch, From: pick(o.rng, 0, r.From), To: listed.Next, Time: pick(o.rng, 0, r.Time)}))
	}
}

// handleOpen cancels a message, or ends its delay. It may have changed its state since the list.
func (o *queueOperator) handleOpen() {
	_, _ = o.caller().AwaitScan(o.source, queue.End) // A failure only leaves fewer messages to choose from.
	state := pick(o.rng, queue.Backlog, queue.Ready, queue.Waiting, queue.Leased, queue.Retrying, queue.Scheduled, queue.Scheduled)
	runs, status, _ := o.caller().ListStates(o.source, []queue.State{state}, 0, queue.End, 20)
	if len(runs) > 0 {
		offset := pick(o.rng, runs...).From
		o.apply(o.change(o.source, queue.Step{Action: pick(o.rng, queue.Cancel, queue.RunNow), Epoch: status.Epoch, From: offset, To: offset + 1}))
	}
}

// liftControls ends what would keep a queue from finishing its work, or from becoming idle.
func (c *workerConn) liftControls() {
	identity, ok := c.authenticate()
	for _, s := range sourcesIn(c.conn.View()) {
		if ok && s.Partition.ID == 0 && holdsBack(s.Queue) {
			lifted := queues.Controls{DeadLetterStopsKey: new(false), DeadLetterAge: new(queues.NoAge), Paused: new(false)}
			_, err := c.conn.UpdateQueue(c.ctx, &identity, c.conn.View().TopicOfQueue(s.Queue), s.Queue.Name, queues.Patch{Controls: lifted})
			c.w.logf("the operator lifts the controls of a queue of group %d: %v", s.Partition.Group, err)
		}
	}
	c.sleep(100 * millisecond)
}

func holdsBack(q *queues.Queue) bool {
	return q.Own.Paused || q.Own.DeadLetterStopsKey || q.Own.DeadLetterAge > 0
}

// describe checks that the counters of a queue are those after some op.
func (o *queueOperator) describe() {
	d, code := o.caller().Describe(o.source)
	g := o.w.model.group(vsr.GroupID(o.source.Partition.Group))
	matches := func(l loggedQueueOp) bool { return l.status.Accepted == d.Accepted && l.status.Failed == d.Failed }
	if code == galgo.CodeOK && d.Accepted > 0 && g.imports.ended == 0 && !slices.ContainsFunc(g.queues.logged, matches) {
		o.w.queues.fail("Q1", "%v describes a queue of group %d as %+v, which it has never been", o.node, g.id, d)
	}
}
