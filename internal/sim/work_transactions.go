package sim

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/transactions"
	"galgo/internal/metadata"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
)

// partTransactions is the random stream of the plan for transactions. The streams above it belong to their producers.
const partTransactions part = 1 << 52

// transactionPlan adds transactional producers to a run.
type transactionPlan struct {
	producers int // 0: the run has no transactions
	ids       int // Producers that share an id fence each other.
	timeout   time.Duration
	ranges    partition.RangeLimits
}

func (p *plan) drawTransactions(o Options) {
	if !p.features[featureTransactions] {
		return
	}
	rng := stream(o.Seed, partTransactions)
	t := transactionPlan{producers: 1 + rng.IntN(4), timeout: pick(rng, 300*time.Millisecond, 2*time.Second, 10*time.Second)}
	if t.ids = pick(rng, t.producers, t.producers, max(t.producers-1, 1)); p.work.compaction.keys > 0 {
		t.ranges = partition.RangeLimits{Transaction: 3, Partition: 24, Shard: 48, Aborted: 4, Few: 4}
	}
	p.work.transactions = t
	if !oneIn(rng, 4) {
		p.favorTransactions()
		p.steps = cmp.Or(o.Steps, 2*p.steps)
	}
}

// favorTransactions leaves more of the run's steps to transactions, each of which takes a dozen requests in a row.
func (p *plan) favorTransactions() {
	w := &p.work
	p.clients, w.apps, w.window = 2, min(w.apps, 1), 1
	w.timeout, p.every = min(w.timeout, second), max(p.every, 300*millisecond)
	for _, rare := range []work{workRemove, workShrink, workPurge} {
		w.weights[rare] = min(w.weights[rare], 1)
	}
	w.weights[workCreate] *= 2
}

// transactor is a program with a transactional id. Like Kafka's clients it retries every request until it has a definite
// response, and takes a new epoch after a failed send. Half of its transactions add 1 to an offset that all programs share.
type transactor struct {
	*client
	name     string
	raises   bool // It speaks version 2 of the protocol.
	instance *instance
	next     map[uint64]int32 // sequence numbers by partition; never iterated
}

// instance is the life of a producer from an init that names no earlier one.
type instance struct {
	name     string
	producer txn.Producer
	since    int64 // when that init was acknowledged
}

// sentTransaction is a transaction as its program means it.
type sentTransaction struct {
	instance *instance
	producer txn.Producer
	begun    uint64 // known once something of it is stored
	commits  bool   // The program has asked for a commit.
	aborted  bool   // The program was told that it is aborted.
	acked    []*sendRecord
}

func (c *clientSet) beginTransactors() {
	p := &c.w.plan.work.transactions
	for i := range p.producers {
		cl := &client{w: c.w, clientSet: c, index: 100 + i, rng: stream(c.w.seed, partTransactions+1+part(i)), node: c.w.nodes[i%len(c.w.nodes)]}
		t := &transactor{client: cl, name: fmt.Sprint("id-", i%p.ids), raises: oneIn(cl.rng, 2)}
		c.transactors = append(c.transactors, cl)
		t.begun()
		t.later()
	}
}

func (t *transactor) later() { t.w.after(between(t.rng, 1, t.w.plan.work.think/2), t.turn) }

func (t *transactor) turn() {
	view := t.w.model.metadata.View()
	root, bootstrapped := view.User(galgo.NumericID(metadata.RootUser))
	switch {
	case t.w.loadEnded:
		t.done()
	case !bootstrapped || !t.mayAct() || view.ClusterID() == (metadata.ClusterID{}):
		t.later()
	case t.instance == nil || oneIn(t.rng, 50):
		t.actor = root.Actor()
		t.init(txn.NoProducer)
	default:
		t.transact()
	}
}

// call repeats a request at any node until its result is definite. When the load ends the program is gone, whatever it has left open.
func call[R any](t *transactor, what string, serve func(context.Context, *broker.Conn, transactions.Call) (R, transactions.Refusal), then func(R, transactions.Refusal)) {
	type response struct {
		result  R
		refusal transactions.Refusal
	}
	request(t.client, what, func(ctx context.Context, conn *broker.Conn) response {
		result, refusal := serve(ctx, conn, broker.Transaction(ctx, conn, &broker.Session{Actor: t.actor}, t.name))
		if refusal == transactions.Unauthorized && !conn.View().Bootstrapped() { // The program has its user from the model, and could not have logged in yet.
			refusal = transactions.Unavailable
		}
		return response{result, refusal}
	}, func(r response, f attemptResult) {
		t.w.logf("%v: %s of %q at n%d: %+v, refusal %d, outcome %d", t, what, t.name, t.node.id, r.result, r.refusal, f)
		switch {
		case t.w.loadEnded:
			t.done()
		case f != responded, r.refusal == transactions.Unavailable, r.refusal == transactions.Busy, r.refusal == transactions.Reconnect:
			t.move()
			t.w.after(t.backoff(), func() { call(t, what, serve, then) })
		case r.refusal != 0 && r.refusal != transactions.Fenced:
			t.w.fail("transactions", "%v of %q is refused, although the producer keeps the rules: %v", what, t.name, r.refusal)
		default:
			then(r.result, r.refusal)
		}
	})
}

func (t *transactor) init(resumed txn.Producer) {
	began := t.w.now
	call(t, "init", func(_ context.Context, _ *broker.Conn, c transactions.Call) (txn.Producer, transactions.Refusal) {
		return c.Init(resumed, t.w.plan.work.transactions.timeout)
	}, func(p txn.Producer, refusal transactions.Refusal) {
		switch {
		case refusal != 0:
			t.instance = nil
		case resumed == txn.NoProducer:
			t.instance = &instance{t.name, p, t.w.now}
			t.w.model.transactions.fence(t.name, began)
		default:
			t.instance.producer = p
		}
		t.next = map[uint64]int32{}
		t.later()
	})
}

// fenced goes on as a client does that cannot tell a timeout from another instance.
func (t *transactor) fenced() {
	t.w.cover.ProducersFenced++
	t.w.after(t.backoff(), func() { t.init(t.instance.producer) })
}

func (t *transactor) transact() {
	x := &sentTransaction{instance: t.instance, producer: t.instance.producer}
	var to []*metadata.Partition
	var partitions []uint64
	for range pick(t.rng, 1, 1, 2, 2, 3, 6) {
		if p := t.anyGroup(); p != nil {
			to, partitions = append(to, p), append(partitions, p.Group)
		}
	}
	if len(to) == 0 {
		t.move()
		t.later()
		return
	}
	if t.raises {
		t.sendAll(x, to)
		return
	}
	call(t, "add", func(_ context.Context, _ *broker.Conn, c transactions.Call) (partition.TransactionProof, transactions.Refusal) {
		return c.Add(x.producer, partitions)
	}, func(_ partition.TransactionProof, refusal transactions.Refusal) {
		if refusal != 0 {
			t.fenced()
		} else {
			t.sendAll(x, to)
		}
	})
}

func (t *transactor) sendAll(x *sentTransaction, to []*metadata.Partition) {
	switch {
	case len(to) > 0:
		s := t.newSend(vsr.GroupID(to[0].Group))
		s.number, s.routed, s.transaction = uint64(partition.NewSequence(x.producer.Epoch, t.next[to[0].Group], int32(s.count))), true, x
		t.record(s)
		t.send(x, s, to)
	case oneIn(t.rng, 40): // The program dies, and leaves the transaction to its timeout or to its next instance.
		t.instance = nil
		t.w.after(between(t.rng, 1, 2*second), t.turn)
	case oneIn(t.rng, 2) && t.w.plan.work.rebalances.groups == 0: // It needs singleMember.
		t.count(x)
	default:
		t.end(x, !oneIn(t.rng, 3), false)
	}
}

// sendAttemptsMax is how often a batch of a transaction is sent before the program aborts.
const sendAttemptsMax = 6

func (t *transactor) send(x *sentTransaction, s *sendRecord, to []*metadata.Partition) {
	if oneIn(t.rng, 3) {
		t.move()
	}
	call(t, "send in transaction", func(ctx context.Context, conn *broker.Conn, c transactions.Call) (partition.SendReply, transactions.Refusal) {
		proof, refusal := c.Join(x.producer, []uint64{to[0].Group}, t.raises)
		if refusal != 0 {
			return partition.SendReply{}, refusal
		}
		s.attempts++
		as := &broker.Session{Client: partition.NewTransactionalProducer(x.producer.ID).ID, Actor: t.actor}
		return conn.Produce(ctx, as, new(int64), broker.Batch{To: broker.RefOf(to[0]), Records: s.batch(), Keys: broker.KeysUnchecked, Number: s.number, Idempotent: true, Transaction: proof})[0], 0
	}, func(r partition.SendReply, refusal transactions.Refusal) {
		switch {
		case refusal != 0:
			t.fenced()
		case r.Code == galgo.CodeOK:
			x.acked = append(x.acked, s)
			t.next[to[0].Group] += int32(s.count)
			t.sendAll(x, to[1:])
		case (r.Code.Retriable() || r.Code == partition.CodeStaleProof) && s.attempts < sendAttemptsMax:
			t.send(x, s, to)
		default:
			t.end(x, false, true)
		}
	})
}

// countingGroup is the coordinated group whose offset the transactions count up.
const countingGroup = "x0"

// count takes over a group from the other programs, reads its offset, and commits the next one in the transaction.
func (t *transactor) count(x *sentTransaction) {
	member := fmt.Sprintf("%v at %d", t, t.w.now)
	if leader, known := t.leader(); known {
		t.moveTo(leader)
	}
	n := t.node
	request(t.client, "count", func(ctx context.Context, conn *broker.Conn) (counted bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer n.tasks.AfterFunc(duration(t.w.plan.work.timeout), cancel).Stop()
		onHost := func(run func(*groups.Host[*singleMember])) bool {
			_, refusal, _ := groups.Do(ctx, n.coordinator, countingGroup, func(h *groups.Host[*singleMember], respond func(struct{})) {
				run(h)
				respond(struct{}{})
			})
			return refusal == 0
		}
		if !onHost(func(h *groups.Host[*singleMember]) { h.Group().user = t.actor; h.Group().set(member) }) || !broker.AwaitTransactions(ctx, conn) {
			return false
		}
		commit, topic := nextCount(conn.View())
		proof, refusal := broker.Transaction(ctx, conn, &broker.Session{Actor: t.actor}, t.name).Join(x.producer, nil, t.raises)
		if commit.Transaction = proof.Begun; topic == nil || refusal != 0 {
			return false
		}
		return onHost(func(h *groups.Host[*singleMember]) {
			if h.Group().member == member {
				h.BeginCommits(t.actor, "")
				h.Commit(topic, commit, groups.ReportFunc(func(result metadata.CommitResult) { counted = result == metadata.CommitDone }))
			}
		}) && counted
	}, func(counted bool, f attemptResult) { t.end(x, counted && f == responded, f != responded || !counted) })
}

// nextCount returns the commit that adds 1 to the offset in the first partition. Its topic is nil if the offset is not stable.
func nextCount(view *metadata.View) (metadata.Commit, *metadata.Topic) {
	for p := range view.AllPartitions() {
		topic, _ := view.TopicOf(p)
		if view.HasPendingOffset(p.Group, countingGroup) {
			break
		}
		return metadata.CommitIn(p, max(commitsIn(view)[commitKeyIn(countingGroup, p)].Next, 0)+1, metadata.NoEpoch, ""), topic
	}
	return metadata.Commit{}, nil
}

// connection returns what a node knows of a connection that it has just responded on, or nil if the end raises the epoch.
func (t *transactor) connection(op uint64) *transactions.Connection {
	if t.raises {
		return nil
	}
	c := new(transactions.Connection)
	c.Responds(func() uint64 { return op })
	return c
}

// end ends a transaction. failed says that a request of it may still be on its way.
func (t *transactor) end(x *sentTransaction, commit, failed bool) {
	x.commits = commit
	if oneIn(t.rng, 3) {
		t.sendLateEnd(x, commit)
	}
	answered := uint64(0) // the last op at which the program was still waiting for this end
	call(t, "end", func(_ context.Context, _ *broker.Conn, c transactions.Call) (txn.Producer, transactions.Refusal) {
		return c.End(x.producer, commit, t.connection(cmp.Or(answered, t.w.model.metadata.View().Op())))
	}, func(p txn.Producer, refusal transactions.Refusal) {
		if answered = t.w.model.metadata.View().Op(); refusal != 0 {
			t.fenced()
			return
		}
		t.w.model.transactions.told(t.w, x, commit)
		if t.raises {
			t.instance.producer, t.next = p, map[uint64]int32{}
		}
		if failed && !t.raises {
			t.init(x.producer)
		} else {
			t.later()
		}
	})
}

// sendLateEnd sends a copy of an end that is delayed on a connection which the program has given up.
func (t *transactor) sendLateEnd(x *sentTransaction, commit bool) {
	n, on, delay := t.node, t.connection(t.w.model.metadata.View().Op()), duration(between(t.rng, 1, 20*t.w.plan.work.think))
	if !n.open {
		return
	}
	n.tasks.Go(func() {
		ctx := context.Background()
		clock.Sleep(ctx, n.tasks, delay)
		conn := n.broker.NewRequestConn(broker.TransportTCP, "")
		conn.Begin()
		if _, refusal := broker.Transaction(ctx, conn, &broker.Session{Actor: t.actor}, t.name).End(x.producer, commit, on); refusal == transactions.Reconnect {
			t.w.cover.LateEndsRefused++
		}
	})
}
