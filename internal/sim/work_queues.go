package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

// holderBits is the part of a holder that counts within its worker.
const holderBits = 24

// disconnectDelayMax bounds the time until a node that is not slow notices that a worker has gone.
const disconnectDelayMax = 300 * millisecond

// queueWorker is a program that receives from queues, at one node after the other.
type queueWorker struct {
	*client
	holder   uint64
	steps    int
	receipts []receipt // all that it has ever got
}

type receipt struct {
	dispatch.Source
	holder, epoch uint64
	runs          []queue.Run
	lease         int64
}

func (c *clientSet) newQueueWorker() *queueWorker {
	index := len(c.clients) + len(c.producers) + len(c.apps)
	cl := &client{w: c.w, clientSet: c, index: index, rng: stream(c.w.seed, partQueues+2+part(index))}
	c.apps = append(c.apps, cl)
	return &queueWorker{client: cl, holder: uint64(index) << holderBits}
}

func (c *clientSet) beginQueueClients() {
	for range c.w.plan.work.queues.workers {
		worker := c.newQueueWorker()
		worker.reconnect(worker.work)
	}
	operator := c.newQueueWorker()
	operator.reconnect(operator.operate)
}

// workerConn is one connection of a worker.
type workerConn struct {
	*client
	*appConn
	*queueWorker
	who     schema.Actor
	sources []dispatch.Source
	// lasting means that the connection has one holder, and names no epochs, as a member of a share group does.
	lasting bool
	pending []dispatch.Change // go with the next receive
}

func (k *queueWorker) open(sources []dispatch.Source) *workerConn {
	root, _ := k.w.model.metadata.View().User(galgo.NumericID(metadata.RootUser))
	k.holder++
	return &workerConn{client: k.client, appConn: k.dial(), queueWorker: k, who: root.Actor(), sources: sources}
}

// work runs one connection. Some end in the middle of a request.
func (k *queueWorker) work() {
	sources := sourcesIn(k.node.engine.View())
	if len(sources) == 0 {
		return
	}
	if one := pick(k.rng, sources...).Queue; oneIn(k.rng, 2) {
		sources = slices.DeleteFunc(sources, func(s dispatch.Source) bool { return s.Queue != one })
	}
	c := k.open(sources)
	defer c.hangUp()
	defer c.tasks.AfterFunc(duration(between(k.rng, millisecond, 3*second)), c.cancel).Stop()
	c.lasting = oneIn(k.rng, 3)
	for left := 1 + k.rng.IntN(12); left > 0 && c.pause(); left-- {
		c.serve(pick(k.rng, c.process, c.process, c.process, c.process, c.useOldReceipt))
	}
	if service, holder := k.node.broker.Dispatch(), k.holder; c.lasting {
		delay := between(k.rng, 1, disconnectDelayMax)
		k.w.queues.lastDisconnect = max(k.w.queues.lastDisconnect, k.w.now+delay*k.node.slow)
		k.node.after(delay, func() { // The node notices late that the connection has ended.
			for _, source := range sources {
				service.Post(source, queue.Step{Action: queue.Disconnect, Holder: holder})
			}
		})
	}
}

func (c *workerConn) caller() dispatch.Caller { return c.conn.Dispatch(c.ctx, c.who) }

func (c *workerConn) sleep(µs int64) { clock.Sleep(c.ctx, c.tasks, duration(µs)) }

// process receives messages, and treats them in one of the ways that workers have.
func (c *workerConn) process() bool {
	if !c.lasting {
		c.holder++
	}
	r, ok := c.receive(dispatch.Request{
		Max: pick[uint32](c.rng, 1, 3, 10, 100), Bytes: pick(c.rng, 300, 1<<20, 1<<20),
		Lease: pick[time.Duration](c.rng, 0, 30, 100, 300, 2000) * time.Millisecond,
		Until: pick(c.rng, time.Time{}, c.tasks.Now().Add(duration(between(c.rng, 1, 400*millisecond)))),
	})
	if !ok || oneIn(c.rng, 8) {
		return true
	}
	if r.lease < second && oneIn(c.rng, 4) {
		c.sleep(pick(c.rng, r.lease/2, r.lease-between(c.rng, 0, 8*millisecond), 2*r.lease))
		c.apply(c.acknowledge(r, always(queue.Renew)))
	}
	if change := c.acknowledge(r, c.drawVerdicts(r)); oneIn(c.rng, 2) {
		c.pending = append(c.pending, change)
	} else {
		c.apply(change)
	}
	return true
}

// verdicts returns what a worker does with each offset.
type verdicts func(offset uint64) queue.Action

func always(action queue.Action) verdicts { return func(uint64) queue.Action { return action } }

func (c *workerConn) drawVerdicts(r receipt) verdicts {
	failure := pick(c.rng, queue.Release, queue.Release, queue.Delay, queue.Reject)
	switch kind := c.rng.IntN(5); {
	case kind == 0:
		return always(failure)
	case kind > 1 && c.w.plan.work.queues.bytes > 0:
		failure = queue.Reject
	case kind > 1:
		return always(queue.Accept)
	}
	c.w.cover.QueueFragmented += int(min(queue.Count(r.runs)/32, 1))
	return func(offset uint64) queue.Action { return [...]queue.Action{queue.Accept, failure}[offset%2] }
}

// useOldReceipt acknowledges again or late. Like a protocol, it finds the queue and the partition by their names.
func (c *workerConn) useOldReceipt() bool {
	if len(c.receipts) == 0 {
		return true
	}
	r := pick(c.rng, c.receipts[len(c.receipts)-1], pick(c.rng, c.receipts...))
	for _, s := range sourcesIn(c.conn.View()) {
		if s.Queue.Name == r.Queue.Name && s.Queue.Topic == r.Queue.Topic && s.Partition.ID == r.Partition.ID {
			r.Source = s
		}
	}
	c.apply(c.acknowledge(r, always(pick(c.rng, queue.Accept, queue.Accept, queue.Release, queue.Reject, queue.Renew))))
	return true
}

// receive reports whether it has got messages.
func (c *workerConn) receive(request dispatch.Request) (r receipt, ok bool) {
	check, askedAt := c.w.queues, c.w.now
	request.Sources, request.Holder, request.Changes, c.pending = c.sources, c.holder, c.pending, nil
	grant, code := c.caller().Receive(request)
	for i := range request.Changes {
		check.told(&request.Changes[i])
	}
	if grant == nil {
		if code != galgo.CodeOK && !code.Retriable() && code != galgo.CodeCannotReadMessage {
			check.fail("Q1", "a receive at %v fails with %v", c.node, code)
		}
		return r, false
	}
	take := check.granted(grant)
	if take == nil {
		return r, false
	}
	if !c.w.loadEnded && oneIn(c.rng, 16) { // The protocol waits for memory.
		c.sleep(between(c.rng, 1, 200*millisecond))
	}
	own, _ := c.node.status(take.sent.g.id)
	code = grant.Read(request.Bytes, dispatch.EachMessage(grant.Runs, func(m galgo.Message, _ *queue.Run) { check.delivered(take, &m, askedAt) }))
	c.w.logf("holder %d at %v reads %v of group %d: %v", c.holder, c.node, take.seen, grant.Partition.Group, code)
	if queue.Count(grant.Runs) != uint64(len(take.seen)) {
		check.fail("Q2", "holder %d has read %v, but is told that it has %v", c.holder, take.seen, grant.Runs)
	}
	if code == galgo.CodeOK && len(take.seen) == 0 && own.Readable && own.CommitMin >= take.op {
		take.foundNothing()
	}
	r = receipt{grant.Source, grant.Holder, grant.Epoch, grant.Runs, micros(grant.Lease)}
	if c.lasting {
		r.epoch = 0
	}
	c.receipts = append(c.receipts, r)
	return r, len(r.runs) > 0
}

func (c *workerConn) acknowledge(r receipt, verdict verdicts) dispatch.Change {
	var steps []queue.Step
	ms := uint64(c.rng.IntN(500))
	for _, run := range r.runs {
		for offset := run.From; offset < run.To; offset++ {
			if n := len(steps); n > 0 && steps[n-1].To == offset && steps[n-1].Action == verdict(offset) {
				steps[n-1].To++
			} else {
				steps = append(steps, queue.Step{Action: verdict(offset), Holder: r.holder, Epoch: r.epoch, From: offset, To: offset + 1, Time: ms})
			}
		}
	}
	return c.change(r.Source, steps...)
}

// change gives each step a reason by which the checks know it. Long ones fill a queue whose memory is limited.
func (c *workerConn) change(source dispatch.Source, steps ...queue.Step) dispatch.Change {
	for i := range steps {
		c.steps++
		s := &steps[i]
		if s.Reason = fmt.Sprintf("#%d.%d", c.index, c.steps); s.Action == queue.Reject && c.w.plan.work.queues.bytes > 0 {
			s.Reason += strings.Repeat(" ", queue.ReasonMax-len(s.Reason))
		}
	}
	return dispatch.Change{Source: source, Steps: steps}
}

func isOfClient(s *queue.Step) bool { return strings.HasPrefix(s.Reason, "#") }

func (c *workerConn) apply(changes ...dispatch.Change) {
	c.caller().Apply(changes)
	for i := range changes {
		c.w.queues.told(&changes[i])
	}
}
