package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// historyConsumer is the consumer of pollHistory.
const historyConsumer = 1001

// coldReads adds to pollCheck what concerns the store.
type coldReads struct {
	w   *world
	rng *rand.Rand

	unreadable bool         // A cache has had a reason to take an upload for missing or corrupt.
	polling    *historyPoll // nil between requests
}

// historyPoll is one request of pollHistory. A read may outlast its request, so it notes itself in the one that began it.
type historyPoll struct {
	replicaInProcess
	lastRead *pollCheck
}

// foundUnreadable checks that an outage does not look like a loss. A second loss of the mount can hide an object from both reads.
func (c *coldReads) foundUnreadable(n *node, u partition.Upload, err error) {
	w := c.w
	c.unreadable = true
	if _, missing := w.tier.uploads.read(u); missing == nil && !w.backups.store.spoilsReads && w.cover.StoresEmpty < 2 {
		w.fail("cold", "%v reports an intact upload as lost: %v", n, err)
	}
}

// loadedBlocks reads from a cache without making it load or reserve anything.
type loadedBlocks struct{ partition.ColdSource }

func (c loadedBlocks) Block(q partition.ColdQuery) (partition.ColdBlock, error) {
	q.Optional = true
	return c.ColdSource.Block(q)
}

func (loadedBlocks) Advance(partition.ColdBlock, uint64, []partition.ColdSegment) {}

// lacksCold reports whether the store explains the error of a read.
func (q *pollCheck) lacksCold(err error) bool {
	w := q.n.w
	if q.pending = nil; w.tier == nil {
		return false
	}
	if used := q.n.tier.cache.Stats().Bytes; used > w.tier.cacheBytes+2*int64(w.tier.uploads.largest) { // A large batch or map is held alone.
		w.fail("cold", "the cache of %v holds %d bytes of %d", q.n, used, w.tier.cacheBytes)
	}
	switch {
	case err == nil:
		if q.waited {
			w.cover.TierPolls++
		}
		return false
	case errors.As(err, &q.pending):
	case w.tier.reads.unreadable && strings.Contains(err.Error(), "its upload in the object store cannot be read"):
		q.pending = new(partition.Pending)
	default:
		return false
	}
	if q.waited = true; q.pending.Cause != nil {
		w.cover.TierPollsDelayed++
	}
	g, first := w.model.group(q.group), q.first()
	isAhead := func(s *uploadedSegment) bool { return s.Generation == g.generationAt(q.op) && s.last >= first }
	if q.strategy.Kind == galgo.PollFromOffset && w.model.exists(g.id) && !slices.ContainsFunc(g.uploads, isAhead) {
		w.fail("cold", "a poll of group %d at %v waits for the store, which has nothing from offset %d on", g.id, q.n, first)
	}
	return true
}

// readPatiently is read for a plan that nobody else uses. It waits for the store, for a number of tries.
func (q *pollCheck) readPatiently(tries int) {
	if q.read(); q.pending == nil || q.remote || tries == 0 || q.n.process != q.process {
		return
	}
	again := func() { q.readPatiently(tries - 1) }
	if q.pending.Watch == nil {
		q.n.after(100*millisecond, again)
	} else {
		q.pending.Watch(func() { q.n.w.after(millisecond, again) })
	}
}

// pollHistory polls an old offset or time through a broker. checkedBackend compares each plan with the model, and this
// checks that the broker turns no wait for the store into an end or a skip.
func (c *coldReads) pollHistory(p *metadata.Partition) {
	w, n, g := c.w, pick(c.rng, c.w.nodes...), c.w.model.group(vsr.GroupID(p.Group))
	sends, _ := g.at(g.head())
	if n.engine == nil || len(sends) == 0 || len(g.uploads) == 0 || c.polling != nil && c.polling.n.process == c.polling.process {
		return
	}
	from, root := pick(c.rng, sends...), w.clientSet.clients[0]
	poll := groups.Poll{Count: 1 + c.rng.Uint32N(50), Strategy: pick(c.rng, galgo.FromOffset(from.base), galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: from.time})}
	poll.Consumer, poll.Stream, poll.Topic, poll.Partition = member{group: &metadata.ConsumerGroup{Stream: p.Stream, Topic: p.Topic}, partition: p}.names()
	poll.Consumer = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(historyConsumer)}
	request := &historyPoll{replicaInProcess: replicaInProcess{n, n.process}}
	c.polling = request
	n.tasks.Go(func() {
		conn := n.broker.NewRequestConn(broker.TransportTCP, "")
		conn.Begin()
		messages, code := conn.Consumer().Poll(context.Background(), groups.Caller{Actor: root.actor, Login: root, Client: root.id}, &poll)
		if q := request.lastRead; code == galgo.CodeOK && q != nil && !n.faulted && !n.tap.dead && c.isCurrent(q) {
			w.cover.TierHistoryPolls++
			if want := q.offsets(); len(want) > 0 && (messages == nil || messages.Count == 0 || messages.First != want[0]) {
				w.fail("cold", "a poll of group %d through the broker of %v succeeds without offset %d", q.group, n, want[0])
			}
		}
		if messages != nil {
			messages.Release()
		}
		conn.Done()
		conn.Fetcher().DropReadAhead()
		c.polling = nil
	})
}

// isCurrent reports whether no message of a poll has been purged or deleted since its plan.
func (c *coldReads) isCurrent(q *pollCheck) bool {
	g := c.w.model.group(q.group)
	p, exists := c.w.tier.view().PartitionOf(uint64(g.id))
	return exists && p.PurgeGeneration == g.generationAt(q.op) && g.afterRemains(g.head()) <= q.first()
}

// crowdReads checks that many readers of random offsets all get their messages through one small cache.
func (c *coldReads) crowdReads(g *groupModel) {
	w, readers := c.w, 12
	if w.seed%50 == 0 {
		w.cover.TierThousandsRead++
		readers = 1000
	}
	n, crowd := pick(c.rng, w.membersOf(g.id)...), make([]*pollCheck, readers)
	for i := range crowd {
		crowd[i] = &pollCheck{plan: new(partition.Plan), n: n, process: n.process, group: g.id, count: 5, resumeAt: c.rng.Uint64N(g.next + 1)}
		crowd[i].planNow()
	}
	for _, q := range crowd {
		if w.failure == nil {
			q.readPatiently(100)
		}
	}
	served := func() bool {
		return !slices.ContainsFunc(crowd, func(q *pollCheck) bool { return q.pending != nil && !q.remote })
	}
	if !w.runUntil(convergeTimeout, served) {
		w.fail("cold", "some of %d readers at %v never get their messages", readers, n)
	}
}
