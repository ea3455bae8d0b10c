//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	countStore             = "count-KSTREAM-AGGREGATE-STATE-STORE-0000000002"
	loadedPartitions       = 3
	paymentsPerTransaction = 12
	// loadPause lets six servers fit on two CPUs. Their cost is in the requests, and not in the records.
	loadPause = time.Second
)

var (
	consumedTopics  = []string{"orders", "payments"}
	producedTopics  = []string{"orders", "payments", "shop.customers", "words"}
	compactedTopics = []string{"shop.customers", countStore + "-changelog"}
)

func lineOf(r *kgo.Record) string {
	return fmt.Sprintf("%s/%d@%d %d %q=%q null=%t %q", r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Value == nil, r.Headers)
}

func (k *kafkaClient) mustRead(topic string) (records []*kgo.Record) {
	k.run.eventually(topic+" can be read", func() (err error) {
		records, _, err = k.read(topic)
		return err
	})
	return records
}

func lastOfEachKey(records []*kgo.Record) []*kgo.Record {
	last := map[string]*kgo.Record{}
	for _, r := range records {
		last[string(r.Key)] = r
	}
	return slices.DeleteFunc(records, func(r *kgo.Record) bool { return last[string(r.Key)] != r })
}

// repeat calls steps, each in its own goroutine and with a pause in between, until stop is called.
func (p *programRun) repeat(pause time.Duration, steps ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(p.ctx)
	var running sync.WaitGroup
	for _, step := range steps {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				step(ctx)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

// writers send to producedTopics, and keep what they were told.
type writers struct {
	sent, transactions int

	mu           sync.Mutex
	acknowledged map[*kgo.Record]time.Time // or committed
	undecided    map[string]bool           // values whose send or commit has failed, and may still have happened
	aborted      int
}

// start returns a function that waits for the last responses, or gives them up.
func (w *writers) start(at *kafkaClient) (stop func(giveUp bool)) {
	p, plain := at.run, at.connect()
	ctx, cancel := context.WithCancel(p.ctx)
	var payer *kgo.Client
	end := p.repeat(loadPause, func(context.Context) {
		for _, r := range w.next() {
			plain.Produce(ctx, r, func(r *kgo.Record, err error) {
				if w.note(err, r); err != nil && ctx.Err() == nil {
					p.cancel(fmt.Errorf("send to %s: %w", r.Topic, err))
				}
			})
		}
	}, func(context.Context) {
		for ctx.Err() == nil { // After a failure, only the next producer ends the transaction.
			if payer == nil {
				payer, _ = kgo.NewClient(slices.Concat(at.options, []kgo.Opt{kgo.TransactionalID("payer"), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.WithContext(ctx)})...)
				context.AfterFunc(ctx, payer.Close)
			}
			if w.pay(ctx, payer) == nil {
				return
			}
			payer = nil
			time.Sleep(100 * time.Millisecond)
		}
	})
	context.AfterFunc(ctx, plain.Close)
	return func(giveUp bool) {
		defer cancel()
		if giveUp {
			cancel()
		}
		end()
		p.check(plain.Flush(p.ctx))
	}
}

func (w *writers) next() (records []*kgo.Record) {
	for range 60 {
		w.sent++
		n, id := w.sent, fmt.Sprint(w.sent)
		order, customer, word := keyed("orders", id, "order-"+id), keyed("shop.customers", fmt.Sprint("customer-", n%50), "version-"+id), keyed("words", id, "rare-"+id)
		order.Timestamp, order.Headers = time.Now().AddDate(-n%3, 0, 0), []kgo.RecordHeader{{Key: "id", Value: []byte(id)}}
		if n%7 == 0 {
			customer.Value = nil
		}
		if n%3 == 0 { // Compaction leaves these, so batches get holes.
			customer.Key = []byte("guest-" + id)
		} else { // Frequent words need the state. A rare one shows a skip, which a repetition could otherwise hide.
			word.Value = fmt.Append(nil, "word-", n%countedWords)
		}
		records = append(records, order, customer, word)
	}
	return records
}

// pay aborts every third transaction.
func (w *writers) pay(ctx context.Context, c *kgo.Client) error {
	w.transactions++
	var records []*kgo.Record
	for i := range paymentsPerTransaction {
		id := fmt.Sprintf("payment-%d-%d", w.transactions, i)
		records = append(records, keyed("payments", id, id))
	}
	if err := errors.Join(c.BeginTransaction(), c.ProduceSync(ctx, records...).FirstErr()); err != nil {
		return err
	}
	if w.transactions%3 == 0 {
		w.aborted++
		return c.EndTransaction(ctx, kgo.TryAbort)
	}
	err := c.EndTransaction(ctx, kgo.TryCommit)
	w.note(err, records...)
	return err
}

func (w *writers) note(err error, records ...*kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range records {
		if err == nil {
			w.acknowledged[r] = time.Now()
		} else {
			w.undecided[string(r.Value)] = true
		}
	}
}

// reader reads consumedTopics at one cluster, in a group or from its own positions.
type reader struct {
	stop      func(giveUp bool)
	committed map[string]time.Time // by value

	mu        sync.Mutex
	positions map[string]map[int32]kgo.Offset
	reads     map[string]int // by value
}

// startReader never resets a position of its own: one that is refused fails the scenario. earlier may be nil.
func startReader(at *kafkaClient, group string, earlier *reader) *reader {
	p, r := at.run, &reader{positions: map[string]map[int32]kgo.Offset{}, reads: map[string]int{}, committed: map[string]time.Time{}}
	for _, topic := range consumedTopics {
		r.positions[topic] = map[int32]kgo.Offset{}
		for i := range int32(loadedPartitions) {
			r.positions[topic][i] = kgo.NewOffset().At(0)
		}
		if earlier != nil {
			maps.Copy(r.positions[topic], earlier.positions[topic])
		}
	}
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(consumedTopics...), kgo.DisableAutoCommit()}
	if group == "" {
		first := maps.Clone(r.positions)
		for topic := range first {
			first[topic] = maps.Clone(first[topic])
		}
		options = []kgo.Opt{kgo.ConsumePartitions(first), kgo.ConsumeResetOffset(kgo.NoResetOffset())}
	}
	alive, cancel := context.WithCancel(p.ctx)
	c := at.connect(append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(loadPause), kgo.WithContext(alive))...)
	end := p.repeat(loadPause/2, func(ctx context.Context) {
		fetches := c.PollFetches(ctx)
		if fetches.EachRecord(r.take); errors.Is(fetches.Err(), kerr.OffsetOutOfRange) {
			p.cancel(fmt.Errorf("a position is refused: %v", fetches.Errors()))
		}
		if group != "" && fetches.NumRecords() > 0 && c.CommitUncommittedOffsets(alive) == nil {
			fetches.EachRecord(func(record *kgo.Record) { r.committed[string(record.Value)] = time.Now() })
		}
	})
	r.stop = func(giveUp bool) {
		defer cancel()
		defer c.Close()
		if giveUp {
			cancel()
		}
		if end(); group != "" && !giveUp {
			p.check(c.CommitUncommittedOffsets(p.ctx))
		}
	}
	return r
}

func (r *reader) take(record *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads[string(record.Value)]++
	r.positions[record.Topic][record.Partition] = kgo.NewOffset().At(record.Offset + 1)
}

// awaitBeyondEnds waits until the reader has a record of each partition that was sent after the call.
func (r *reader) awaitBeyondEnds(at *kafkaClient, topic string) {
	ends, err := at.ends(topic)
	at.run.check(err)
	at.run.eventually("the reader gets new records of "+topic, func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		for i, end := range ends[topic] {
			if position := r.positions[topic][i].EpochOffset().Offset; position <= end.Offset {
				return fmt.Errorf("it is at %d in partition %d, which ended at %d", position, i, end.Offset)
			}
		}
		return nil
	})
}

func (r *reader) snapshot() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.reads)
}
