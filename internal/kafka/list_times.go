package kafka

import (
	"math"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/kafka/records"
)

// Kafka searches by the times that producers gave, which come in any order. Segments have an index of the server's
// times only. So a search begins a stretch before what was stored at the time in question, and reads from there.
const (
	// lookBack is that stretch in bytes. It finds the records of a producer whose clock is ahead.
	lookBack      = 64 << 20
	searchRead    = 1 << 20
	blockMessages = 4096
	blocksMax     = 1 << 17
)

// block is messages between two multiples of blockMessages, which never change.
type block struct {
	group, generation, from, to uint64
	appendTime                  bool
}

// timeIndex has the newest record of blocks that were read. Later searches skip them, and so does one that ran out of
// time and comes again.
type timeIndex struct {
	mu     sync.Mutex
	newest map[block]spot
}

func (x *timeIndex) get(b block) (spot, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s, ok := x.newest[b]
	return s, ok
}

func (x *timeIndex) put(b block, newest spot) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.newest == nil || len(x.newest) >= blocksMax {
		x.newest = map[block]spot{}
	}
	x.newest[b] = newest
}

type timeSearch struct {
	*request
	log           *partitionLog
	time          int64 // or listNewest
	found, newest spot
	encoder       records.Encoder
}

// searchTime finds the first record of a time or later, or with listNewest the first one of the latest time.
func (r *request) searchTime(l *partitionLog, span broker.Span, time int64) (spot, int16) {
	charge, _ := r.conn.Acquire(r.ctx, searchRead) // it fails only with the connection
	defer r.conn.Release(charge)
	s := timeSearch{request: r, log: l, time: time, found: nowhere, newest: nowhere}
	from, code := s.start(span)
	for from < span.End && code == galgo.CodeOK && s.found == nowhere {
		to := min(from-from%blockMessages+blockMessages, span.End)
		code, from = s.pass(block{l.Group(), span.Generation, from, to, l.style().AppendTime}), to
	}
	switch {
	case code != galgo.CodeOK:
		return nowhere, r.readCode(code)
	case time == listNewest:
		return s.newest, 0
	}
	return s.found, 0
}

func (s *timeSearch) start(span broker.Span) (uint64, galgo.Code) {
	stored, µs := span.End, uint64(min(max(s.time, 0), math.MaxInt64/1000))*1000
	at := galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: µs}
	_, code := s.conn.ReadLog(s.ctx, &s.log.Log, at, 1, 0, func(m *broker.Messages) { stored = m.First })
	if f := &s.log.Figures; !s.log.style().AppendTime {
		stored -= min(stored, uint64(lookBack*float64(f.Messages+1)/float64(f.SizeBytes+1)))
		stored -= stored % blockMessages
	}
	return max(stored, span.First), code
}

func (s *timeSearch) wants(at spot) bool { return s.time >= 0 && at.time >= s.time }

func (s *timeSearch) pass(b block) (code galgo.Code) {
	index := &s.server.data.times
	newest, known := index.get(b)
	if !known || s.wants(newest) {
		if newest, code = s.read(b); code == galgo.CodeOK && s.found == nowhere {
			index.put(b, newest)
		}
	}
	if newest.time > s.newest.time {
		s.newest = newest
	}
	return code
}

// read reads a block until the record is found.
func (s *timeSearch) read(b block) (newest spot, _ galgo.Code) {
	newest = nowhere
	visit := func(offset, time int64) {
		at := spot{offset, time}
		if s.found == nowhere && s.wants(at) {
			s.found = at
		}
		if time > newest.time {
			newest = at
		}
	}
	for next := b.from; next < b.to && s.found == nowhere; {
		from := next
		span, code := s.conn.ReadLog(s.ctx, &s.log.Log, galgo.FromOffset(from), uint32(b.to-from), searchRead, func(m *broker.Messages) {
			s.encoder.Times(m.Chunks, s.log.style(), visit)
			next = m.Last + 1
		})
		if code != galgo.CodeOK {
			return nowhere, code
		}
		deleted := span.Generation != b.generation || span.First > from || next == from
		if deleted || s.ctx.Err() != nil || time.Since(s.conn.Begun()) > s.server.broker.ReplyTimeout() {
			return nowhere, galgo.CodeTransientNotAccepted
		}
	}
	return newest, galgo.CodeOK
}
