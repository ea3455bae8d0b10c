package sim

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/message/batch"
	"galgo/internal/mirror/source"
)

// The source of a mirror forgets nothing, so that the checks can tell why a copy lacks a record. Its times are those of
// mirrorClock, and its offsets lack the base of their partition.

// The topics of the source. They share a stream here.
const (
	mirroredStream   = "m"
	inputTopic       = "m.input"
	repartitionTopic = "m.app-repartition"
	tableTopic       = "m.table" // compacted
	outputTopic      = "m.output"
)

type topicAtSource struct {
	name       string
	id         topicname.ID
	partitions []*sourcePartition
	deleted    bool
	// retention is in ms, and for a table that of tombstones. It changes in one direction only, because no reader can notice a
	// value that has come and gone during an outage.
	retention, firstRetention int64
	shortens                  bool
}

func (t *topicAtSource) configs() map[string]string {
	ms := strconv.FormatInt(t.retention, 10)
	switch t.name {
	case tableTopic:
		return map[string]string{"cleanup.policy": "compact", "retention.ms": "-1", "delete.retention.ms": ms, "segment.ms": "500", "min.cleanable.dirty.ratio": "0.1"}
	case repartitionTopic:
		ms = "-1"
	}
	return map[string]string{"cleanup.policy": "delete", "retention.ms": ms}
}

type sourcePartition struct {
	topic     *topicAtSource
	index     int32
	createdAt int64
	broker    int32
	epochs    []uint64 // the offset at which each leader epoch begins

	base, first, cleaned uint64
	log                  []*sourceEntry   // by offset
	former               [][]*sourceEntry // the log before each truncation
	commits              []*sourceCommit  // of the one group that reads it
}

// sourceEntry is a record or a marker.
type sourceEntry struct {
	in          *sourcePartition
	offset      uint64
	batch       *sourceBatch
	message     *sendRecord // nil for a marker
	compacted   bool
	expired     bool  // it was compacted as the last of its key
	aloneSince  int64 // when a pass had removed the older records of a tombstone's key
	truncatedAt int64
}

type sourceBatch struct {
	from, to    uint64
	epoch       int32
	at          int64
	time        int64 // of its records, in ms
	transaction *sourceTransaction
	needs       prerequisites
}

// sourceTransaction writes to one partition.
type sourceTransaction struct {
	producer         int64
	first            uint64
	ended, committed bool
	commit           *sourceCommit // once that is taken, which for a point is the decision
}

// sourceCommit is identified by its text, which is its serial number.
type sourceCommit struct {
	serial int
	group  string
	in     *sourcePartition
	offset uint64
	at     int64
	output []*sourceEntry // the last record of each batch that the group had written before
}

func (p *sourcePartition) String() string {
	return fmt.Sprintf("%s#%d/%d", p.topic.name, p.topic.id[0], p.index)
}

func (p *sourcePartition) end() uint64 { return uint64(len(p.log)) }

func (p *sourcePartition) leader() source.Leader {
	return source.Leader{Broker: p.broker, Epoch: int32(len(p.epochs) - 1)}
}

func (p *sourcePartition) stable() uint64 {
	if i := slices.IndexFunc(p.log, (*sourceEntry).isUndecided); i >= 0 {
		return uint64(i)
	}
	return p.end()
}

func (p *sourcePartition) committed() uint64 {
	if len(p.commits) == 0 {
		return 0
	}
	return p.commits[len(p.commits)-1].offset
}

func (e *sourceEntry) isUndecided() bool {
	return e.batch.transaction != nil && !e.batch.transaction.ended
}

func (e *sourceEntry) isCommitted() bool {
	return e.message != nil && (e.batch.transaction == nil || e.batch.transaction.committed)
}

// isKept reports whether a consumer of the source can still read it.
func (e *sourceEntry) isKept() bool {
	return e.isCommitted() && !e.compacted && e.truncatedAt == 0 && e.offset >= e.in.first
}

func (p *sourcePartition) add(b sourceBatch, messages ...*sendRecord) (last *sourceEntry) {
	b.from, b.to, b.epoch = p.end(), p.end()+uint64(len(messages)), p.leader().Epoch
	for _, m := range messages {
		last = &sourceEntry{in: p, offset: p.end(), batch: &b, message: m}
		p.log = append(p.log, last)
	}
	return last
}

// compact leaves the last stable batch, as Kafka leaves its active segment.
func (p *sourcePartition) compact(now int64) {
	if p.cleaned = p.stable(); p.cleaned == 0 {
		return
	}
	seen := map[int]bool{}
	for _, e := range slices.Backward(p.log[:p.log[p.cleaned-1].batch.from]) {
		if !e.isCommitted() || e.compacted {
			e.compacted = e.message != nil
			continue
		}
		switch key := e.message.keys[0]; {
		case seen[key]:
			e.compacted = true
		case !e.message.isTombstone(0):
		case e.aloneSince == 0:
			e.aloneSince = now
		case now-e.aloneSince >= p.topic.retention*millisecond:
			e.compacted, e.expired = true, true
		}
		seen[e.message.keys[0]] = true
	}
}

// truncate does nothing unless the offset is between two batches, and in no transaction.
func (p *sourcePartition) truncate(to uint64, now int64) bool {
	if to < max(p.first, p.cleaned) || to >= p.end() || slices.ContainsFunc(p.log[to:], func(e *sourceEntry) bool {
		return e.batch.from < to || e.isUndecided() || e.batch.transaction != nil && e.batch.transaction.first < to
	}) {
		return false
	}
	for _, e := range p.log[to:] {
		e.truncatedAt = now
	}
	p.former, p.log = append(p.former, p.log), slices.Clone(p.log[:to])
	for i := range p.epochs {
		p.epochs[i] = min(p.epochs[i], to)
	}
	p.epochs = append(p.epochs, to)
	return true
}

// read returns batches from an offset on, and cuts off the one that exceeds the limit, unless it must be whole.
func (p *sourcePartition) read(from uint64, limit int, firstWhole bool) (records []byte, aborted []source.Aborted) {
	for stable := p.stable(); from < stable && len(records) < limit; from = p.log[from].batch.to {
		b, wasEmpty := p.log[from].batch, len(records) == 0
		if records = p.appendBatch(records, b); !wasEmpty || !firstWhole {
			records = records[:min(len(records), limit)]
		}
		if x := b.transaction; x != nil && !x.committed {
			if a := (source.Aborted{Producer: x.producer, First: int64(p.base + x.first)}); !slices.Contains(aborted, a) {
				aborted = append(aborted, a)
			}
		}
	}
	return records, aborted
}

// appendBatch encodes what compaction has left of a batch, in Kafka's format.
func (p *sourcePartition) appendBatch(to []byte, b *sourceBatch) []byte {
	const transactional, control, afterLength, afterChecksum = 0x10, 0x20, 12, 21
	k := kmsg.RecordBatch{
		FirstOffset: int64(p.base + b.from), PartitionLeaderEpoch: b.epoch, Magic: 2, LastOffsetDelta: int32(b.to - b.from - 1),
		FirstTimestamp: b.time, MaxTimestamp: b.time, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
	if b.transaction != nil {
		k.Attributes, k.ProducerID, k.ProducerEpoch, k.FirstSequence = transactional, b.transaction.producer, 0, 0
	}
	for _, e := range p.log[b.from:b.to] {
		if e.message == nil {
			k.Attributes |= control
		}
		if !e.compacted {
			r := e.record()
			r.Length = int32(len(r.AppendTo(nil)) - 1)
			k.Records, k.NumRecords = r.AppendTo(k.Records), k.NumRecords+1
		}
	}
	if k.NumRecords == 0 {
		return to
	}
	encoded := k.AppendTo(nil)
	k.Length, k.CRC = int32(len(encoded)-afterLength), int32(crc32.Checksum(encoded[afterChecksum:], castagnoli))
	return k.AppendTo(to)
}

func (e *sourceEntry) record() kmsg.Record {
	r, m := kmsg.Record{OffsetDelta: int32(e.offset - e.batch.from)}, e.message
	if m == nil {
		if r.Key, r.Value = make([]byte, 4), make([]byte, 6); e.batch.transaction.committed {
			binary.BigEndian.PutUint16(r.Key[2:], 1)
		}
		return r
	}
	if r.Key = m.key(0); !m.isTombstone(0) {
		r.Value = batch.AppendMessages(nil, m.batch())[0].Payload
	}
	if value := m.deliveryHeader(0); value != nil {
		r.Headers = []kmsg.Header{{Key: galgo.HeaderDeliverAt, Value: value}}
	}
	return r
}
