// Package fetch reads messages from partitions: by offset or time, with long polling and read-ahead, and merged by
// time across the partitions of a topic. It knows nothing of stored offsets or of group membership.
//
// The backend only plans a read; the bytes are read here, on the goroutine of the request, so a slow disk never blocks
// a shard's event loop. A read that finds corruption waits for the repair and fails if the repair does not succeed:
// corrupt messages never look like the end of a partition.
package fetch

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/backend"
	"galgo/internal/broker/access"
	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/broker/quota"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

const (
	// stalePlansMax bounds how often one read is planned again because its files were deleted before they were read.
	stalePlansMax = 3
	// repairsMax bounds how many repairs of corrupt ranges one read waits for.
	repairsMax = 64
)

// Config holds what the fetchers of a node share.
type Config struct {
	Backend       backend.Backend
	Self          membership.NodeID
	Clock         clock.Clock
	Limits        *limits.Registry
	Quotas        *quota.Meter
	Memory        *limits.MemoryPool // is charged for the messages that responses hold
	Decompression *compression.Pool
	Cold          partition.ColdSource
	Warn          func(message string, attrs ...slog.Attr)
	// ReadAheadMax is how many connections may read ahead at a time; 0 means half of the CPUs. Read-ahead only helps
	// while a CPU is idle. On a busy machine it costs a tenth of the throughput, because the messages have left the CPU
	// cache by the time they are sent.
	ReadAheadMax int
	// ReadMemory is the part of Memory for what reads in progress load from files. It may be nil.
	ReadMemory *limits.MemoryPool
}

// Service creates the fetchers of a node. It is safe for concurrent use.
type Service struct {
	access     *access.Service
	cfg        Config
	readAheads *semaphore.Weighted // never waited for
	keys       keyChecks
	jobKeys    jobChecks
	samples    keySamples
	scanners   sync.Map     // user id to *scanner
	unfinished atomic.Int64 // bytes; see complete
}

func New(cfg Config) *Service {
	return &Service{
		access: access.New(cfg.Clock, cfg.Warn), cfg: cfg,
		readAheads: semaphore.NewWeighted(int64(cmp.Or(cfg.ReadAheadMax, max(runtime.NumCPU()/2, 1)))),
	}
}

// Fetcher reads for one connection. Only the goroutine that serves its requests may use it.
type Fetcher struct {
	// Host is that of the client, or zero.
	Host netip.Addr
	// LacksCold is set when a read has to wait for the object store, so that a refusal can name that. The owner clears it.
	LacksCold bool

	service   *Service
	backend   backend.Backend
	waiter    *await.Waiter
	ahead     readAhead
	responses *limits.MemoryPool
	overQuota error
	scanned   int64    // bytes; see Paced
	payer     *scanner // during Metered
	cold      coldState
	remains   bool // during WithRemains
}

// NewFetcher returns a fetcher whose reads have the timeout of the waiter.
func (s *Service) NewFetcher(w *await.Waiter) Fetcher {
	return Fetcher{service: s, backend: s.cfg.Backend, waiter: w, responses: s.cfg.Memory}
}

// Access returns the source of the clients' views.
func (s *Service) Access() *access.Service { return s.access }

// View returns the metadata as it decides for the client. Any goroutine may call it and ViewOf.
func (f *Fetcher) View() *metadata.View { return f.ViewOf(f.backend.View()) }

// ViewOf is View for given metadata.
func (f *Fetcher) ViewOf(view *metadata.View) *metadata.View {
	return f.service.access.From(view, f.Host)
}

// ResponsePool returns the pool that the responses of the connection are charged to.
func (f *Fetcher) ResponsePool() *limits.MemoryPool { return f.responses }

// Reserve takes memory for a response that can be shortened. See limits.MemoryPool.AcquireResponse.
func (f *Fetcher) Reserve(ctx context.Context, least, expected int64) (charge, capacity int64, ok bool) {
	defer f.waiter.Waits().Start().Stop()
	return f.service.cfg.Memory.AcquireResponse(ctx, least, expected, func() {
		f.waiter.Flush()
		f.DropReadAhead()
	})
}

// TryReserve is Reserve, but fails where that would wait.
func (f *Fetcher) TryReserve(least, expected int64) (charge, capacity int64, ok bool) {
	return f.service.cfg.Memory.TryAcquireResponse(least, expected)
}

// Stats returns the statistics of a partition, as backend.Backend does. If they are an outdated copy from another node, it
// first waits for a new one.
func (f *Fetcher) Stats(ctx context.Context, group uint64) (_ partition.Snapshot, ok bool) {
	stats, ok := f.backend.Stats(group)
	if stats.Remote && stats.Behind {
		// Even if the wait fails, the node may have got a replica meanwhile.
		await.True(ctx, f.waiter, func(done func(bool)) { f.backend.AwaitStats(group, done) })
		return f.backend.Stats(group)
	}
	return stats, ok
}

// retained returns the bound on counts of messages that the statistics of a partition give.
func retained(f *partition.Snapshot) position.Retained {
	if f.Unknown {
		return position.Retained{}
	}
	return position.Retained{Messages: f.Messages, End: f.HighWatermark()}
}

// Span is the offsets of a partition from First up to, but not including, End.
type Span struct {
	Generation uint64 // of the last purge, which restarts the offsets
	First, End uint64
	Beyond     partition.Beyond
}

// StableOffset returns the offset at which the oldest open transaction begins, or else HighWatermark.
func (s Span) StableOffset() uint64 { return s.End + s.Beyond.Aborted }

// HighWatermark returns the offset of the next batch.
func (s Span) HighWatermark() uint64 { return s.End + s.Beyond.Total() }

// WithRemains lets the reads of do find the messages that only queues keep beyond retention; see partition.PollRequest.
// It must not be called within Overlap.
func (f *Fetcher) WithRemains(do func()) {
	f.remains = true
	defer func() { f.remains = false }()
	do()
}

// Peek returns where a poll would begin; galgo.PollLast means the end of the partition. It reads a message only to
// search for a time, or if withTime asks for the time of the first message.
func (f *Fetcher) Peek(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy, withTime bool) (position.Spot, Span, galgo.Code) {
	return f.PeekAs(ctx, p, backend.PollRequest{Strategy: from, SkipRemains: !f.remains}, withTime)
}

// PeekAs is Peek for a poll that may also read uncommitted messages, or remains.
func (f *Fetcher) PeekAs(ctx context.Context, p *metadata.Partition, request backend.PollRequest, withTime bool) (s position.Spot, span Span, code galgo.Code) {
	from := request.Strategy
	if withTime || from.Kind == galgo.PollFromTimestamp {
		request.Count = 1
	}
	span, code = f.scan(ctx, p, request, compression.All, func(m *Messages) { s.Offset, s.Time = m.First, batch.Batch(m.Chunks[0]).BaseTimestamp() })
	if s.End = span.End; request.Uncommitted {
		s.End = span.HighWatermark()
	}
	switch {
	case s.Time > 0:
	case from.Kind == galgo.PollFirst:
		s.Offset = span.First
	case from.Kind == galgo.PollFromOffset:
		s.Offset = min(max(from.Value, span.First), s.End)
	default:
		s.Offset = s.End
	}
	return s, span, code
}

// scan reads without a consumer. It checks no permission and charges no memory. use is called if there are messages, a tally or a range of times,
// and needs Messages.Keep to keep them. Batches of records with a codec in passThrough stay compressed. A read that
// lacks cold messages returns the span with its error.
func (f *Fetcher) scan(ctx context.Context, p *metadata.Partition, request backend.PollRequest, passThrough compression.Codecs, use func(*Messages)) (span Span, code galgo.Code) {
	f.RetryCold(ctx, ColdWait, func() galgo.Code {
		span, code = f.scanOnce(ctx, p, request, passThrough, use)
		return code
	})
	return span, code
}

func (f *Fetcher) scanOnce(ctx context.Context, p *metadata.Partition, request backend.PollRequest, passThrough compression.Codecs, use func(*Messages)) (Span, galgo.Code) {
	m := newMessages(f.service.cfg.Memory, 0)
	defer func() {
		if !m.kept {
			m.release()
		}
	}()
	request.Group, request.Kind, request.Plan = p.Group, galgo.ConsumerSingle, &m.plan
	code, err := f.read(ctx, &request, nil, partition.Decompression{PassThrough: passThrough}, m)
	if _, pending := errors.AsType[*partition.Pending](err); pending {
		if m.plan.Generation != p.PurgeGeneration {
			return Span{}, galgo.CodeTransientNotAccepted
		}
		return m.Span(), f.readFailed(p, m, err)
	}
	if err != nil {
		code = cmp.Or(f.readFailed(p, m, err), galgo.CodeTransientNotAccepted)
	}
	if code != galgo.CodeOK {
		return Span{}, code
	}
	if m.plan.Generation < p.PurgeGeneration { // These messages are purged, and new ones will reuse their offsets.
		return Span{}, galgo.CodeTransientNotAccepted
	}
	span := m.Span()
	if m.Count > 0 {
		f.scanned += int64(max(m.Bytes, scanCostMin))
	}
	if m.Count > 0 || m.plan.Tally != nil || request.SkipsOlder {
		use(m)
	}
	return span, galgo.CodeOK
}

// read gets a plan from the backend and reads its messages. It plans again if a file was deleted in between, or if a
// batch is corrupt, in which case the backend repairs it first. After CodeOK the caller must call endPoll.
func (f *Fetcher) read(ctx context.Context, request *backend.PollRequest, resolve Resolver, decompression partition.Decompression, into *Messages) (code galgo.Code, err error) {
	decompression.Pool = f.service.cfg.Decompression
	request.PassThrough = decompression.PassThrough
	abandoned := *request
	endAbandoned := func(late backend.PollReply) {
		if late.Code == galgo.CodeOK {
			abandoned.Handle = late.Handle
			f.endPoll(&abandoned, 0, false)
		}
	}
	request.Suspect = nil
	for try, stale := 0, 0; try < repairsMax; try++ {
		if try > 0 {
			f.endPoll(request, 0, false)
		}
		reply, ok := await.Call(ctx, f.waiter, func(done func(backend.PollReply)) { f.plan(*request, resolve, done) }, endAbandoned)
		if !ok {
			into.abandoned = true
			return galgo.CodeTransientNotAccepted, nil
		}
		if reply.Code != galgo.CodeOK {
			return reply.Code, nil
		}
		request.Handle = reply.Handle
		into.plan.Decompression, into.plan.Now = decompression, f.service.cfg.Clock.Now()
		into.plan.Cold = f.cold.sourceOf(f.service.cfg.Cold)
		if f.ahead.serve(into) {
			return galgo.CodeOK, nil
		}
		disk := f.waiter.Waits().Start()
		request.Suspect, err = into.read(f.service.cfg.ReadMemory)
		if disk.Stop(); into.Count > 0 {
			f.cold.pause = 0
		}
		if errors.Is(err, partition.ErrStale) {
			stale++
			if stale < stalePlansMax {
				continue
			}
		}
		if request.Suspect == nil {
			return galgo.CodeOK, err
		}
	}
	f.endPoll(request, 0, false)
	return galgo.CodeTransientNotAccepted, nil // Each attempt has repaired a range, so a retry gets further.
}

func (f *Fetcher) plan(request backend.PollRequest, resolve Resolver, done func(backend.PollReply)) {
	if resolve != nil {
		var code galgo.Code
		request.Strategy, code = resolve.Resolve(request)
		if code != galgo.CodeOK {
			done(backend.PollReply{Code: code})
			return
		}
	}
	f.backend.Poll(request, done)
}

// endPoll reports the last offset that a group member is about to receive. It returns false if the member has lost the
// partition and must not get the messages.
func (f *Fetcher) endPoll(request *backend.PollRequest, last uint64, delivered bool) bool {
	return request.Kind != galgo.ConsumerGroup || f.backend.Polled(*request, last, delivered)
}

// readFailed logs a disk error. Corruption fails the poll; any other error makes it empty, unless the cold tier or the memory has caused it.
func (f *Fetcher) readFailed(p *metadata.Partition, m *Messages, err error) galgo.Code {
	if load, pending := errors.AsType[*partition.Pending](err); pending {
		f.LacksCold = true
		f.cold.missed = append(f.cold.missed, load)
		return galgo.CodeTransientNotAccepted
	}
	if errors.Is(err, partition.ErrNoMemory) || errors.Is(err, partition.ErrStale) && m.plan.HasUploads() {
		return galgo.CodeTransientNotAccepted
	}
	f.service.cfg.Warn("cannot read messages for a poll, so the client gets an error or no messages; check the disk, and run galgo cluster status to see corrupt files", slog.Uint64("group", p.Group), slog.String("error", err.Error()))
	if _, corrupt := errors.AsType[*partition.CorruptionError](err); corrupt {
		return galgo.CodeCannotReadMessage
	}
	m.empty(p.ID)
	return galgo.CodeOK
}

// FindServedTopic is FindTopic for a request about messages or offsets. A topic that is being restored may still lack
// partitions, groups, messages and offsets, and any definite response would make a client give up or reset its position.
func FindServedTopic(view *metadata.View, stream, topic galgo.Identifier) (*metadata.Topic, galgo.Code) {
	t, code := FindTopic(view, stream, topic)
	if code == galgo.CodeOK && view.IsRestoring(t) {
		return nil, galgo.CodeTransientNotAccepted
	}
	return t, code
}

// FindTopic is metadata.View.Topic with a code in place of the error.
func FindTopic(view *metadata.View, stream, topic galgo.Identifier) (*metadata.Topic, galgo.Code) {
	t, err := view.Topic(stream, topic)
	if err == nil {
		return t, galgo.CodeOK
	}
	if code, ok := galgo.CodeOf(err); ok {
		return nil, code
	}
	return nil, galgo.CodeTopicIDNotFound
}
