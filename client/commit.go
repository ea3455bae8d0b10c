package client

import (
	"context"
	"time"

	"galgo"
)

// CommitMode says when a consumer stores its offset at the server.
type CommitMode uint8

// The commit modes. CommitOnPoll is at-most-once: a crash can skip messages. The others are
// at-least-once: a crash skips none, but messages may be redelivered.
const (
	// CommitOnNext stores the offset of a batch at the next call of Next, and when Run or Close
	// returns. The batch then counts as processed.
	CommitOnNext CommitMode = iota
	// CommitManually stores nothing; call Commit.
	CommitManually
	// CommitEach has Run store the offset of each message before it handles the next one. With Next
	// instead of Run it behaves like CommitOnNext.
	CommitEach
	// CommitAtIntervals stores the offset if CommitInterval has passed since the last commit. It
	// checks after each message of Run and at each call of Next.
	CommitAtIntervals
	// CommitOnPoll makes the server store the offset when it returns the messages. Messages that
	// the consumer then fails to process are skipped.
	CommitOnPoll
)

// commitIntervalDefault is the interval of CommitAtIntervals if none is set.
const commitIntervalDefault = time.Second

// commitPolicy decides when a consumer stores its offset.
type commitPolicy struct {
	mode     CommitMode
	interval time.Duration
	last     time.Time
}

func newCommitPolicy(mode CommitMode, interval time.Duration) commitPolicy {
	if interval <= 0 {
		interval = commitIntervalDefault
	}
	return commitPolicy{mode: mode, interval: interval, last: time.Now()}
}

// dueOnNext reports whether to store the offset of a batch that was processed.
func (c *commitPolicy) dueOnNext() bool {
	return c.mode == CommitOnNext || c.mode == CommitEach || c.passed()
}

// dueOnMessage reports whether to store the offset of one message that was processed.
func (c *commitPolicy) dueOnMessage() bool { return c.mode == CommitEach || c.passed() }

// dueAtEnd reports whether to store the offset when the consumer ends.
func (c *commitPolicy) dueAtEnd() bool { return c.mode != CommitManually && c.mode != CommitOnPoll }

// finish makes the final commit if the mode has one, even if ctx is done. It returns cause, the
// error that ends the consumer.
func (c *commitPolicy) finish(ctx context.Context, cause error, commit func(context.Context) error) error {
	if !c.dueAtEnd() {
		return cause
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_ = commit(ctx) // cause is the more useful error; uncommitted messages are redelivered
	return cause
}

func (c *commitPolicy) passed() bool {
	return c.mode == CommitAtIntervals && time.Since(c.last) >= c.interval
}

func (c *commitPolicy) done() { c.last = time.Now() }

// position is the progress of a consumer in a partition.
type position struct {
	last  uint64 // offset of the last message that was processed
	dirty bool   // last is not stored at the server
}

// mark records that all messages up to offset are processed.
func (p *position) mark(offset uint64) { p.last, p.dirty = offset, true }

// next is where the next poll begins.
func (p *position) next() galgo.PollingStrategy { return galgo.FromOffset(p.last + 1) }
