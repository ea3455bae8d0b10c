package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// failoverLoad is a producer for each node and partition. None has a timeout or moves to another node, so a
// request that a node keeps shows as such.
type failoverLoad struct {
	w         *world
	root      schema.Actor
	producers []*pinnedProducer
	waiting   []*pendingRequest // oldest first
	stopped   bool
}

// pinnedProducer sends one batch at a time through the broker of one node.
type pinnedProducer struct {
	*client
	to     *metadata.Partition
	stored int64 // when the last batch that was acknowledged had been sent
}

type pendingRequest struct {
	n     *node
	what  string
	since int64
}

// failoverPartitionsMax limits the partitions that get a load.
const failoverPartitionsMax = 6

func startFailoverLoad(w *world) *failoverLoad {
	root, _ := w.model.metadata.View().User(galgo.NumericID(metadata.RootUser))
	l := &failoverLoad{w: w, root: root.Actor()}
	all := slices.Collect(w.model.metadata.View().AllPartitions())
	for _, n := range w.nodes {
		for _, to := range all[:min(len(all), failoverPartitionsMax)] {
			i := len(l.producers)
			p := &pinnedProducer{client: &client{w: w, clientSet: w.clientSet, index: 1000 + i, node: n, rng: stream(w.seed, partFailover+2+part(i))}, to: to}
			p.id[0], p.id[1] = byte(i+1), 0xF1
			l.producers = append(l.producers, p)
			l.sendLater(p)
		}
	}
	return l
}

func (l *failoverLoad) sendLater(p *pinnedProducer) {
	l.w.after(between(p.rng, 1, l.w.plan.electionTimeout()/2), func() {
		switch {
		case l.stopped:
		case p.node.engine == nil:
			l.sendLater(p)
		default:
			l.send(p)
		}
	})
}

func (l *failoverLoad) send(p *pinnedProducer) {
	s, n, sent := p.newSend(vsr.GroupID(p.to.Group)), p.node, l.w.now
	if l.w.plan.work.producers == 0 && oneIn(p.rng, 2) {
		s.number = s.serial
	}
	p.record(s)
	s.attempts, s.routed = 1, true
	responded := l.begin(n, fmt.Sprintf("a send to group %d", s.group))
	at := &attempt{}
	at.lost = func() {
		if !at.over {
			at.over = true
			responded()
			l.sendLater(p)
		}
	}
	n.attempts.add(at)
	conn, session := n.broker.NewRequestConn(broker.TransportTCP, ""), &broker.Session{Client: p.id, Actor: l.root}
	if conn.Recheck(session, broker.RefOf(p.to)) != galgo.CodeOK {
		s.refuse()
		at.lost()
		return
	}
	conn.Send(session, broker.Batch{To: broker.RefOf(p.to), Records: s.batch(), Keys: broker.KeysUnchecked, Number: s.number, Idempotent: s.number > 0}, func(r partition.SendReply) {
		if _, ok := (&appConn{client: p.client}).checkPipeline([]*sendRecord{s}, []partition.SendReply{r}); ok {
			p.stored = sent
		}
		at.lost()
	})
}

// longPoll waits at a node for more bytes than a partition will ever get.
func (l *failoverLoad) longPoll(n *node) {
	l.serve(n, "a long poll", func(conn *broker.Conn) {
		to := l.producers[0].to
		topic, _ := conn.View().TopicOf(to)
		if log, code := conn.Fetcher().OpenLog(l.root, topic, to.ID, metadata.RulePoll); code == galgo.CodeOK {
			conn.Fetcher().AwaitLogs(context.Background(), []fetch.Log{log}, 1<<60, n.tasks.Now().Add(time.Minute))
		}
	})
}

// retry runs a request that a node retries for its client, and that never succeeds.
func (l *failoverLoad) retry(n *node) {
	l.serve(n, "a request that it retries", func(conn *broker.Conn) {
		conn.Retry(context.Background(), func() galgo.Code { return galgo.CodeTransientNotAccepted })
	})
}

func (l *failoverLoad) serve(n *node, what string, request func(*broker.Conn)) {
	responded := l.begin(n, what)
	n.tasks.Go(func() {
		request(n.broker.NewRequestConn(broker.TransportTCP, ""))
		responded()
	})
}

// begin records that a request waits at a node, until the returned function is called.
func (l *failoverLoad) begin(n *node, what string) (responded func()) {
	r := &pendingRequest{n, what, l.w.now}
	l.waiting = append(l.waiting, r)
	return func() {
		l.waiting = slices.DeleteFunc(l.waiting, func(other *pendingRequest) bool { return other == r })
	}
}

// oldest returns the request that has waited longest at a node, or "".
func (l *failoverLoad) oldest(n *node) (what string, since int64) {
	if i := slices.IndexFunc(l.waiting, func(r *pendingRequest) bool { return r.n == n }); i >= 0 {
		return l.waiting[i].what, l.waiting[i].since
	}
	return "", 0
}

// stalled describes a producer at one of the nodes that has stored nothing that it sent after a time, or returns "".
func (l *failoverLoad) stalled(nodes []*node, after int64) string {
	for _, p := range l.producers {
		if p.stored <= after && slices.Contains(nodes, p.node) {
			return fmt.Sprintf("the producer at %v has stored nothing in group %d since %s", p.node, p.to.Group, seconds(p.stored))
		}
	}
	return ""
}
