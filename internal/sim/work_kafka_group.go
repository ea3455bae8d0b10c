package sim

import (
	"bytes"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// coordinate acts as the coordinator of a group of Kafka clients. Every client does, by what its
// node knows, so most are deposed without knowing it. By its own knowledge each only goes forward.
func (c *client) coordinate() {
	if c.node.engine == nil {
		c.move()
		return
	}
	view := c.node.engine.View()
	c.w.model.kafka.read(c.w, c.node, view)
	partitions := slices.Collect(view.AllPartitions())
	if len(partitions) == 0 {
		return
	}
	for g := range view.AllConsumerGroups() {
		// In one run of three, and mostly when it had members: the offsets in partitions need their runs too.
		if c.w.seed%3 == 0 && g.Subscription == nil && len(g.Members) == 0 && (g.Generation > 1 || oneIn(c.rng, 10)) {
			c.adopt(view, g, metadata.Adoption{Group: g.ID, Generation: g.Generation}, 0)
			return
		}
	}
	c.writeKafka(c.drawKafkaWrite(view, partitions))
}

func kafkaGroupIn(view *metadata.View, name string) metadata.CoordinatedGroup {
	if k, ok := view.CoordinatedGroup(name); ok {
		return *k
	}
	return metadata.CoordinatedGroup{Name: name}
}

func (c *client) drawKafkaWrite(view *metadata.View, partitions []*metadata.Partition) metadata.GroupWrite {
	k := kafkaGroupIn(view, pick(c.rng, "k0", "k1"))
	w := metadata.GroupWrite{Name: k.Name, After: k.Version, Delete: oneIn(c.rng, 20)}
	if oneIn(c.rng, 3) {
		w.Rebalance = &metadata.Rebalance{Generation: k.Generation + 1, Members: c.rng.Uint32N(2), CoordinatorState: []byte(c.String())}
		if w.Rebalance.Members > 0 {
			w.Subscribers = []metadata.TopicSubscribers{{Topic: partitions[0].Group, Members: []metadata.Subscriber{{Client: c.String(), Partitions: []uint32{0}}}}}
		}
	}
	known := commitsIn(view)
	for _, p := range partitions {
		if oneIn(c.rng, 2) {
			commit := metadata.CommitIn(p, known[commitKeyIn(k.Name, p)].Next+c.rng.Int64N(100), int32(c.index), c.String())
			commit.Forget = oneIn(c.rng, 20)
			w.Commits = append(w.Commits, commit)
		}
	}
	return w
}

// writeKafka sends a write: at once, or after a pause as of a process that stood still.
func (c *client) writeKafka(w metadata.GroupWrite) {
	c.begun()
	c.w.after(pick(c.rng, 1, 1, 1, between(c.rng, millisecond, 2*second)), func() {
		c.done()
		c.runKafka(schema.OperationGroupWrite, w.Encode())
	})
}

// runKafka sends an operation to the node that leads, as the router does, and compares the answer with the log.
func (c *client) runKafka(op schema.Operation, body []byte) {
	c.begun()
	try(c, op.String(), func(e *engine.Engine, done func(metadata.Response)) {
		if leader, known := e.MetadataLeader(); known && c.w.nodes[leader].engine != nil {
			e = c.w.nodes[leader].engine
		}
		e.Metadata(metadata.Request{Operation: op, Body: body}, done)
	}, func(a metadata.Response, f fate) {
		c.done()
		switch m := c.w.model; {
		case f != answered, a.Code.Retriable():
		case a.Outcome != metadata.OutcomeReply, !bytes.Equal(m.kafka.bodies[a.Op], body), !bytes.Equal(m.results[a.Op-1].output.Body, a.Body):
			c.w.fail("kafka groups", "%v: %v is answered with %+v, which the log does not have", c, op, a)
		}
	})
}

// adopt moves the offsets of a consumer group into the metadata as the broker does: it claims and
// reads one partition after the other, from id on.
func (c *client) adopt(view *metadata.View, g *metadata.ConsumerGroup, a metadata.Adoption, id uint32) {
	p, ok := view.PartitionAt(g.Stream, g.Topic, id)
	switch {
	case !ok:
		c.writeKafka(metadata.GroupWrite{Name: g.Name, After: kafkaGroupIn(view, g.Name).Version, Adoptions: []metadata.Adoption{a}})
		return
	case c.w.model.group(vsr.GroupID(p.Group)).generation() < p.PurgeGeneration:
		return
	case id == 0:
		a.Topic, a.Purges = p.Group, p.PurgeGeneration
	}
	c.begun()
	try(c, fmt.Sprint("adopt ", g.Name), func(e *engine.Engine, done func(partition.OffsetReply)) {
		c.claim(e, partition.OffsetRequest{Group: p.Group, Kind: galgo.ConsumerGroup, Key: g.ID, OwnerEpoch: g.Generation}, func(r partition.OffsetReply) {
			if r.Code != galgo.CodeOK {
				done(r)
				return
			}
			e.Offset(p.Group, galgo.ConsumerGroup, g.ID, done)
		})
	}, func(r partition.OffsetReply, f fate) {
		if c.done(); f != answered || r.Code != galgo.CodeOK {
			return
		}
		if r.Found {
			a.Offsets = append(a.Offsets, metadata.CommittedOffset{Partition: id, Next: int64(r.Stored) + 1})
		}
		c.adopt(view, g, a, id+1)
	})
}

// commitKept has a member of an adopted group commit more than its node knows of.
func (c *client) commitKept(g *metadata.ConsumerGroup, p *metadata.Partition) {
	o, _ := g.Subscription.Offset(p.ID)
	commit := metadata.MemberCommit{
		Partition: p.Group, Purges: p.PurgeGeneration, Group: g.ID, Generation: g.Generation, Member: c.id, Next: o.Next + c.rng.Int64N(100), Monotone: true,
	}
	c.runKafka(schema.OperationMemberCommit, commit.Encode())
}
