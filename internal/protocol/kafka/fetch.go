package kafka

import (
	"math"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/kafka/gaps"
	"galgo/internal/protocol/kafka/records"
)

const (
	// fetchBytesMax limits a response, except for its first record. Larger responses do not improve
	// throughput.
	fetchBytesMax = 8 << 20
	fetchWaitMax  = time.Minute
	// fetchCopies is the most copies of a response's data in memory: as read, as records, and
	// in the frame.
	fetchCopies   = 3
	fetchZstdFrom = 10
	// largeBatch is the size from which it is worth a shorter response not to read a batch in vain.
	largeBatch = 128 << 10
)

// fetchPartition is a partition that a consumer fetches.
type fetchPartition struct {
	partitionName
	offset   int64
	bytes    int
	reported offsets // as reported in the session's last response
}

// offsets are the bounds of a partition. end is where the consumer's isolation level ends: at stable, or at high.
type offsets struct{ first, end, stable, high int64 }

var noOffsets = offsets{-1, -1, -1, -1}

// readCommitted is the isolation level that hides open and aborted transactions.
const readCommitted = 1

func offsetsOf(span fetch.Span, uncommitted bool) offsets {
	o := offsets{int64(span.First), int64(span.StableOffset()), int64(span.StableOffset()), int64(span.HighWatermark())}
	if uncommitted {
		o.end = o.high
	}
	return o
}

// fetched is the result of a fetch for one partition.
type fetched struct {
	*fetchPartition
	log      partitionLog
	code     int16
	has      offsets
	next     int64            // the offset after its records
	nearer   int32            // the replica that the consumer should read instead, or -1
	from, to int              // the range of its records in the buffer
	shared   []records.Shared // those of its records that are not in the buffer
	gaps     *gaps.Field      // nil unless a mirror has asked
	cold     bool             // its next records have not arrived from the object store
}

// fetching is a fetch in progress. It reads all its partitions. If they yield less than MinBytes,
// it releases the data, waits, and reads again.
type fetching struct {
	redirector
	rack        string
	uncommitted bool
	parts       []fetched
	forMirror   bool
	native      bool // the mirror gets batches as they are stored
	limit       int
	first       int // the index of the partition that is read first
	awaited     int // the size of the first batch, if this pass has reserved memory for it
	fetchResult
}

// fetchResult is the result of one pass over the partitions.
type fetchResult struct {
	*fetchBuffer // nil while nothing was read
	shared       sharedRecords
	charge       int64
	remaining    int // bytes that may still be read
	messages     int
	stored       int         // stored size of the messages, which MaxBytes limits
	plain        int         // uncompressed size, which counts towards MinBytes
	lacking      int         // the size of a first batch for which the reservation was too small
	urgent       bool        // respond without waiting: there is an error, or more data than fits
	loads        fetch.Loads // of the cold partitions
}

type fetchBuffer struct {
	encoder records.Encoder
	bytes   []byte
}

var fetchBuffers = sync.Pool{New: func() any { return new(fetchBuffer) }}

func serveFetch(r *request, q *kmsg.FetchRequest) kmsg.Response {
	response, session := kmsg.NewPtrFetchResponse(), &r.link.fetches
	all, refusal := session.begin(r, q)
	if refusal != nil {
		response.ErrorCode = refusal.Code
		return response
	}
	quotas, who := r.quotas.meter, r.quotas.client
	if quotas.Wait(r.ctx, who, policy.Consume) != nil {
		response.SessionID = session.id
		r.quotas.charge(policy.Consume, 0)
		return response
	}
	r.conn.Begin()
	f := &fetching{redirector: redirector{request: r}, rack: q.Rack, uncommitted: q.IsolationLevel != readCommitted, parts: make([]fetched, len(all)), limit: quotas.ResponseMax(who, min(max(int(q.MaxBytes), 0), fetchBytesMax))}
	f.forMirror = isFromMirror(&q.UnknownTags)
	f.native = f.forMirror && gaps.AsksForNative(&q.UnknownTags)
	r.conn.Fetcher().UseLogsAhead(session.ahead.logs)
	r.afterwards(f.release)
	r.encoded = func(frame []byte) (net.Buffers, int) { return f.keepFrame(frame, q.IsFlexible()) }
	began := time.Now()
	deadline := began.Add(min(time.Duration(q.MaxWaitMillis)*time.Millisecond, fetchWaitMax))
	last := q.MaxWaitMillis <= 0 || q.MinBytes <= 0 || len(all) == 0
	for f.readAll(all, last); !last && !f.urgent && f.plain < int(q.MinBytes); f.readAll(all, last) {
		last = !f.await(int(q.MinBytes)-f.plain, deadline)
	}
	f.awaitCold(all, began.Add(fetch.BriefWait))
	if f.forMirror {
		f.findGaps()
	}
	r.server.broker.Counters().Served(f.messages, f.stored)
	r.quotas.charge(policy.Consume, float64(f.stored))
	for i := range f.parts {
		if p := &f.parts[i]; q.SessionEpoch <= 0 || p.code != 0 || p.nearer >= 0 || p.to > p.from || p.has != p.reported || p.gaps != nil {
			f.appendPartition(response, p, q.IsFlexible())
		}
	}
	response.SessionID = session.end(f.parts)
	f.noteStarved(response.SessionID != 0)
	session.ahead.follow(f, response.SessionID != 0)
	return response
}

// readAll reads the partitions whose statistics show new records. The last pass reads all
// partitions, because only a read detects that this replica is cut off from its primary.
//
// The first batch may have any size, and the statistics do not foresee it. If memory is too short for it, the fetch
// releases what it holds, waits for that much, and reads again.
func (f *fetching) readAll(all []*fetchPartition, last bool) {
	defer f.quotas.endWork(f.quotas.beginWork())
	f.awaited = 0
	if f.readOnce(all, last); f.lacking > 0 {
		f.awaited = f.lacking
		f.release()
		f.readOnce(all, last)
	}
}

func (f *fetching) readOnce(all []*fetchPartition, last bool) {
	expected, first, messageSize := 0, 0, int64(f.awaited)
	for i, w := range all {
		p := fetched{fetchPartition: w, nearer: -1}
		p.log, p.code = f.openLog(w.partitionName, metadata.RulePoll)
		if p.code == 0 && f.refuses(&p.log) {
			p.code = f.code(galgo.CodeTransientNotAccepted)
		}
		if p.code == 0 {
			p.nearer = f.nearer(&p.log, f.rack)
			w.offset = p.log.Resume(w.offset)
			p.next = w.offset
			stats := &p.log.Stats
			p.log.Uncommitted, p.log.EarlyCommits = f.uncommitted, true
			p.has = offsetsOf(p.log.KnownSpan(), f.uncommitted)
			if p.nearer < 0 && f.hasNewRecords(&p) {
				expected, messageSize = expected+w.bytes, max(messageSize, stats.MeanSize())
			}
		}
		if f.link.starved != nil && *f.link.starved == w.partitionName {
			first = i
		}
		f.parts[i] = p
	}
	f.first = first
	if messageSize > 0 || expected > 0 {
		f.reserveMemory(messageSize, int64(min(expected, f.limit)))
	}
	for i := range f.parts {
		p := &f.parts[(first+i)%len(f.parts)]
		f.urgent = f.urgent || p.nearer >= 0
		if p.code == 0 && p.nearer < 0 && (last || f.hasNewRecords(p)) && f.lacking == 0 && f.ctx.Err() == nil {
			p.code = f.read(p)
		}
		if p.code != 0 {
			p.has, f.urgent = noOffsets, true
		}
	}
	if f.fetchBuffer == nil {
		f.keep(0)
	} else {
		f.keep(int64(len(f.bytes))*(fetchCopies-1) + f.shared.held)
	}
}

// reserveMemory waits for memory for the response. Under memory pressure it gets less than
// expected, and nothing only if the connection closes.
func (f *fetching) reserveMemory(messageSize, expected int64) {
	charge, _, _ := f.conn.Fetcher().Reserve(f.ctx, messageSize*fetchCopies, max(messageSize, expected)*fetchCopies)
	f.charge, f.remaining = charge, int(min(expected, charge/fetchCopies))
}

// extend tries to make the reservation cover a response of the given size, without waiting.
func (f *fetching) extend(bytes int) bool {
	needed := int64(bytes) * fetchCopies
	f.charge += f.server.broker.Memory().Extend(f.charge, max(needed-f.charge, 0))
	return f.charge >= needed
}

// keep adjusts the fetch's reservation in the memory budget to the given size.
func (f *fetching) keep(bytes int64) {
	f.server.broker.Memory().Adjust(bytes - f.charge)
	f.charge = bytes
}

// keepFrame returns the pieces of the response and their memory. It frees all else, because the client may leave it unread for a long time.
func (f *fetching) keepFrame(frame []byte, flexible bool) (_ net.Buffers, held int) {
	f.recycleBuffer()
	if f.charge > 0 {
		f.keep(int64(cap(frame)) + f.shared.held)
	}
	return f.shared.expand(frame, flexible), cap(frame) + int(f.shared.held)
}

// noteStarved makes the next fetch start at the first partition whose records did not fit. A fetch
// session rotates its partitions for that purpose, but some clients use no session and always list
// their partitions in the same order.
func (f *fetching) noteStarved(inSession bool) {
	f.link.starved = nil
	if inSession {
		return
	}
	for i := range f.parts {
		p := &f.parts[(f.first+i)%len(f.parts)]
		if p.code == 0 && !p.cold && p.to == p.from && p.offset < p.has.end {
			f.link.starved = new(p.partitionName)
			return
		}
	}
}

func (f *fetching) hasNewRecords(p *fetched) bool {
	return p.offset < p.has.end || p.offset > p.has.high && !f.link.gaps.cover(p) || p.log.Stats.Behind
}

// read reads one partition. It returns OFFSET_OUT_OF_RANGE only after the primary has confirmed the
// partition's end, because that error makes a consumer reset its offset.
func (f *fetching) read(p *fetched) int16 {
	style := p.log.style()
	switch {
	case style.Codec == compression.Zstd && f.version < fetchZstdFrom:
		return kerr.UnsupportedCompressionType.Code
	case !style.AsProduced:
		p.log.PassThrough = style.Codec.Only()
	case f.version < fetchZstdFrom:
		p.log.PassThrough = compression.All &^ compression.Zstd.Only()
	default:
		p.log.PassThrough = compression.All
	}
	// A block joins batches. A mirror needs them apart, and with the server's time all their records would get that of the last.
	if !f.forMirror && !style.AppendTime && style.AppendTimeAt == nil {
		p.log.PassThrough |= compression.Blocks
	}
	code := f.readHere(p)
	if code == galgo.CodeInvalidOffset && p.offset >= 0 {
		code = f.readOutOfRange(p)
	}
	return f.readCode(code)
}

// readOutOfRange reads again after a barrier. A consumer that may have read lost messages gets no error, and waits like
// one at the end, because the next record comes after its offset.
func (f *fetching) readOutOfRange(p *fetched) galgo.Code {
	if f.link.gaps.cover(p) {
		return galgo.CodeOK
	}
	end := p.has.high
	gapDue, code := f.conn.Fetcher().ReadBarrier(f.ctx, &p.log.Log)
	if code == galgo.CodeOK {
		code = f.readHere(p)
	}
	if code == galgo.CodeInvalidOffset && gapDue && p.mayBeInGap() {
		f.link.gaps.note(p.log.Group(), end) // The end of the second read may already be after the gap.
		return galgo.CodeOK
	}
	return code
}

func (f *fetching) readHere(p *fetched) galgo.Code {
	limit, count := min(p.bytes, f.remaining), uint32(math.MaxUint32)
	if limit <= 0 && f.messages > 0 {
		if !p.log.Stats.Behind && p.has.first <= p.offset && p.offset < p.has.end { // A later fetch reads it, and finds any error.
			f.urgent = true
			return galgo.CodeOK
		}
		count = 0
	}
	found := false
	span, code := f.readLog(p, count, limit, func(m *fetch.Messages) {
		switch found = true; {
		case uint64(p.offset) < m.Earliest:
		case m.Bytes > limit && f.messages > 0: // Only the first record or batch may have any size.
			f.remaining = 0 // The next partitions probably have such batches too, and each would be read for nothing.
		case m.Bytes > limit && f.awaited == 0 && !f.extend(m.Bytes):
			f.lacking = m.Bytes
		default:
			f.take(p, m)
			p.next = int64(m.Last) + 1
		}
	})
	p.has = offsetsOf(span, f.uncommitted)
	if code == galgo.CodeOK && (p.offset < p.has.first || p.offset > p.has.high) {
		return galgo.CodeInvalidOffset
	}
	if p.cold {
		return code
	}
	if code == galgo.CodeOK && count > 0 && !found && int64(span.End) <= p.offset && p.offset < p.has.end {
		f.passAborted(p)
	}
	f.urgent = f.urgent || p.next < p.has.end
	return code
}

// readLog does not wait for the object store, because the other partitions would wait too. A partition that lacks its records
// has no error, which would make the consumer look for another leader. Its end offset shows that there are more.
func (f *fetching) readLog(p *fetched, count uint32, limit int, use func(*fetch.Messages)) (span fetch.Span, code galgo.Code) {
	loads := f.conn.Fetcher().TryCold(func() {
		span, code = f.conn.Fetcher().ReadLog(f.ctx, &p.log.Log, galgo.FromOffset(uint64(p.offset)), count, limit, use)
	})
	if p.cold = len(loads) > 0; p.cold {
		f.loads, code = append(f.loads, loads...), galgo.CodeOK
	}
	return span, code
}

func (f *fetching) takeBuffer() {
	if f.fetchBuffer == nil {
		f.fetchBuffer = fetchBuffers.Get().(*fetchBuffer)
	}
}

// passAborted takes a consumer over the aborted offsets at the end of a partition. Streams and Connect wait until their
// position has reached that end.
func (f *fetching) passAborted(p *fetched) {
	f.takeBuffer()
	p.from = len(f.bytes)
	f.bytes = f.encoder.AppendControl(f.bytes, p.has.end-1, time.Now().UnixMilli())
	p.to = len(f.bytes)
}

func (f *fetching) take(p *fetched, m *fetch.Messages) {
	style := p.log.style()
	style.AsProduced = style.AsProduced && f.version >= fetchZstdFrom // the producer's codec might be zstd, which an older client cannot read
	style.Apart, style.ApartFrom = f.forMirror, p.log.Stats.CleanedBelow
	if style.Native = f.native; f.native {
		style.Codec = broker.StoredCodec(p.log.topic, style.Codec)
	}
	f.encode(p, m, style)
}

// encode appends messages to the buffer as the records of a partition.
func (f *fetching) encode(p *fetched, m *fetch.Messages, style records.Style) {
	f.takeBuffer()
	style.Memos = m.Memos
	memory, before := max(m.Memory(), m.Bytes), len(f.encoder.Shared)
	style.Share = memory <= (fetchCopies-1)*m.Bytes // A read buffer may be far larger than its messages.
	longer, plain := f.encoder.Append(f.bytes, m.Chunks, style)
	if p.shared = f.encoder.Shared[before:]; len(p.shared) > 0 {
		f.shared.keep(m, memory+len(longer)-len(f.bytes))
	}
	p.from, p.to = len(f.bytes), len(longer)
	f.bytes, f.plain = longer, f.plain+plain
	f.messages, f.stored, f.remaining = f.messages+int(m.Count), f.stored+m.Bytes, f.remaining-m.Bytes
	if n := len(p.shared); n > 0 && len(p.shared[n-1].Records) > max(f.remaining, largeBatch) {
		f.remaining = 0 // Another such batch would be read, and not fit.
	}
}

// readCode converts a broker code for a read, as request.code does. A read has no unknown outcome, and the Java
// consumer fails on the Kafka code for one, so that code becomes a retriable error.
func (r *request) readCode(code galgo.Code) int16 {
	if code == galgo.CodeTransientNotCommitted {
		code = galgo.CodeTransientNotAccepted
	}
	return r.code(code)
}

func (f *fetching) await(bytes int, deadline time.Time) bool {
	loads := f.loads
	f.release()
	logs := make([]fetch.Log, len(f.parts))
	for i := range f.parts {
		logs[i] = f.parts[i].log.Log
	}
	return f.conn.Fetcher().AwaitLogs(f.ctx, logs, uint64(bytes), deadline, loads...)
}

// awaitCold delays a response that is empty for lack of cold records, even beyond the wait that the consumer allows, as a slow disk
// would. The consumer would otherwise ask again at full speed. Records of any partition end the delay.
func (f *fetching) awaitCold(all []*fetchPartition, deadline time.Time) {
	for more := true; more && len(f.loads) > 0 && f.fetchBuffer == nil && !f.urgent && time.Now().Before(deadline); f.readAll(all, true) {
		more = f.await(1, deadline)
	}
}

func (f *fetching) release() {
	f.recycleBuffer()
	f.shared.release()
	f.keep(0)
	f.fetchResult = fetchResult{}
}

func (f *fetching) recycleBuffer() {
	if b := f.fetchBuffer; b != nil && cap(b.bytes) <= pooledMax {
		b.bytes, b.encoder.Shared = b.bytes[:0], nil
		fetchBuffers.Put(b)
	}
	f.fetchBuffer = nil
}

// appendPartition adds a partition to the response.
func (f *fetching) appendPartition(response *kmsg.FetchResponse, p *fetched, flexible bool) {
	a := kmsg.NewFetchResponseTopicPartition()
	a.Partition, a.ErrorCode, a.RecordBatches = p.index, p.code, []byte{} // some clients fail on null
	a.LogStartOffset, a.HighWatermark, a.LastStableOffset = p.has.first, p.has.high, p.has.stable
	a.PreferredReadReplica, p.reported = p.nearer, p.has
	if p.gaps != nil {
		a.UnknownTags.Set(gaps.Tag, p.gaps.Append(nil))
		addKeyNotes(f.conn.View(), p.log.Partition(), &a.UnknownTags)
	}
	if len(p.shared) > 0 {
		a.RecordBatches = f.shared.add(f.bytes[:p.to], p.from, p.shared, flexible)
	} else if p.to > p.from {
		a.RecordBatches = f.bytes[p.from:p.to]
	}
	if n := len(response.Topics); n == 0 || response.Topics[n-1].Topic != p.topic || response.Topics[n-1].TopicID != p.id {
		response.Topics = append(response.Topics, kmsg.FetchResponseTopic{Topic: p.topic, TopicID: p.id})
	}
	topic := &response.Topics[len(response.Topics)-1]
	topic.Partitions = append(topic.Partitions, a)
}
