package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/sys/clock"
)

const (
	// A large source gets a longer interval than roundInterval, so that its rounds take a small part of the time.
	roundInterval    = time.Second
	roundIntervalMax = 30 * time.Second
	roundPerOffset   = 500 * time.Microsecond // for each watermark and commit
	// slowInterval is that of ACLs, schemas and promoted topics, and of recording that an idle mirror is complete.
	slowInterval = 10 * time.Second
	// stuckAfter is how long a round may come no closer to its watermarks before that is reported.
	stuckAfter = time.Minute
)

var errNoPoint = errors.New("the source has told none, or has removed records of it before they were copied; after a minute they go on without one")

// coordinator is the part of a mirror that runs on the metadata primary. Two may run at a time; see publishRound.
type coordinator struct {
	topicCopier
	service       *Service
	findings      *findings
	prerequisites *prerequisites
	// A copy that is always behind reaches only the oldest round. The newest ends the wait for records that the source has lost.
	oldest, newest *round
	published      *round
	advanced       time.Time // when the oldest has last come closer
}

func (c *coordinator) run(ctx context.Context) {
	for ctx.Err() == nil {
		if m, exists := c.Backend.View().Mirrors().Get(c.mirror.ID); !exists || m.Promoted {
			c.findings.post(jobRounds, nil, nil)
			c.findings.post(jobUngrouped, nil, nil)
			c.findings.post(jobCommits, nil, nil)
			return
		}
		r, err := readRound(ctx, &c.topicCopier, false)
		if err != nil {
			err = fmt.Errorf("topics and commits: %w", err)
		} else if c.newest = r; c.oldest == nil {
			c.oldest, c.advanced = r, c.Clock.Now()
		}
		if err == nil {
			c.findings.post(jobUngrouped, r.ungrouped, nil)
		}
		if err == nil && r.queues.err != nil {
			err = fmt.Errorf("queues and share groups: %w", r.queues.err)
		}
		c.findings.post(jobRounds, r.omissions, err)
		work := time.Duration(len(r.partitions)+len(r.commits)+len(r.queues.wanted))*roundPerOffset + time.Duration(r.queues.bytes)*roundPerQueueByte
		next := c.Clock.Now().Add(min(roundInterval+work, roundIntervalMax))
		for c.publishReached(ctx); c.Clock.Now().Before(next) && clock.Sleep(ctx, c.Clock, c.lookInterval()); {
			c.publishReached(ctx)
		}
	}
}

// lookInterval grows with the round that waits, because each look has the nodes list their partitions.
func (c *coordinator) lookInterval() time.Duration {
	if c.oldest == nil {
		return lookInterval
	}
	return lookInterval + time.Duration(len(c.oldest.partitions))*roundPerOffset/4
}

func (c *coordinator) publishReached(ctx context.Context) {
	for _, r := range slices.Compact([]*round{c.newest, c.oldest}) {
		if r == nil {
			return
		}
		missing := r.missing
		reached := r.isReached(c.Options) && r.isConfirmed(ctx, c.service, c.mirror.ID)
		valid := r.isValid(c.Backend.View())
		if valid && !reached {
			if r == c.oldest {
				c.watchProgress(r, r.missing != missing)
			}
			continue
		}
		if c.findings.post(jobWatermarks, nil, nil); valid {
			c.publish(ctx, r)
		}
		if r == c.newest {
			c.newest = nil
		}
		c.oldest, c.advanced = c.newest, c.Clock.Now()
		return
	}
}

func (c *coordinator) watchProgress(r *round, closer bool) {
	var err error
	if now := c.Clock.Now(); closer {
		c.advanced = now
	} else if now.Sub(c.advanced) > stuckAfter && r.reached < len(r.partitions) { // Otherwise fetches fail, which the importers report.
		err = fmt.Errorf("commits wait until %v reaches offset %d; if it has no lag, a transaction is open there at the source", r.partitions[r.reached], r.watermarks[r.reached])
	}
	c.findings.post(jobWatermarks, nil, err)
}

func (c *coordinator) publish(ctx context.Context, r *round) {
	if err := r.checkPoint(ctx, c.link); err != nil || r.wouldCostPoint(c.Backend.View(), c.mirror.ID) {
		c.findings.post(jobCommits, nil, fmt.Errorf("commits wait for a consistent point: %w", cmp.Or(err, errNoPoint)))
		return
	}
	last := c.published
	isNews := last == nil || !slices.Equal(r.commits, last.commits) || !slices.Equal(r.watermarks, last.watermarks) ||
		!slices.Equal(r.queues.wanted, last.queues.wanted) || r.began.Sub(last.began) >= slowInterval
	completes := r.isWhole() && isNews
	if isNews {
		err := c.prerequisites.await(ctx)
		if err != nil {
			c.findings.post(jobCommits, nil, err)
			return
		}
	}
	err := c.publishRound(ctx, r, func(_ *metadata.View, m *mirrors.Mirror) mirrors.Change {
		if completes && m.CompleteAt != r.at() && !r.isOvertaken(m) {
			return mirrors.Complete{Version: m.Version, At: r.at()}
		}
		return nil
	})
	if err == nil && completes {
		c.published = r
	}
	if err = cmp.Or(err, c.withdrawnRight(r)); err != nil {
		err = fmt.Errorf("commits: %w", err)
	}
	c.findings.post(jobCommits, append(omissionsOf(r.conflicts), r.queues.omissions()...), err)
}

// withdrawnRight is reported as a delay, because no alert shows an omission, and the copied commits of that group grow old.
func (c *coordinator) withdrawnRight(r *round) error {
	copied := c.Backend.View().CopiedGroups(c.mirror.ID)
	for _, denied := range deniedOf(r.groups) {
		if _, found := slices.BinarySearch(copied, denied.Group); found {
			return fmt.Errorf("%s, or delete that group here; other groups go on", denied.Reason)
		}
	}
	return nil
}
