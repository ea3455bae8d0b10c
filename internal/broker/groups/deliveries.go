package groups

import (
	"sync"

	"galgo"
)

// deliveries tracks which partitions are busy: their owner has a poll in flight, or has received
// messages that it has not committed.
//
// It covers the members that are connected to this node, and is kept only in memory. After a
// restart the same messages may be delivered again, which consumers must expect at any time.
type deliveries struct {
	mu   sync.Mutex
	open map[uint64]map[uint32]*delivery // by partition, then group
	// joining holds the groups for which a join is being decided.
	joining map[ID]*joining
}

// delivery is what a member has received from a partition.
type delivery struct {
	client                  galgo.ClientID
	polls                   int // in flight
	served                  uint64
	committed               uint64
	anyServed, anyCommitted bool
}

// idle reports whether no poll is in flight and every delivered message is committed.
func (d *delivery) idle() bool {
	return d.polls == 0 && (!d.anyServed || d.anyCommitted && d.committed >= d.served)
}

type joining struct {
	joins        int      // being decided
	waitingPolls []func() // run when the joins are decided
	laterJoins   []func() // run after the waiting polls
}

func newDeliveries() *deliveries {
	return &deliveries{open: map[uint64]map[uint32]*delivery{}, joining: map[ID]*joining{}}
}

// begin records the start of a poll, which end completes. If a join must be decided first, begin
// returns nil and calls retry afterwards.
func (d *deliveries) begin(g ID, k partitionKey, client galgo.ClientID, retry func()) *delivery {
	d.mu.Lock()
	defer d.mu.Unlock()
	if j := d.joining[g]; j != nil {
		j.waitingPolls = append(j.waitingPolls, retry)
		return nil
	}
	e := d.at(k)
	if e == nil || e.client != client {
		e = &delivery{client: client}
		d.put(k, e)
	}
	e.polls++
	return e
}

func (d *deliveries) at(k partitionKey) *delivery { return d.open[k.partition][k.group] }

func (d *deliveries) put(k partitionKey, e *delivery) {
	groups := d.open[k.partition]
	if groups == nil {
		groups = map[uint32]*delivery{}
		d.open[k.partition] = groups
	}
	groups[k.group] = e
}

func (d *deliveries) drop(k partitionKey) {
	groups := d.open[k.partition]
	delete(groups, k.group)
	if len(groups) == 0 {
		delete(d.open, k.partition)
	}
}

// end completes a poll; last is the offset of its last message if it has delivered any. If the
// partition has moved to another member since, that member's entry is not touched.
func (d *deliveries) end(k partitionKey, e *delivery, last uint64, delivered bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e.polls--
	if delivered {
		e.served, e.anyServed = max(e.served, last), true
	}
	d.forgetIdle(k, e)
}

// commit records a stored offset.
func (d *deliveries) commit(k partitionKey, offset uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if e := d.at(k); e != nil {
		e.committed, e.anyCommitted = offset, true
		d.forgetIdle(k, e)
	}
}

func (d *deliveries) forgetIdle(k partitionKey, e *delivery) {
	if d.at(k) == e && e.idle() {
		d.drop(k)
	}
}

func (d *deliveries) busy(k partitionKey, client galgo.ClientID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := d.at(k)
	return e != nil && e.client == client
}

func (d *deliveries) forget(partition uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.open, partition)
}

func (d *deliveries) forgetGroup(k partitionKey) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.drop(k)
}

// hold makes the polls of a group wait until release. If polls are waiting already, it returns
// false and calls again once they have started, so that a series of joins cannot starve them.
func (d *deliveries) hold(g ID, again func()) (release func(), ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	j := d.joining[g]
	if j == nil {
		j = new(joining)
		d.joining[g] = j
	}
	if len(j.waitingPolls) > 0 {
		j.laterJoins = append(j.laterJoins, again)
		return nil, false
	}
	j.joins++
	return func() { d.release(g, j) }, true
}

func (d *deliveries) release(g ID, j *joining) {
	d.mu.Lock()
	j.joins--
	decided := j.joins == 0
	if decided {
		delete(d.joining, g)
	}
	d.mu.Unlock()
	if !decided {
		return
	}
	for _, retry := range j.waitingPolls {
		retry()
	}
	for _, again := range j.laterJoins {
		again()
	}
}
