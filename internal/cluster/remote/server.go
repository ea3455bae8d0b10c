package remote

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// The limits of a server are for each other node, so that no node can use up what the others need.
const (
	// pollersMax limits the polls that are being read.
	pollersMax = 16
	// pollsQueuedMax limits the polls that wait for a poller. A reader's window allows no more.
	pollsQueuedMax = windowBytes / pollBytesMin
	// plansMax limits how often a poll is planned again, because its files were removed or a batch had to be repaired.
	plansMax = 8
	// arrivalWait is how long a read of the kind ReadArrival waits.
	arrivalWait = time.Second
)

// Server serves the reads of other nodes from the local replicas. It never passes one on.
type Server struct {
	local  Local
	clock  clock.Clock
	cold   partition.ColdSource
	memory atomic.Pointer[Memory]
	pool   atomic.Pointer[compression.Pool]

	mu    sync.Mutex
	nodes [membership.NodesMax]servedNode
}

// Memory is the part of the node's budget for the polls that are being read. See limits.MemoryPool.
type Memory interface {
	AcquireRange(ctx context.Context, least, most int64) (granted int64, err error)
	Release(bytes int64)
}

// LimitMemory makes polls wait for memory, and get shorter when it is scarce.
func (s *Server) LimitMemory(m Memory) { s.memory.Store(&m) }

// DecompressIn makes polls share the slots and the cache of a pool.
func (s *Server) DecompressIn(p *compression.Pool) { s.pool.Store(p) }

// reserve lowers the size of a poll to the memory that it gets.
func (s *Server) reserve(read *backend.Read) (release func()) {
	m := s.memory.Load()
	if m == nil {
		return func() {}
	}
	const copies = 2 // the batches as read, and the response
	wanted := int64(min(cmp.Or(max(read.Bytes, 0), pollBytesMax), pollBytesMax))
	granted, _ := (*m).AcquireRange(context.Background(), copies*min(wanted, pollBytesMin), copies*wanted)
	read.Bytes = int(granted / copies)
	return func() { (*m).Release(granted) }
}

// servedNode is the work in progress for one other node.
type servedNode struct {
	polls   []queuedPoll
	pollers int
	watches int
}

type queuedPoll struct {
	backend.Read
	respond func([]byte)
}

// HandleCall serves a request with peer.SubjectReads.
func (s *Server) HandleCall(from membership.NodeID, body []byte, respond func([]byte)) {
	reads, err := decodeRequest(body)
	switch {
	case err != nil || from >= membership.NodesMax:
		respond(nil)
	case reads[0].What.IsPoll():
		s.queuePoll(&s.nodes[from], queuedPoll{reads[0], respond})
	case reads[0].What == backend.ReadArrival:
		s.watch(&s.nodes[from], reads[0], respond)
	default:
		s.serveAll(reads, respond)
	}
}

func (s *Server) serveAll(reads []backend.Read, respond func([]byte)) {
	results := make([]backend.ReadResult, len(reads))
	var served atomic.Int32
	for i := range reads {
		s.local.Serve(reads[i], func(r backend.ReadResult) {
			results[i] = r
			if int(served.Add(1)) < len(reads) {
				return
			}
			b := make([]byte, 0, len(reads)*resultSize)
			for i := range results {
				b = appendResult(b, reads[i].What, &results[i], nil)
			}
			respond(b)
		})
	}
}

// watch responds once messages arrive, the replica is removed, or arrivalWait has passed.
func (s *Server) watch(n *servedNode, read backend.Read, respond func([]byte)) {
	s.local.Serve(read, func(r backend.ReadResult) {
		if r.Outcome != backend.ReadServed || r.Stats.Applied != read.Value {
			respond(appendResult(nil, read.What, &r, nil))
			return
		}
		if !s.countWatch(n, 1) {
			respond(nil)
			return
		}
		var woken atomic.Bool
		wake := func() {
			if woken.CompareAndSwap(false, true) {
				s.countWatch(n, -1)
				s.serveAll([]backend.Read{read}, respond)
			}
		}
		var timer atomic.Pointer[clock.Timer]
		stop := s.local.WatchReplica(read.Group, r.Stats.Arrived+1, func() {
			if t := timer.Load(); t != nil {
				(*t).Stop()
			}
			wake()
		})
		timer.Store(new(s.clock.AfterFunc(arrivalWait, func() { stop(); wake() })))
	})
}

func (s *Server) countWatch(n *servedNode, change int) (ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.watches+change > watchesMax {
		return false
	}
	n.watches += change
	return true
}

// queuePoll queues a poll before it is planned, because a plan keeps its batches in memory.
func (s *Server) queuePoll(n *servedNode, p queuedPoll) {
	s.mu.Lock()
	full, start := len(n.polls) >= pollsQueuedMax, n.pollers < pollersMax
	if !full {
		n.polls = append(n.polls, p)
	}
	if start {
		n.pollers++
	}
	s.mu.Unlock()
	if start {
		s.clock.Go(func() { s.runPolls(n) })
	}
	if full {
		p.respond(nil)
	}
}

func (s *Server) runPolls(n *servedNode) {
	buffers := pollBuffers.Get().(*pollBuffer)
	for p, ok := s.nextPoll(n); ok; p, ok = s.nextPoll(n) {
		release := s.reserve(&p.Read)
		p.respond(s.poll(p.Read, buffers))
		buffers.plan.Reset()
		buffers.reply.Reset()
		release()
	}
	pollBuffers.Put(buffers)
}

func (s *Server) nextPoll(n *servedNode) (p queuedPoll, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(n.polls) == 0 {
		n.pollers--
		return p, false
	}
	p, n.polls[0] = n.polls[0], queuedPoll{}
	n.polls = n.polls[1:]
	return p, true
}

type pollBuffer struct {
	plan  partition.Plan
	reply partition.Reply
}

var pollBuffers = sync.Pool{New: func() any { return new(pollBuffer) }}

// poll plans and reads a poll, and returns the response. After an I/O error that is a refusal, so another member is tried.
func (s *Server) poll(read backend.Read, into *pollBuffer) []byte {
	plan, reply := &into.plan, &into.reply
	read.Plan = plan
	for range plansMax {
		r, _ := clock.Await(context.Background(), s.clock, time.Time{}, func(done func(backend.ReadResult)) { s.local.Serve(read, done) })
		if r.Outcome != backend.ReadServed || r.Code != galgo.CodeOK {
			return appendResult(nil, read.What, &r, nil)
		}
		plan.Decompression, plan.Cold = partition.Decompression{Pool: s.pool.Load(), PassThrough: read.PassThrough}, s.cold
		var err error
		read.Suspect, err = plan.ReadOrSuspect(reply)
		_, corrupt := errors.AsType[*partition.CorruptionError](err)
		_, pending := errors.AsType[*partition.Pending](err)
		switch {
		case pending: // The other node asks again. A wait here would hold a poller and a part of the window, which hot polls need.
			r.Messages = partition.Received{Pending: true, Earliest: plan.First}
			return appendResult(nil, read.What, &r, nil)
		case err == nil:
			r.Messages = partition.Received{Count: reply.Count, First: reply.First, Last: reply.Last, Selected: plan.Selected(), Earliest: plan.First, Times: plan.Times}
			return appendResult(buffer.Grow(nil, resultSize+partition.LossesSize+tierSize+shrinkageSize+messagesSize+reply.Bytes), read.What, &r, reply.Chunks)
		case read.Suspect != nil, errors.Is(err, partition.ErrStale):
		case corrupt:
			r.Code = galgo.CodeCannotReadMessage
			return appendResult(nil, read.What, &r, nil)
		default:
			return nil
		}
	}
	return nil
}
