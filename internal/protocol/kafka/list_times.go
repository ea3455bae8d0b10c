package kafka

import (
	"maps"
	"math"
	"sort"
	"sync"
	"time"

	"galgo"
	"galgo/internal/batch"
	"galgo/internal/broker/fetch"
	"galgo/internal/compression"
	"galgo/internal/protocol/kafka/records"
)

// Kafka searches by producer timestamps, which can be in any order, while segments index only the
// server's timestamps. So the first search in a partition scans it from the start and records the
// maximum timestamp of each block. Later searches skip the blocks that are too old. That includes
// the retry of a search that timed out.
const (
	searchRead = 1 << 20 // bytes
	blockBytes = 8 << 20
	blocksMax  = 1 << 18 // of all partitions together
)

// block is the range of records [from, to). Records may be deleted from it, but none are added.
type block struct {
	from, to uint64
	newest   timedOffset
	stamp    uint64 // see confirmLoaded
}

// indexedLog identifies the records of a partition since its last purge, under one timestamp type and isolation level.
type indexedLog struct {
	group, generation       uint64
	appendTime, uncommitted bool
}

// timeIndex holds the scanned blocks. The blocks of each log are contiguous.
type timeIndex struct {
	mu    sync.Mutex
	logs  map[indexedLog][]block
	count int

	loaded map[indexedLog][]block // from an earlier process, and not confirmed yet
	added  uint64                 // counts the blocks that were ever added
	saved  uint64                 // what added was at the last save; only SaveTimes uses it
}

// blocks returns the blocks of a log that end after its first offset, and drops the others.
func (x *timeIndex) blocks(l indexedLog, first uint64) []block {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.logs[l]
	deleted := sort.Search(len(all), func(i int) bool { return all[i].to > first })
	x.count -= deleted
	switch {
	case deleted == len(all):
		delete(x.logs, l)
	case deleted > 0:
		x.logs[l] = all[deleted:]
	}
	return all[deleted:]
}

// add appends a block, unless a concurrent search has already added it. A full index drops all
// other logs.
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
	x.added++
}

type timeSearch struct {
	*request
	log           *partitionLog
	time          int64 // or listNewest
	found, newest timedOffset
	encoder       records.Encoder
}

// searchTime finds the first record at or after a timestamp. With listNewest it finds the first
// record that has the maximum timestamp.
func (r *request) searchTime(l *partitionLog, span fetch.Span, time int64) (timedOffset, int16) {
	charge, _ := r.conn.Acquire(r.ctx, searchRead) // fails only if the connection closes
	defer r.conn.Release(charge)
	s := timeSearch{request: r, log: l, time: time, found: notFound, newest: notFound}
	search := s.scan
	if l.style().AppendTime && time >= 0 {
		search = s.useIndex
	}
	switch code := search(span); {
	case code != galgo.CodeOK:
		return notFound, r.readCode(code)
	case time == listNewest:
		return s.newest, 0
	}
	return s.found, 0
}

// useIndex searches the segments' index of server timestamps.
func (s *timeSearch) useIndex(fetch.Span) galgo.Code {
	at := galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: uint64(min(s.time, math.MaxInt64/1000)) * 1000}
	log := s.log.Log
	log.PassThrough = compression.All // The header has the time.
	_, code := s.conn.Fetcher().ReadLog(s.ctx, &log, at, 1, 0, func(m *fetch.Messages) {
		s.found = timedOffset{int64(m.First), int64(batch.Batch(m.Chunks[0]).BaseTimestamp() / 1000)}
	})
	return code
}

func (s *timeSearch) wants(at timedOffset) bool { return s.time >= 0 && at.time >= s.time }

// scan searches the indexed blocks, and then the rest of the log.
func (s *timeSearch) scan(span fetch.Span) (code galgo.Code) {
	index, log := &s.server.data.times, indexedLog{s.log.Group(), span.Generation, s.log.style().AppendTime, s.log.Uncommitted}
	if code := s.confirmLoaded(index, log, span.First); code != galgo.CodeOK {
		return code
	}
	next := span.First
	for _, b := range index.blocks(log, span.First) {
		if b.from > next { // another search has indexed a later state of the log
			break
		}
		if s.wants(b.newest) || s.time == listNewest && b.newest.time > s.newest.time && s.mayBeDeleted(b.newest, next) {
			b, _, code = s.read(next, b.to, math.MaxInt)
		}
		if code != galgo.CodeOK || s.found != notFound {
			return code
		}
		next = s.pass(b)
	}
	for next < span.End {
		b, full, code := s.read(next, span.End, blockBytes)
		if code != galgo.CodeOK || s.found != notFound {
			return code
		}
		if full {
			b.stamp, _ = s.stampOf(b) // Without one, only a later process scans the block again.
			index.add(log, b)
		}
		next = s.pass(b)
	}
	return galgo.CodeOK
}

// mayBeDeleted reports whether retention or compaction may have deleted a record since it was indexed. The part of its
// block that is retained begins at from.
func (s *timeSearch) mayBeDeleted(at timedOffset, from uint64) bool {
	log, offset := s.log.Log, uint64(at.offset)
	if offset < from || log.Stats.Messages >= log.Stats.HighWatermark()-log.Stats.FirstOffset {
		return offset < from
	}
	found := false
	log.PassThrough = compression.All
	s.conn.Fetcher().ReadLog(s.ctx, &log, galgo.FromOffset(offset), 1, 0, func(m *fetch.Messages) { found = m.First == offset }) // After an error, the read of the block reports it.
	return !found
}

// pass notes the newest record of a block, and returns the offset after the block.
func (s *timeSearch) pass(b block) uint64 {
	if b.newest.time > s.newest.time {
		s.newest = b.newest
	}
	return b.to
}

// read scans from an offset until it finds the record, reaches end, or has read the given number of bytes, which makes
// the block full. It skips records that retention deletes meanwhile.
func (s *timeSearch) read(from, end uint64, bytes int) (b block, full bool, _ galgo.Code) {
	b = block{from: from, to: from, newest: notFound}
	visit := func(offset, time int64) {
		if uint64(offset) >= end { // A read counts records, so gaps make it pass the end.
			return
		}
		at := timedOffset{offset, time}
		if s.found == notFound && s.wants(at) {
			s.found = at
		}
		if time > b.newest.time {
			b.newest = at
		}
	}
	for b.to < end && bytes > 0 && s.found == notFound {
		at := b.to
		span, code := s.conn.Fetcher().ReadLog(s.ctx, &s.log.Log, galgo.FromOffset(at), uint32(min(end-at, math.MaxUint32)), searchRead, func(m *fetch.Messages) {
			s.encoder.Times(m.Chunks, s.log.style(), visit)
			b.to, bytes = min(m.Last+1, end), bytes-m.Bytes
		})
		if code != galgo.CodeOK {
			return b, false, code
		}
		if b.to == at && at >= span.End && span.Beyond.Aborted > 0 { // The aborted records at the end have been removed.
			b.to = min(span.StableOffset(), end)
		}
		b.to = max(b.to, span.First)
		if b.to == at || s.ctx.Err() != nil || time.Since(s.conn.Begun()) > s.server.broker.ReplyTimeout() {
			return b, false, galgo.CodeTransientNotAccepted
		}
	}
	return b, bytes <= 0, galgo.CodeOK
}
