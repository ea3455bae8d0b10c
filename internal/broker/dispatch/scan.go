package dispatch

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/internal/api/when"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

const (
	// A queue is scanned ahead of its workers until its backlog has so many messages or bytes. Its figures count all later
	// messages as ready, whenever they are due.
	lookaheadMessages = 1 << 20
	lookaheadBytes    = 256 << 20
	// The backlog of an ordered queue has a run for nearly each message, so it is kept shorter.
	lookaheadOrdered = 1 << 15
	// lookaheadTight takes its place while the queues of the shard have half of their limit. The rest is for the messages that
	// cannot stay unscanned, such as dead letters.
	lookaheadTight = 1 << 6
	// neglectedAfter is how long a pinned message may be ready in a queue without takes, before that is no longer scanned ahead.
	// It would pin each delayed message of its topic for ever.
	neglectedAfter = 7 * 24 * time.Hour
	// scanningMax bounds the dispatchers of a node that scan ahead at a time.
	scanningMax = 2

	// The scans of a node share scannedRunsMax until their ops end, because one waiting worker starts a scan in each partition.
	// Each has at least scanRunsMin, so that none waits for another.
	scannedRunsMax, scanRunsMin = 8 * queue.ScanRunsMax, 1 << 6

	scanReadBytes = 1 << 20
	scanReadsMax  = 8 // for one op
)

// lookahead returns the number of messages that should be scanned although no worker asks for them.
func (d *dispatcher) lookahead(stats *partition.Snapshot) uint64 {
	wanted := max(d.lacking(&d.status, stats), d.scanTo-min(d.scanTo, d.status.Next))
	return min(wanted, d.unscanned(stats))
}

// lacking returns the number of messages by which a backlog is shorter than the keeper wants it.
func (d *dispatcher) lacking(status *queue.Status, stats *partition.Snapshot) uint64 {
	enough := uint64(min(lookaheadMessages, lookaheadBytes/(stats.MeanSize()+1)+1))
	switch {
	case d.service.isNeglected(status, neglectedAfter):
		return 0
	case d.isTight(stats):
		enough = min(enough, lookaheadTight)
	case d.source.Queue.Own.Ordered:
		enough = min(enough, lookaheadOrdered)
	}
	return enough - min(enough, status.Messages[queue.Backlog])
}

// isTight reports whether the backlog must be short. Only the primary's node is sure to know, and there the keeper runs. The
// primary cuts the scans of the others if they exceed the queue's share.
func (d *dispatcher) isTight(stats *partition.Snapshot) bool {
	most := d.service.cfg.ShardBytesMax
	return d.source.Queue.Own.Ordered && most > 0 && stats.Shard.QueueBytes >= most/2
}

// AwaitLookahead returns a status in which the messages that have been sent are scanned, as far as the keeper would scan them soon.
func (c Caller) AwaitLookahead(source Source) (queue.Status, galgo.Code) {
	status, code := c.Status(source)
	if code != galgo.CodeOK {
		return status, code
	}
	c.service.mu.Lock()
	d := c.service.dispatcherOf(source)
	stats := d.stats()
	to := status.Next + d.lacking(&status, &stats)
	c.service.mu.Unlock()
	return c.AwaitScan(source, to)
}

// AwaitScan has a source scanned up to an offset, so that steps can find the messages before it. Status.Next is lower only if the
// partition ends before, the queue is full, or it cannot read so far, as in an open transaction. After a failure the status is the last one, if any.
func (c Caller) AwaitScan(source Source, to uint64) (status queue.Status, _ galgo.Code) {
	_, span, code := c.fetcher.Peek(c.ctx, source.Partition, galgo.FromLast(), false)
	if code != galgo.CodeOK {
		return status, code
	}
	to = min(to, endOf(span, c.fetcher.View().QueueSettings(source.Queue).Uncommitted))
	for deadline := c.now().Add(c.service.cfg.Timeout); ; {
		now, code := c.Status(source)
		if code != galgo.CodeOK {
			return status, code
		}
		if status = now; status.Next >= to || status.Full {
			return status, galgo.CodeOK
		}
		c.service.scanTo(source, to)
		if !clock.Sleep(c.ctx, c.service.cfg.Clock, retryMin) || c.now().After(deadline) {
			return status, galgo.CodeTransientNotAccepted
		}
	}
}

func (s *Service) scanTo(source Source, to uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.dispatcherOf(source)
	d.scanTo, d.kept = max(d.scanTo, to), true
	d.wake()
}

func (s *Service) isNeglected(status *queue.Status, period time.Duration) bool {
	return max(status.ReadySince, status.UsedAt/1000) < uint64(s.cfg.Clock.Now().Add(-period).UnixMilli())
}

// scan reads new messages for an op, if the workers or the keeper want more than the backlog has.
func (r *runner) scan(op *queue.Op, stats *partition.Snapshot) {
	s, now := r.service, r.clock.Now()
	if !r.loaded.Swap(false) && now.Before(r.scanAfter) && r.scanFailure != galgo.CodeOK || r.failure != galgo.CodeOK {
		return
	}
	r.stopLoadWatch()
	s.mu.Lock()
	wanted, asked, ahead := r.demand(stats), r.scanTo-min(r.scanTo, r.status.Next), 0
	wanted -= min(wanted, r.status.Messages[queue.Backlog])
	if wanted == 0 && r.kept && len(r.calls) == 0 && r.lookahead(stats) > 0 {
		if r.scanAfter = now.Add(10 * retryMin); s.scanning < scanningMax {
			wanted, ahead = 1, 1 // One read at a time does not keep workers waiting.
		}
	}
	if s.scanning += ahead; r.unscanned(stats) == 0 {
		r.scanFailure = galgo.CodeOK
	}
	s.mu.Unlock()
	// A node that is behind has acknowledged a send which its statistics lack. The read waits for it.
	if wanted == 0 || r.unscanned(stats) == 0 && (!stats.Behind || r.status.Full) {
		return
	}
	found := scanner{Scan: queue.Scan{From: r.status.Next, To: r.status.Next}, ordered: r.settings.Ordered, backlogMax: queue.End}
	if r.isTight(stats) {
		found.backlogMax = max(wanted, asked, lookaheadTight)
	}
	found.runsMax = min(max(int(scannedRunsMax-s.scannedRuns.Load())/4, scanRunsMin), queue.ScanRunsMax)
	r.holdRuns(found.runsMax)
	r.fetcher.LacksCold = false
	code := r.readNew(&found, wanted, stats, ahead == 0 && r.status.Available == 0 && r.scanFailure == galgo.CodeOK)
	if found.To > found.From {
		r.confirmHiddenKeys(&found, &op.Rules)
		op.Scan = found.Scan
	}
	r.holdRuns(len(op.Scan.Runs))
	if code != galgo.CodeOK {
		r.scanAfter = r.clock.Now().Add(10 * retryMin)
	}
	s.mu.Lock()
	s.scanning -= ahead
	r.scanFailure = code
	r.scanIsCold = code != galgo.CodeOK && r.fetcher.LacksCold
	s.mu.Unlock()
}

// holdRuns sets the runner's part of Service.scannedRuns.
func (r *runner) holdRuns(runs int) {
	if runs != r.heldRuns {
		r.service.scannedRuns.Add(int64(runs - r.heldRuns))
		r.heldRuns = runs
	}
}

// readNew waits for the object store only briefly, and only while it has found nothing, because all calls of the source wait too.
func (r *runner) readNew(found *scanner, wanted uint64, stats *partition.Snapshot, mayWait bool) (code galgo.Code) {
	ctx, cancel := r.untilChangesWait()
	defer cancel()
	attempt := func() galgo.Code { return r.readInto(ctx, found, wanted, stats) }
	loads := r.fetcher.TryCold(func() { code = attempt() })
	switch {
	case code != galgo.CodeTransientNotAccepted || len(loads) == 0:
	case found.To > found.From:
		return galgo.CodeOK
	case mayWait:
		wanted = 1
		if code, _ = r.fetcher.RetryCold(ctx, fetch.BriefWait, attempt); code == galgo.CodeTransientNotAccepted && found.To > found.From {
			return galgo.CodeOK
		}
	default: // The cache keeps the block until the next scan, and other readers may wait for that memory.
		r.stopLoadWatch = sync.OnceFunc(r.fetcher.WatchLoads(loads, func() {
			r.loaded.Store(true)
			r.signal.Notify()
		}))
	}
	return code
}

func (r *runner) readInto(ctx context.Context, found *scanner, wanted uint64, stats *partition.Snapshot) galgo.Code {
	mean := stats.MeanSize() + 1
	charge, capacity, ok := r.fetcher.Reserve(ctx, mean, min(scanReadBytes, mean*int64(min(r.unscanned(stats)+1, scanReadBytes))))
	if !ok {
		return galgo.CodeTransientNotAccepted
	}
	defer r.fetcher.ResponsePool().Release(charge)
	log := fetch.ServerLog(r.source.Partition)
	log.PassThrough, log.Uncommitted = compression.None.Only(), r.settings.Uncommitted
	for range scanReadsMax {
		from := found.To
		r.waiter.Begin()
		span, code := r.fetcher.ReadLog(ctx, &log, fromOffset(&log, from), queue.LeasedMax, int(min(capacity, scanReadBytes)), found.addMessages)
		if code != galgo.CodeOK {
			return code
		}
		end := endOf(span, log.Uncommitted) - log.Base()
		if found.To == from { // The remaining offsets have no messages.
			found.To = max(from, end)
		}
		if found.To >= end || found.backlog >= wanted || found.isFull() {
			break
		}
	}
	return galgo.CodeOK
}

// untilChangesWait returns a context that ends a slow scan when acknowledgements wait behind it. Their leases run on meanwhile.
func (r *runner) untilChangesWait() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(r.ctx)
	var check func()
	check = func() {
		r.service.mu.Lock()
		defer r.service.mu.Unlock()
		if r.hasChanges() {
			cancel()
		} else if ctx.Err() == nil {
			r.clock.AfterFunc(changesTimeout, check)
		}
	}
	first := r.clock.AfterFunc(changesTimeout, check)
	return ctx, func() { first.Stop(); cancel() }
}

func fromOffset(log *fetch.Log, offset uint64) galgo.PollingStrategy {
	return galgo.FromOffset(log.Base() + offset)
}

// scanner turns messages into the runs of a scan.
type scanner struct {
	queue.Scan
	ordered bool
	backlog uint64
	header  HeaderFinder
	parsed  record.Record

	runsMax    int
	backlogMax uint64 // messages

	// Neighbours often have the same time of delivery.
	lastHeader []byte
	lastRun    queue.Run
}

func (s *scanner) isFull() bool { return len(s.Runs) >= s.runsMax || s.backlog >= s.backlogMax }

func (s *scanner) addMessages(m *fetch.Messages) {
	for b, frames := range m.Batches {
		if frames == nil && !s.isFull() {
			s.addRecords(b)
		}
		for it := batch.FramesIn(frames); it.Next() && !s.isFull(); {
			headers := it.Frame().UserHeaders()
			if s.ordered {
				s.parsed.Read(headers)
			}
			key := s.hashOf(s.parsed.Key)
			if s.ordered && fetch.MayHideKey(s.parsed.Key, it.Frame().ID()) {
				key = queue.AnyKey
			}
			s.add(b.BaseOffset()+uint64(it.Frame().OffsetDelta()), 1, key, s.header.In(headers))
		}
	}
}

// addRecords adds a batch of Kafka's records that is not compressed.
func (s *scanner) addRecords(b batch.Batch) {
	described, body := b.Compressed()
	if !s.header.search(body) && !s.ordered {
		s.add(b.BaseOffset(), uint64(b.MessageCount()), 0, nil)
		return
	}
	records := record.NewScanner(body, described.BaseTime)
	for i := range uint64(b.MessageCount()) {
		next := records.Next()
		s.add(b.BaseOffset()+i, 1, s.hashOf(next.Key), s.header.inRecord(&next))
	}
}

func (s *scanner) hashOf(key []byte) uint64 {
	if !s.ordered {
		return 0
	}
	return queue.HashKey(key)
}

// add adds consecutive messages with the same key and header.
func (s *scanner) add(from, count, key uint64, header []byte) {
	if from+count <= s.To || s.isFull() {
		return
	}
	if !bytes.Equal(header, s.lastHeader) {
		s.lastHeader, s.lastRun = append(s.lastHeader[:0], header...), runOf(header)
	}
	run := s.lastRun
	run.From, run.To, run.Key = max(from, s.To), from+count, key
	if s.Runs, s.To = queue.AppendRun(s.Runs, run), run.To; run.State == queue.Backlog {
		s.backlog += run.Len()
	}
}

// runOf returns the state of a new message with the given value of galgo.HeaderDeliverAt.
func runOf(header []byte) queue.Run {
	at, err := ParseDeliverAt(string(header))
	switch {
	case err != nil:
		return queue.Run{State: queue.Dead, Cause: queue.BadSchedule, Reason: err.Error()}
	case at == 0:
		return queue.Run{}
	}
	return queue.Run{State: queue.Scheduled, Time: at}
}

// ParseDeliverAt returns the time of a value of galgo.HeaderDeliverAt in ms, or 0 if it is blank or not after 1970. A time without a
// zone is an error, because the server's zone need not be the producer's.
func ParseDeliverAt(value string) (ms uint64, _ error) {
	text := cmp.Or(strings.Trim(value, " \t\r\n\""), "0")
	if whole, fraction, _ := strings.Cut(text, "."); whole != "" && strings.Trim(whole+fraction, "0123456789") == "" {
		if µs, err := when.Parse("", whole, time.Time{}); err == nil {
			if len(whole) <= 11 { // seconds, as Python gives them
				rest, _ := time.ParseDuration("0." + fraction + "s")
				µs += uint64(rest.Microseconds())
			}
			return (µs + 999) / 1000, nil
		}
	} else if t, ok := when.ParseZoned(text); ok {
		return min(uint64(max(t.Add(time.Millisecond-1).UnixMilli(), 0)), queue.TimeMax), nil
	}
	return 0, fmt.Errorf("the header %s is %.32q, want a time with its zone, such as 2030-01-31T09:00:00Z, or the digits of a Unix time", galgo.HeaderDeliverAt, value)
}
