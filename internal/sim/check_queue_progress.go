package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// queueDrain is the phase of a run in which its queues must finish their work. The faults and the load have ended.
type queueDrain struct {
	*queueCheck
	sources []dispatch.Source
	stops   []context.CancelFunc
}

// queuesDeliver prolongs the load until queues are in use, which the faults may have prevented.
func (w *world) queuesDeliver() {
	if w.queues != nil {
		w.runUntil(strictTimeout, func() bool { return w.cover.QueueAccepted > 20 })
	}
}

func (w *world) drainQueues() {
	if w.queues == nil {
		return
	}
	d := queueDrain{queueCheck: w.queues, sources: sourcesIn(w.model.metadata.View())}
	if len(d.sources) == 0 {
		return
	}
	w.runFor(max(disconnectDelayMax, w.queues.lastDisconnect-w.now))
	corrupt := w.excused(excuseOnlyCopy, len(w.nodes) == 1 && w.atlas.mayBeCorrupt(w.nodes[0]))
	if corrupt { // A start at a time has to read messages.
		d.sources = slices.DeleteFunc(d.sources, func(s dispatch.Source) bool {
			return s.Queue.Start != queues.Start{} && w.model.group(vsr.GroupID(s.Partition.Group)).queues.find(s.Queue.ID) == nil
		})
	}
	d.await("Q6", "without workers", convergeTimeout, queue.Leased, queue.Retrying)
	if corrupt {
		return
	}
	d.liftControls()
	if d.finishAll(); w.failure == nil && d.waitsFor(unfinishedStates) != "" { // The copies of discarded dead letters were still on their way.
		d.finishAll()
	}
	d.checkReturned()
	w.cover.QueuesDrained += len(d.sources)
	if w.failure == nil {
		d.checkIdle()
	}
}

var unfinishedStates = []queue.State{queue.Backlog, queue.Ready, queue.Leased, queue.Retrying, queue.Scheduled, queue.Waiting}

func (d *queueDrain) liftControls() {
	lifted := func() bool {
		return !slices.ContainsFunc(sourcesIn(d.w.model.metadata.View()), func(s dispatch.Source) bool { return holdsBack(s.Queue) })
	}
	if lifted() {
		return
	}
	d.hire(1, nil, (*workerConn).liftControls)
	if !d.w.runUntil(convergeTimeout, lifted) {
		d.w.fail("liveness", "the settings of a queue cannot be changed after the end of all faults")
	}
	d.dismiss()
}

func (d *queueDrain) finishAll() {
	d.hire(len(d.w.nodes), d.sources, (*workerConn).acceptAll)
	if d.w.plan.work.queues.bytes > 0 { // Dead letters may stop the queue.
		d.hire(1, d.sources, (*workerConn).discardAll)
	}
	d.await("Q8", "with workers", convergeTimeout+d.unfinished()*timeForMessage, unfinishedStates...)
	d.dismiss()
}

func sourcesIn(view *metadata.View) (sources []dispatch.Source) {
	for q := range view.Queues().All() {
		if t := view.TopicOfQueue(q); !view.IsRestoring(t) {
			sources = append(sources, dispatch.SourcesOf(view, t, q)...)
		}
	}
	return sources
}

// await waits until all queues have started, and have no message in some states. Unscanned messages count as backlog.
func (d *queueDrain) await(rule, when string, limit int64, states ...queue.State) {
	d.w.logf("the queues go on %s", when)
	if !d.w.runUntil(limit, func() bool { return d.waitsFor(states) == "" }) {
		d.fail(rule, "after %d s %s: %s%s", limit/second, when, d.waitsFor(states), d.failedExports())
	}
}

// timeForMessage is what a drain may take for each message. In an ordered queue, each may need a take and an acknowledgement of its own.
const timeForMessage = second / 50

// unfinished counts the messages that workers have yet to finish, scanned or not.
func (d *queueDrain) unfinished() (messages int64) {
	for _, s := range d.sources {
		g := d.w.model.group(vsr.GroupID(s.Partition.Group))
		q := g.queues.find(s.Queue.ID)
		if q == nil {
			continue
		}
		messages += int64(g.next - min(g.next, q.next()))
		for _, m := range q.all() {
			if slices.Contains(unfinishedStates, m.state) && m.time != distantTime {
				messages++
			}
		}
	}
	return messages
}

func (d *queueDrain) failedExports() (text string) {
	for _, n := range d.w.nodes {
		if n.broker != nil {
			for source, err := range n.broker.Dispatch().FailedExports {
				text += fmt.Sprintf("; %v cannot export from group %d: %v", n, source.Partition.Group, err)
			}
		}
	}
	return text
}

func (d *queueDrain) waitsFor(states []queue.State) string {
	for _, s := range d.sources {
		g := d.w.model.group(vsr.GroupID(s.Partition.Group))
		q := g.queues.find(s.Queue.ID)
		if !d.exists(g, s.Queue.ID) || d.isPurged(g, s.Partition.PurgeGeneration) {
			continue
		}
		if q == nil || states[0] == queue.Backlog && q.next() < g.next {
			return fmt.Sprintf("queue %d of group %d has not started, or not reached offset %d", s.Queue.ID, g.id, g.next)
		}
		now, _ := d.definition(g, s.Queue.ID)
		view := d.w.model.metadata.View()
		ages := now.Own.DeadLetterAge > 0 && !d.w.plan.faults[faultClock] && !view.IsRetentionPaused(view.TopicOfQueue(now))
		clearsDead := ages || states[0] == queue.Backlog && d.mustExport(s.Queue)
		for offset, m := range q.all() {
			if slices.Contains(states, m.state) && m.time != distantTime || clearsDead && m.state == queue.Dead {
				return fmt.Sprintf("offset %d in queue %d of group %d is %+v", offset, q.id, g.id, *m)
			}
		}
	}
	return ""
}

// hire spreads workers over the nodes. Each repeats a request until it is dismissed.
func (d *queueDrain) hire(workers int, sources []dispatch.Source, request func(*workerConn)) {
	for i := range workers {
		worker := d.w.clientSet.newQueueWorker()
		worker.node = d.w.nodes[i%len(d.w.nodes)]
		c := worker.open(sources)
		d.stops = append(d.stops, c.cancel)
		worker.begun()
		worker.node.tasks.Go(func() {
			defer worker.done()
			defer c.hangUp()
			for c.ctx.Err() == nil {
				c.serve(func() bool { request(c); return true })
			}
		})
	}
}

func (d *queueDrain) dismiss() {
	for _, stop := range d.stops {
		stop()
	}
	if d.stops = nil; !d.w.runUntil(convergeTimeout, func() bool { return d.w.waitsFor() == "" }) {
		d.w.fail("liveness", "the cluster has not converged after its workers have gone: %s", d.w.waitsFor())
	}
}

// checkIdle lets a crowd of workers wait at all nodes, and sends one message. Stalls of disks would cause retries, so they end.
// So would a node that is isolated, as it can be until a connection that was cut times out.
func (d *queueDrain) checkIdle() {
	w, source, crowd := d.w, d.sources[0], d.w.plan.work.queues.crowd
	defer func(stall int) { w.plan.nodes.stall = stall }(w.plan.nodes.stall)
	w.plan.nodes.stall = 0
	w.runFor(stallFactor * w.plan.nodes.jobMax) // for those that have begun
	connected := func() bool {
		return !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.engine != nil && n.cluster != nil && n.cluster.Monitor.Isolated() })
	}
	if !connected() && !w.runUntil(convergeTimeout, connected) {
		w.fail("liveness", "a node is still isolated after the end of all faults")
	}
	g := w.model.group(vsr.GroupID(source.Partition.Group))
	q := g.queues.find(source.Queue.ID)
	if q == nil {
		return
	}
	epoch, logged, views, delivered := q.epoch, len(g.queues.logged), len(g.viewStarts), w.cover.QueueDelivered
	awaitsRules := q.order == queue.DeadStop // liftControls has changed the order, and the partition learns that by an op.
	allow := func(most int, when string) {
		if awaitsRules {
			most++
		}
		ops := slices.DeleteFunc(slices.Clone(g.queues.logged[logged:]), func(l loggedQueueOp) bool { return l.status.Epoch != epoch })
		if len(ops) > most && len(g.viewStarts) == views {
			d.fail("Q9", "%d workers on %d nodes cause %d ops in group %d %s", crowd, len(w.nodes), len(ops), g.id, when)
		}
	}
	w.logf("%d workers wait for queue %d of group %d", crowd, q.id, g.id)
	d.hire(crowd, d.sources[:1], (*workerConn).acceptAll)
	w.runFor(200 * millisecond)
	allow(0, "without a message")
	s := w.clientSet.clients[0].newSend(g.id)
	s.count, s.number = 1, s.serial
	s.client.enter(s)
	s.attempt()
	w.runUntil(convergeTimeout, func() bool { return s.over })
	if !w.runUntil(3*second, func() bool { return w.cover.QueueDelivered > delivered }) && len(s.stored) > 0 && len(g.viewStarts) == views {
		d.fail("Q9", "no waiting worker gets the new message of group %d", g.id)
	}
	d.sources = d.sources[:1]
	d.await("Q8", "with a crowd", convergeTimeout, queue.Backlog, queue.Ready, queue.Leased, queue.Retrying)
	d.dismiss()
	allow(len(w.nodes)+1, "for one message and its acceptance")
	w.cover.QueueIdleChecks++
	w.cover.QueueThousandsWait += crowd / 1000
}

// acceptAll waits for messages, and accepts them.
func (c *workerConn) acceptAll() {
	c.holder++
	if r, ok := c.receive(dispatch.Request{Max: 500, Bytes: 1 << 20, Lease: 2 * time.Second, Until: c.tasks.Now().Add(time.Minute), KeepsWaiting: func() bool { return !oneIn(c.rng, 4) }}); ok {
		changes := []dispatch.Change{c.acknowledge(r, always(queue.Accept))}
		c.apply(changes...)
		for changes[0].Code == galgo.CodeTransientNotAccepted && c.ctx.Err() == nil { // as a real worker does if a short pipeline is full
			c.sleep(10 * millisecond)
			changes[0] = c.acknowledge(r, always(queue.Accept))
			c.apply(changes...)
		}
	} else {
		c.sleep(100 * millisecond)
	}
}

func (c *workerConn) discardAll() {
	for _, source := range c.sources {
		c.apply(c.change(source, queue.Step{Action: queue.Discard, To: queue.End}))
	}
	c.sleep(second)
}
