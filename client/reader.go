package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/record"
)

// maintainInterval is how often a Reader looks for changes of its partitions.
const maintainInterval = 500 * time.Millisecond

// ErrReaderClosed means that the reader was closed.
var ErrReaderClosed = errors.New("client: reader closed")

// Reader reads the records of one or more topics, alone or as a member of a consumer group. It returns those of each
// partition in order. It waits at the server, fetches up to 4 MiB ahead for each topic, or for each share of many topics, and retries through any outage. It
// is not safe for concurrent use.
//
// A reader commits only records that are handled, so after a crash or a lost connection the group may get records again,
// and skips none. It does all its work within its methods: a member that does not return to them within the server's
// consumer_group.rebalancing_timeout loses the partitions that are due to move without a commit.
//
// A reader without a group needs only the permission to poll. A member needs the permission to read the topic.
type Reader struct {
	client *Client
	cfg    ReaderConfig
	topics []*readerTopic

	surveyed   adminapi.SurveyVersion
	hasMatched bool // the first survey is over, so a topic that matches now is new
	// The servers of these connections are of release 0.5.0, which has no survey and fetches each topic apart.
	unsurveyedOn, apartOn uint64

	ctx     context.Context // of the fetches
	cancel  context.CancelFunc
	running sync.WaitGroup
	lanes   []*lane // nil after a change of the partitions
	results chan *fetch
	current *fetch // whose records are being returned; may be nil
	lost    []*LostError

	timer       *time.Timer
	due         atomic.Bool   // maintain must run before the next record
	woken       chan struct{} // capacity 1: due was set
	committedAt time.Time
	maintaining bool

	decoder record.Decoder
	message galgo.Message // points into the current fetch
	decoded galgo.Record  // points into the current fetch
	slabs   recordSlabs
	record  *galgo.Record // the one returned last
	// unhandled is the partition of record, until that is handled. again says that Next must return it once more.
	unhandled *readerPartition
	again     bool
	offset    uint64 // of record, which the program may modify
}

// membership identifies a group in a topic.
type membership struct{ topic, group string }

// NewReader returns a reader. It sends no request before its first use. Call [Reader.Close] when you are done.
//
// A client is one member of a group, so two readers in the same group need two clients.
func NewReader(c *Client, cfg ReaderConfig) (*Reader, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	cfg.CommitInterval, cfg.Partitions = cmp.Or(cfg.CommitInterval, commitIntervalDefault), slices.Clone(cfg.Partitions)
	r := &Reader{client: c, cfg: cfg, results: make(chan *fetch, lanesMax), woken: make(chan struct{}, 1)}
	for _, name := range cfg.Topics {
		_, err := r.addTopic(name, cfg.Start)
		if err != nil {
			r.forgetMemberships()
			return nil, err
		}
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.due.Store(true)
	r.timer = time.AfterFunc(maintainInterval, r.setDue)
	return r, nil
}

func (r *Reader) forgetMemberships() {
	for _, t := range r.topics {
		r.client.readers.members.Delete(membership{t.given, r.cfg.Group})
	}
}

func (r *Reader) setDue() {
	r.due.Store(true)
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

// Next waits for the next record. The next call counts it as handled.
//
// The program may keep and modify the record, unless ReuseRecords is set. It shares an allocation of about 100 KiB with
// its neighbours, so use [galgo.Record.Clone] to keep a few records out of many.
//
// The error is [io.EOF] at the End of the configuration, and a [*LostError] if records were deleted unread. After any
// error Next may be called again.
func (r *Reader) Next(ctx context.Context) (*galgo.Record, error) {
	r.markHandled()
	for {
		switch {
		case r.ctx.Err() != nil:
			return nil, ErrReaderClosed
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case len(r.lost) > 0:
			lost := r.lost[0]
			if r.lost = r.lost[1:]; r.cfg.OnLost == nil {
				return nil, lost
			}
			r.cfg.OnLost(lost)
		case r.due.Load():
			if err := retryOutages(ctx, r.cfg.OnOutage, r.maintain); err != nil {
				return nil, err
			}
		case r.again || r.decodeNext():
			r.again = false
			return r.record, nil
		default:
			if err := r.receive(ctx); err != nil {
				return nil, err
			}
		}
	}
}

// Message returns the last record as it is stored, for an exact copy with [Client.CopyMessages]. Its bytes are valid until
// the reader is asked for the next record.
func (r *Reader) Message() galgo.Message { return r.message }

// markHandled makes the last record part of the next commit, unless the program has refused it.
func (r *Reader) markHandled() {
	if p := r.unhandled; p != nil && !r.again {
		p.handled, p.dirty, r.unhandled = r.offset+1, true, nil
	}
}

// Records yields what [Reader.Next] returns, and ends at the End of the configuration. It goes on after a [*LostError],
// and ends after any other error.
//
// A record counts as handled when the loop continues. If the loop ends at a record, that record is the next one to be
// read, unless [Reader.Commit] was called for it.
func (r *Reader) Records(ctx context.Context) iter.Seq2[*galgo.Record, error] {
	return func(yield func(*galgo.Record, error) bool) {
		defer func() { r.again = r.unhandled != nil }()
		for {
			record, err := r.Next(ctx)
			if _, lost := err.(*LostError); err == io.EOF || !yield(record, err) || err != nil && !lost {
				return
			}
		}
	}
}

// Run calls handle for each record, until handle or the reader returns an error, and returns that error. It returns nil
// at the End of the configuration. A record counts as handled when handle returns nil.
func (r *Reader) Run(ctx context.Context, handle func(context.Context, *galgo.Record) error) error {
	for record, err := range r.Records(ctx) {
		if err == nil {
			err = handle(ctx, record)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Commit stores the group's offsets for all records that the reader has returned, also for the last one, unless it has
// ended Run or a loop over Records. It skips a partition that has moved to another member, which gets those records
// again. Without a group it only counts the last record as handled.
func (r *Reader) Commit(ctx context.Context) error {
	if r.ctx.Err() != nil {
		return ErrReaderClosed
	}
	r.markHandled()
	return r.commitAll(ctx)
}

func (r *Reader) commitAll(ctx context.Context) error {
	if r.cfg.Group == "" {
		return nil
	}
	return commitPartitions(ctx, r.allPartitions())
}

func (r *Reader) allPartitions() (all []*readerPartition) {
	for _, t := range r.topics {
		all = append(all, t.all()...)
	}
	return all
}

// prepare makes sure that the reader knows its partitions.
func (r *Reader) prepare(ctx context.Context) error {
	switch {
	case r.ctx.Err() != nil:
		return ErrReaderClosed
	case r.maintaining || !r.committedAt.IsZero():
		return nil
	}
	return r.maintain(ctx)
}

// Close commits the handled records unless ManualCommit is set, and leaves the group, whose other members then get the
// partitions. If ctx is done already, that takes at most 2 s. The client stays open.
func (r *Reader) Close(ctx context.Context) (err error) {
	if r.ctx.Err() != nil {
		return nil
	}
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
	}
	r.maintaining = true
	err = r.revoke(ctx, r.allPartitions())
	r.timer.Stop()
	r.cancel()
	r.running.Wait()
	err = cmp.Or(err, together(r.topicsThat(func(t *readerTopic) bool { return t.joined }), func(t *readerTopic) error {
		return t.unlessGone(leaveGroup(ctx, r.client, t.key, t.group().ID))
	}))
	r.forgetMemberships()
	return err
}
