package sim

import (
	"galgo"
	"galgo/internal/engine"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// copierConsumer is the consumer of the copier. No other client stores its offset.
var copierConsumer = consumerKey{galgo.ConsumerSingle, 1000}

// copier is a program that reads from one partition, writes to another, and then commits its offset in the first. A
// backup that has the commit without the write has lost work.
type copier struct {
	*client
	// written has, for each offset that it may have committed, the batch that was acknowledged before the first commit.
	written map[copiedMessage]storedSend
}

type copiedMessage struct {
	group vsr.GroupID
	messageID
}

func (c *clientSet) beginCopier() {
	cl := &client{w: c.w, clientSet: c, index: len(c.clients) + len(c.producers) + len(c.apps), rng: stream(c.w.seed, partBackups+2), node: c.w.nodes[0]}
	cl.id[0], cl.id[1] = 1, 0xB1
	c.apps, c.copier = append(c.apps, cl), &copier{cl, map[copiedMessage]storedSend{}}
	c.copier.next()
}

func (c *copier) next() {
	c.w.after(between(c.rng, 1, c.w.plan.work.think), func() {
		if c.w.loadEnded {
			return
		}
		if from, to := c.anyGroup(), c.anyGroup(); from != nil && to != nil && c.mayAct() {
			c.read(vsr.GroupID(from.Group), vsr.GroupID(to.Group))
		} else {
			c.next()
		}
	})
}

// copyStep sends a request to the primary of a group. The copier starts again unless then goes on with the response.
func copyStep[R any](c *copier, group vsr.GroupID, call func(*engine.Engine, func(R)), then func(R) (goesOn bool)) {
	if n := c.w.primaryOf(group); n != nil {
		c.moveTo(n)
	}
	c.begun()
	try(c.client, "copy", call, func(r R, f attemptResult) {
		if c.done(); f != responded || !then(r) {
			c.next()
		}
	})
}

func (c *copier) read(from, to vsr.GroupID) {
	generation := c.w.model.group(from).generation()
	copyStep(c, from, func(e *engine.Engine, done func(partition.OffsetReply)) {
		e.Offset(uint64(from), copierConsumer.kind, copierConsumer.key, done)
	}, func(r partition.OffsetReply) bool {
		if r.Code != galgo.CodeOK || r.Current <= r.Stored {
			return false
		}
		c.write(copiedMessage{from, messageID{generation, r.Current}}, to)
		return true
	})
}

func (c *copier) write(last copiedMessage, to vsr.GroupID) {
	s := c.newSend(to)
	c.record(s)
	s.attempts = 1
	copyStep(c, to, func(e *engine.Engine, done func(partition.SendReply)) {
		e.Send(partition.SendRequest{Group: uint64(to), Batch: s.batch(), Client: c.id}, done)
	}, func(r partition.SendReply) bool {
		if r.Code != galgo.CodeOK {
			return false
		}
		at, found := s.acknowledged(r)
		if !found {
			return false
		}
		if _, again := c.written[last]; !again {
			c.written[last] = at
		}
		c.commit(last)
		return true
	})
}

func (c *copier) commit(last copiedMessage) {
	copyStep(c, last.group, func(e *engine.Engine, done func(partition.OffsetReply)) {
		e.Write(partition.WriteHeader{Group: uint64(last.group), Generation: last.generation, HasGeneration: true, Client: c.id},
			partition.StoreOffset{Kind: copierConsumer.kind, Key: copierConsumer.key, Offset: last.offset}, done)
	}, func(partition.OffsetReply) bool { return false })
}
