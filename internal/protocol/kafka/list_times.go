package kafka

import (
	"maps"
	"math"
	"sort"
	"sync"
	"time"

	"galgo"
	"galgo/internal/batch"
	"galgo/internal/broker"
	"galgo/internal/protocol/kafka/records"
)

// Kafka searches by the times that producers gave, which come in any order. Segments have an index of the server's
// times only. So the first search in a partition reads it from the start, and notes the newest time of each block.
// Later searches skip the blocks that are too old, and so does one that ran out of time and comes again.
const (
	searchRead = 1 << 20 // bytes
	blockBytes = 8 << 20
	blocksMax  = 1 << 18 // of all partitions together
)

// block is the records from an offset to before another, which never change.
type block struct {
	from, to uint64
	newest   spot
}

// indexedLog names the records of a partition since its last purge, with one kind of time.
type indexedLog struct {
	group, generation uint64
	appendTime        bool
}

// timeIndex has the blocks that were read, without a gap in each log.
type timeIndex struct {
	mu    sync.Mutex
	logs  map[indexedLog][]block
	count int
}

// blocks returns those of a log that end after its first offset, and forgets the others.
func (x *timeIndex) blocks(l indexedLog, first uint64) []block {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.logs[l]
	deleted := sort.Search(len(all), func(i int) bool { return all[i].to > first })
	switch x.count -= deleted; {
	case deleted == len(all):
		delete(x.logs, l)
	case deleted > 0:
		x.logs[l] = all[deleted:]
	}
	return all[deleted:]
}

// add appends a block, unless another search has been there first. A full index forgets all other logs.
func (x *timeIndex) add(l indexedLog, b block) {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.logs[l]
	if len(all) > 0 && all[len(all)-1].to != b.from || len(all) == blocksMax {
		return
	}
	if x.count >= blocksMax {
		maps.DeleteFunc(x.logs, func(other indexedLog, _ []block) bool { return other != l })
		x.count = len(all)
	}
	if x.logs == nil {
		x.logs = map[indexedLog][]block{}
	}
	x.logs[l] = append(all, b)
	x.count++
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
	search := s.scan
	if l.style().AppendTime && time >= 0 {
		search = s.useIndex
	}
	switch code := search(span); {
	case code != galgo.CodeOK:
		return nowhere, r.readCode(code)
	case time == listNewest:
		return s.newest, 0
	}
	return s.found, 0
}

// useIndex searches the index of the server's times.
func (s *timeSearch) useIndex(broker.Span) galgo.Code {
	at := galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: uint64(min(s.time, math.MaxInt64/1000)) * 1000}
	_, code := s.conn.ReadLog(s.ctx, &s.log.Log, at, 1, 0, func(m *broker.Messages) {
		s.found = spot{int64(m.First), int64(batch.Batch(m.Chunks[0]).BaseTimestamp() / 1000)}
	})
	return code
}

func (s *timeSearch) wants(at spot) bool { return s.time >= 0 && at.time >= s.time }

// scan goes through the blocks that are known, and then through the rest of the log.
func (s *timeSearch) scan(span broker.Span) (code galgo.Code) {
	index, log := &s.server.data.times, indexedLog{s.log.Group(), span.Generation, s.log.style().AppendTime}
	next := span.First
	for _, b := range index.blocks(log, span.First) {
		if b.from > next { // another search has indexed a later state of the log
			break
		}
		newestDeleted := s.time == listNewest && b.newest.offset < int64(next)
		if s.wants(b.newest) || newestDeleted {
			b, _, code = s.read(next, b.to, math.MaxInt)
		}
		if code != galgo.CodeOK || s.found != nowhere {
			return code
		}
		next = s.pass(b)
	}
	for next < span.End {
		b, full, code := s.read(next, span.End, blockBytes)
		if code != galgo.CodeOK || s.found != nowhere {
			return code
		}
		if full {
			index.add(log, b)
		}
		next = s.pass(b)
	}
	return galgo.CodeOK
}

// pass notes the newest record of a block, and returns the offset after the block.
func (s *timeSearch) pass(b block) uint64 {
	if b.newest.time > s.newest.time {
		s.newest = b.newest
	}
	return b.to
}

// read reads from an offset on: until the record is found, or up to the end, or until the block is full with so many
// bytes. It passes over what retention deletes meanwhile.
func (s *timeSearch) read(from, end uint64, bytes int) (b block, full bool, _ galgo.Code) {
	b = block{from, from, nowhere}
	visit := func(offset, time int64) {
		at := spot{offset, time}
		if s.found == nowhere && s.wants(at) {
			s.found = at
		}
		if time > b.newest.time {
			b.newest = at
		}
	}
	for b.to < end && bytes > 0 && s.found == nowhere {
		at := b.to
		span, code := s.conn.ReadLog(s.ctx, &s.log.Log, galgo.FromOffset(at), uint32(min(end-at, math.MaxUint32)), searchRead, func(m *broker.Messages) {
			s.encoder.Times(m.Chunks, s.log.style(), visit)
			b.to, bytes = m.Last+1, bytes-m.Bytes
		})
		if code != galgo.CodeOK {
			return b, false, code
		}
		b.to = max(b.to, span.First)
		if b.to == at || s.ctx.Err() != nil || time.Since(s.conn.Begun()) > s.server.broker.ReplyTimeout() {
			return b, false, galgo.CodeTransientNotAccepted
		}
	}
	return b, bytes <= 0, galgo.CodeOK
}
