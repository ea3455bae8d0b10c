package sim

import (
	"cmp"
	"maps"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// The model of order by key has no index: it searches all messages each time. The replica chooses how far a take goes through the
// backlog, and the model checks that it has set aside only messages of busy keys.

func (m *queuedMessage) isDead() bool { return m.state == queue.Dead || m.state == queue.Exported }

func (m *queuedMessage) isInProgress() bool {
	return m.state == queue.Ready || m.state == queue.Leased || m.state == queue.Retrying
}

type queueInGroup struct {
	group vsr.GroupID
	queue uint32
}

// hiddenNote says whether the topic of a queue has been seen with schema.TopicConfigs.MayHideKeys, and without.
type hiddenNote struct{ present, absent bool }

// noteHiddenKeys follows each op of the metadata.
func (c *queueCheck) noteHiddenKeys(view *metadata.View) {
	if c == nil || !view.Queues().AnyOrdered() {
		return
	}
	for p := range view.AllPartitions() {
		t, _ := view.TopicOf(p)
		noted := t.Options.Configs.MayHideKeys()
		for q := range view.Queues().OfTopic(p.Stream, p.Topic) {
			at := queueInGroup{vsr.GroupID(p.Group), q.ID}
			c.hiddenNotes[at] = hiddenNote{c.hiddenNotes[at].present || noted, c.hiddenNotes[at].absent || !noted}
		}
	}
}

// keyOf returns the key that a queue must note for a message of a batch. In a topic that may hide keys, that is queue.AnyKey for
// one without a key, unless it is a record of Kafka's. If the queue is older than the note, the scan may be too.
func (c *queueChange) keyOf(at *storedSend, i int, offset uint64) uint64 {
	isMirrored, note := at.send.client == nil, c.hiddenNotes[queueInGroup{c.g.id, c.q.id}]
	key, isRecord := at.send.key(i), isMirrored || at.send.compress && at.send.sequence != nil
	hasNone := func(r queue.Run) bool { return r.From <= offset && offset < r.To && r.Key == 0 }
	switch {
	case c.q.order == queue.Unordered:
		return 0
	case key == nil && c.q.hiddenKeys && !c.op.Rules.HiddenKeys && at.send.delivery(i) != malformedTime:
	case key != nil || isRecord || !note.present:
		return queue.HashKey(key)
	case note.absent && !c.op.Rules.HiddenKeys && slices.ContainsFunc(c.op.Scan.Runs, hasNone):
		return 0
	}
	c.w.cover.QueueHiddenKeys++
	return queue.AnyKey
}

// assumeHiddenKeys gives queue.AnyKey to the messages that were scanned without a key, unless they are dead.
func (q *queueModel) assumeHiddenKeys() {
	q.hiddenKeys, q.rewound = true, maps.Clone(q.rewound)
	for _, m := range q.all() {
		if m.key == 0 && !m.isDead() {
			m.key = queue.AnyKey
		}
	}
	overlap := q.busyKeys()[queue.AnyKey]
	for _, m := range q.all() {
		m.overlaps = overlap && m.isInProgress()
	}
	for offset, m := range q.rewound {
		if m.state == queue.Ready {
			m.state = queue.Waiting
		}
		m.key = cmp.Or(m.key, queue.AnyKey)
		q.rewound[offset] = m
	}
}

// busyKeys returns those of which no further message may start.
func (q *queueModel) busyKeys() map[uint64]bool {
	busy := map[uint64]bool{}
	for _, m := range q.all() {
		if m.key != 0 && (m.isInProgress() || m.state == queue.Dead && q.order == queue.DeadStop) {
			busy[m.key] = true
		}
	}
	return busy
}

// mayBeOneKey reports whether one of two keys is hidden, and the other is not.
func mayBeOneKey(a, b uint64) bool {
	return a != 0 && b != 0 && (a == queue.AnyKey) != (b == queue.AnyKey)
}

func isExcluded(key uint64, busy map[uint64]bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(busy)), func(other uint64) bool { return mayBeOneKey(key, other) })
}

// startable counts the messages of the backlog whose keys are free, up to one that waits because of a hidden key.
func (q *queueModel) startable() (n uint64) {
	busy, ahead := q.busyKeys(), q.busyKeys()
	for _, m := range q.all() {
		if m.state == queue.Waiting && m.key == queue.AnyKey {
			ahead[m.key] = true
		}
	}
	for _, m := range q.all() {
		if m.state == queue.Backlog && isExcluded(m.key, ahead) {
			break
		}
		if m.state == queue.Backlog && !busy[m.key] {
			n++
		}
	}
	return n
}

// join handles a message whose time has come, or that is revived.
func (c *queueChange) join(offset uint64, m *queuedMessage) {
	if m.key == 0 {
		c.makeReady(m)
		return
	}
	c.w.cover.QueueKeyJoined++
	if c.lineUp(offset, m) != queue.Waiting {
		return
	}
	for at, later := range c.q.within(offset, queue.End) {
		if (later.key == m.key || mayBeOneKey(later.key, m.key)) && later.state == queue.Ready && later.attempts == 0 {
			c.lineUp(at, later)
		}
	}
}

// lineUp returns the state in which a message follows the earlier ones of its key.
func (c *queueChange) lineUp(offset uint64, m *queuedMessage) queue.State {
	m.overlaps = false
	if _, lowest := c.q.census(); lowest[queue.Backlog] < offset {
		c.change(m, queue.Backlog, 0)
		c.q.rewound = maps.Clone(c.q.rewound)
		c.q.rewound[offset] = queuedMessage{state: queue.Waiting, key: m.key}
		return queue.Backlog
	}
	c.change(m, queue.Waiting, 0)
	return queue.Waiting
}

// advanceKeys makes each waiting message ready that can share its key with no busy one and no earlier waiting one.
func (a *appliedOp) advanceKeys(q *queueModel) {
	if q.order == queue.Unordered {
		return
	}
	ahead := q.busyKeys() // and those of the earlier messages that wait
	for _, m := range q.all() {
		if m.state != queue.Waiting {
			continue
		}
		if !ahead[m.key] && !isExcluded(m.key, ahead) {
			a.change(m, queue.Ready, q.takes)
			a.w.cover.QueueKeyAdvanced++
		}
		ahead[m.key] = true
	}
}

// checkOrder precedes the lease of a message. Only one that has been taken before may pass an earlier one, which has joined its key since.
func (c *queueChange) checkOrder(offset uint64, m *queuedMessage) {
	if m.key == 0 || m.overlaps {
		return
	}
	isFirstTake := m.state == queue.Backlog || m.take == nil && c.g.imports.ended == 0 // An import forgets the takes.
	for at, other := range c.q.all() {
		stops := other.state == queue.Dead && c.q.order == queue.DeadStop
		isAhead := at < offset && (other.state == queue.Backlog || other.state == queue.Waiting && isFirstTake)
		if at != offset && (other.key == m.key || mayBeOneKey(other.key, m.key)) && (other.isInProgress() || isAhead || stops && m.state == queue.Backlog) {
			c.fail("Q13", "offset %d is taken, although offset %d of its key is %+v", offset, at, *other)
		}
	}
}

// setAside follows the takes of an op.
func (c *queueChange) setAside() {
	if c.q.order == queue.Unordered {
		return
	}
	busy := c.q.busyKeys()
	for offset, m := range c.q.within(0, c.reply.Status.Lowest[queue.Backlog]) {
		if m.state != queue.Backlog {
			continue
		}
		if !busy[m.key] {
			c.fail("Q13", "offset %d is set aside, although its key is free", offset)
		}
		c.change(m, queue.Waiting, 0)
	}
}
