package groups

import (
	"sync"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// offsetStore sends each read and write of an offset to the store that has it: the log of the partition, or the
// metadata. Its methods do not block, and call done as the backend does.
type offsetStore struct {
	backend backend.Backend
	running runningCommits

	mu sync.Mutex
	// queues holds the writes to the metadata for each client and partition, oldest first. Only the first is in flight,
	// because the metadata group does not keep the order of sessionless operations. Connections bound their length.
	queues map[queueKey][]metadataWrite
}

type queueKey struct {
	client    galgo.ClientID
	partition uint64
}

// metadataWrite is the commit of a native member whose group has its offsets in the metadata.
type metadataWrite struct {
	partition.WriteHeader
	partition.StoreOffset
	purges uint64
	next   int64 // the offset to read next
	done   func(partition.OffsetReply)
}

// inMetadata returns nil unless the offsets of the consumer are stored in the metadata.
func (s *offsetStore) inMetadata(group uint64, kind galgo.ConsumerKind, key uint32) (*metadata.ConsumerGroup, *metadata.Partition) {
	if kind != galgo.ConsumerGroup {
		return nil, nil
	}
	g, p := groupAt(s.backend.View(), group, key)
	if g == nil || !g.KeepsOffsets() {
		return nil, nil
	}
	return g, p
}

// groupAt finds a partition by its consensus group, and a consumer group of its topic. It returns nil if either is gone.
func groupAt(view *metadata.View, partition uint64, group uint32) (*metadata.ConsumerGroup, *metadata.Partition) {
	if p, ok := view.PartitionOf(partition); ok {
		if g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, group); ok {
			return g, p
		}
	}
	return nil, nil
}

// lastRead converts a commit in the metadata, which is the next offset to read, to the offset of the last message read.
func lastRead(g *metadata.ConsumerGroup, p *metadata.Partition) (offset uint64, stored bool) {
	o, _ := g.Subscription.Offset(p.ID)
	return position.Before(uint64(max(o.Next, 0)))
}

// read queries the partition even if the metadata stores the offset, because the reply includes the partition's current
// offset.
func (s *offsetStore) read(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply)) {
	complete := func(r partition.OffsetReply) {
		if g, p := s.inMetadata(group, kind, key); g != nil {
			r.Stored, r.Found = lastRead(g, p)
			if !s.backend.Current() {
				r.Code = galgo.CodeTransientNotAccepted
			}
		}
		done(r)
	}
	s.running.afterRevert(polledOffset{group, kind, key}, func() { s.backend.Offset(group, kind, key, complete) })
}

// Resolve implements fetch.Resolver. It turns "after my stored offset" into an offset if the metadata stores it.
func (s *offsetStore) Resolve(r backend.PollRequest) (galgo.PollingStrategy, galgo.Code) {
	g, p := s.inMetadata(r.Group, r.Kind, r.Key)
	switch {
	case g == nil || r.Strategy.Kind != galgo.PollNext:
		return r.Strategy, galgo.CodeOK
	case !s.backend.Current():
		return r.Strategy, galgo.CodeTransientNotAccepted
	}
	return position.After(lastRead(g, p)), galgo.CodeOK
}

// write runs a partition.StoreOffset, DeleteOffset, RevertOffset or Fence.
func (s *offsetStore) write(r partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	kind, key := partition.ConsumerOf(body)
	g, p := s.inMetadata(r.Group, kind, key)
	if g == nil {
		s.backend.Write(r, body, done)
		return
	}
	w := metadataWrite{WriteHeader: r, purges: p.PurgeGeneration, done: done}
	switch b := body.(type) {
	case partition.Fence: // The metadata log orders both owners and offsets, so there is nothing to fence.
		done(partition.OffsetReply{})
		return
	case partition.RevertOffset: // The metadata cannot tell whether the offset was written since.
		done(partition.OffsetReply{Code: galgo.CodeFeatureUnavailable})
		return
	case partition.DeleteOffset:
		// A deletion means "start at the first message", but a Kafka client without a commit may start at the end. So
		// the deletion is stored as a commit of offset 0.
		w.Kind, w.Key, w.OwnerEpoch = b.Kind, b.Key, b.OwnerEpoch
	case partition.StoreOffset:
		w.StoreOffset, w.next = b, int64(min(b.Offset, 1<<62))+1
	}
	if r.HasGeneration && r.Generation < p.PurgeGeneration {
		done(partition.OffsetReply{Code: galgo.CodeInvalidOffset})
		return
	}
	s.enqueue(w)
}

func (s *offsetStore) enqueue(w metadataWrite) {
	key := queueKey{w.Client, w.Group}
	s.mu.Lock()
	s.queues[key] = append(s.queues[key], w)
	first := len(s.queues[key]) == 1
	s.mu.Unlock()
	if first {
		s.commit(&w)
	}
}

// commit makes the checks that the partition would make for an offset of its own, and proposes the write.
func (s *offsetStore) commit(w *metadataWrite) {
	g, p := s.inMetadata(w.Group, w.Kind, w.Key)
	if g == nil {
		s.finish(w, galgo.CodeResourceNotFound)
		return
	}
	if epoch, owns := g.OwnerEpoch(w.Member, p.ID); !owns || epoch != w.OwnerEpoch {
		s.finish(w, galgo.CodeResourceNotFound)
		return
	}
	plan := new(partition.Plan)
	s.backend.Poll(backend.PollRequest{Group: w.Group, Kind: galgo.ConsumerSingle, Strategy: galgo.FromLast(), Plan: plan}, func(r backend.PollReply) {
		switch {
		case r.Code != galgo.CodeOK:
			s.finish(w, r.Code)
		case uint64(w.next) > plan.End+plan.Beyond.Total():
			s.finish(w, galgo.CodeInvalidOffset)
		default:
			s.propose(w, g)
		}
	})
}

func (s *offsetStore) propose(w *metadataWrite, g *metadata.ConsumerGroup) {
	c := metadata.MemberCommit{
		Partition: w.Group, Purges: w.purges, Group: g.ID, Generation: g.Generation, Member: w.Member, Next: w.next, Monotone: w.Monotone,
	}
	s.backend.Metadata(metadata.Request{Operation: schema.OperationMemberCommit, User: w.User, Body: c.Encode()}, func(a metadata.Response) {
		_, code := backend.Result(a, galgo.CodeError, galgo.CodeError)
		switch {
		case code == metadata.GroupOutdated:
			code = galgo.CodeTransientNotAccepted
		case code == galgo.CodeOK && w.next > 0:
			s.backend.Stored(w.Group, w.StoreOffset) // The handover of the partition may be waiting for this commit.
		}
		s.finish(w, code)
	})
}

// finish completes the first write of a queue and starts the next. After a retriable error the queued writes fail too,
// which keeps their order when the client retries.
func (s *offsetStore) finish(w *metadataWrite, code galgo.Code) {
	key := queueKey{w.Client, w.Group}
	s.mu.Lock()
	rest := s.queues[key][1:]
	more := len(rest) > 0 && !code.Retriable()
	if more {
		s.queues[key] = rest
	} else {
		delete(s.queues, key)
	}
	s.mu.Unlock()
	w.done(partition.OffsetReply{Code: code})
	if more {
		s.commit(&rest[0])
		return
	}
	for _, w := range rest {
		w.done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted})
	}
}

// Activity returns a number that changes with the offsets that the metadata stores for a topic.
func Activity(view *metadata.View, t *metadata.Topic) (sum uint64) {
	for g := range view.ConsumerGroups(t) {
		if g.KeepsOffsets() {
			sum += g.Subscription.Used
		}
	}
	return sum
}
