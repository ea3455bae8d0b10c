package broker

import (
	"cmp"
	"sync"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/position"
)

// keptOffsets is a Backend that knows where a consumer group has its offsets: in the metadata once
// Kafka clients use it. So the rest of the broker, and all other protocols, know one kind of group.
type keptOffsets struct {
	backend.Backend
	clock clock.Clock

	mu sync.Mutex
	// writes has those of a client to a partition, in order; the first is under way. The metadata
	// would not keep the order. A connection bounds how many it has in flight.
	writes map[keptKey][]keptWrite
}

type keptKey struct {
	client    galgo.ClientID
	partition uint64
}

type keptWrite struct {
	partition.OffsetRequest
	purges uint64
	next   int64
	done   func(partition.OffsetReply)
}

// find returns nil unless the metadata has the consumer's offsets.
func (k *keptOffsets) find(group uint64, kind galgo.ConsumerKind, key uint32) (*metadata.ConsumerGroup, *metadata.Partition) {
	if kind != galgo.ConsumerGroup {
		return nil, nil
	}
	view := k.View()
	if p, ok := view.PartitionOf(group); ok {
		if g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, key); ok && g.KeepsOffsets() {
			return g, p
		}
	}
	return nil, nil
}

// lastRead is a commit as the offset of the last message that was read.
func lastRead(g *metadata.ConsumerGroup, p *metadata.Partition) (offset uint64, stored bool) {
	o, _ := g.Subscription.Offset(p.ID)
	return position.Before(uint64(max(o.Next, 0)))
}

func (k *keptOffsets) Offset(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply)) {
	k.Backend.Offset(group, kind, key, func(r partition.OffsetReply) {
		if g, p := k.find(group, kind, key); g != nil {
			if r.Stored, r.Found = lastRead(g, p); !k.Current() {
				r.Code = galgo.CodeTransientNotAccepted
			}
		}
		done(r)
	})
}

func (k *keptOffsets) Poll(req backend.PollRequest, done func(backend.PollReply)) {
	if g, p := k.find(req.Group, req.Kind, req.Key); g != nil && req.Strategy.Kind == galgo.PollNext {
		if !k.Current() {
			done(backend.PollReply{Code: galgo.CodeTransientNotAccepted})
			return
		}
		req.Strategy = position.After(lastRead(g, p))
	}
	k.Backend.Poll(req, done)
}

func (k *keptOffsets) Write(op backend.Op, req partition.OffsetRequest, done func(partition.OffsetReply)) {
	g, p := k.find(req.Group, req.Kind, req.Key)
	switch {
	case g == nil || op == backend.DeleteRecords || op == backend.ReadBarrier:
		k.Backend.Write(op, req, done)
	case op == backend.Fence: // One log orders owners and offsets, so there is nothing to fence.
		done(partition.OffsetReply{})
	case op == backend.DeleteOffset:
		// A deletion means "from the first message", and a Kafka client without a commit may begin
		// at the end. So it commits 0.
		k.enqueue(keptWrite{req, p.PurgeGeneration, 0, done})
	case req.HasGeneration && req.Generation < p.PurgeGeneration:
		done(partition.OffsetReply{Code: galgo.CodeInvalidOffset})
	default:
		k.enqueue(keptWrite{req, p.PurgeGeneration, int64(min(req.Offset, 1<<62)) + 1, done})
	}
}

func (k *keptOffsets) enqueue(w keptWrite) {
	key := keptKey{w.Client, w.Group}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.writes[key] = append(k.writes[key], w); len(k.writes[key]) == 1 {
		k.clock.Go(func() { k.drain(key, w) })
	}
}

// drain makes the writes of a queue. Behind one that the client will send again none is made.
func (k *keptOffsets) drain(key keptKey, w keptWrite) {
	for {
		reply := k.write(&w)
		k.mu.Lock()
		rest := k.writes[key][1:]
		last := len(rest) == 0 || reply.Code.Retriable()
		if k.writes[key] = rest; last {
			delete(k.writes, key)
		}
		k.mu.Unlock()
		if w.done(reply); last {
			for _, w := range rest {
				w.done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted})
			}
			return
		}
		w = rest[0]
	}
}

func (k *keptOffsets) write(w *keptWrite) partition.OffsetReply {
	g, p := k.find(w.Group, w.Kind, w.Key)
	if g == nil {
		return partition.OffsetReply{Code: galgo.CodeResourceNotFound}
	}
	if since, owns := g.OwnerEpoch(w.Member, p.ID); !owns || since != w.OwnerEpoch {
		return partition.OffsetReply{Code: galgo.CodeResourceNotFound}
	}
	if code := k.reaches(w.Group, uint64(w.next)); code != galgo.CodeOK {
		return partition.OffsetReply{Code: code}
	}
	c := metadata.MemberCommit{
		Partition: w.Group, Purges: w.purges, Group: g.ID, Generation: g.Generation, Member: w.Member, Next: w.next, Monotone: w.Monotone,
	}
	_, code := resultOf(await.Result(k.clock, func(done func(metadata.Response)) {
		k.Metadata(metadata.Request{Operation: schema.OperationMemberCommit, User: w.User, Body: c.Encode()}, done)
	}))
	if code == metadata.GroupOutdated {
		code = galgo.CodeTransientNotAccepted
	}
	// A node that hands partitions over waits for the commits of their owners.
	if node, ok := k.Backend.(interface{ Stored(partition.OffsetRequest) }); ok && code == galgo.CodeOK && w.next > 0 {
		node.Stored(w.OffsetRequest)
	}
	return partition.OffsetReply{Code: code}
}

// reaches refuses an offset beyond the end of a partition, as the partition would.
func (k *keptOffsets) reaches(group, next uint64) galgo.Code {
	var plan partition.Plan
	code := await.Result(k.clock, func(done func(backend.PollReply)) {
		k.Backend.Poll(backend.PollRequest{Group: group, Kind: galgo.ConsumerSingle, Strategy: galgo.FromLast(), Plan: &plan}, done)
	}).Code
	if code == galgo.CodeOK && next > plan.End {
		code = galgo.CodeInvalidOffset
	}
	plan.Reset()
	return code
}

// resultOf reads the answer to an operation that belongs to no session.
func resultOf(a metadata.Response) (payload []byte, _ galgo.Code) {
	if a.Outcome != metadata.OutcomeReply {
		return nil, cmp.Or(a.Code, galgo.CodeError)
	}
	code, payload, err := schema.SplitResult(a.Body)
	if err != nil {
		return nil, galgo.CodeError
	}
	return payload, code
}

// keptActivity is a number that changes with the offsets of a topic that the metadata has.
func keptActivity(view *metadata.View, t *metadata.Topic) (sum uint64) {
	for g := range view.ConsumerGroups(t) {
		if g.KeepsOffsets() {
			sum += g.Subscription.Used
		}
	}
	return sum
}
