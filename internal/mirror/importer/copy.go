package importer

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// The pause of a partition after a failure.
const (
	pauseMin = 50 * time.Millisecond
	pauseMax = 2 * time.Second
)

var errNoWrites = errors.New("its copy takes no writes now; galgo cluster status shows why")

// partitionCopy is a partition that this node leads.
type partitionCopy struct {
	group, base uint64 // Kafka's offsets are above the stored ones by base
	name        source.Partition
	rules       atomic.Pointer[topicRules]
	trimmed     atomic.Uint64 // the first offset of the source as of the last published round
	inRound     atomic.Bool   // a published round has had this partition

	inFlight atomic.Int64 // the bytes of the requests without a result
	valid    atomic.Bool  // Copy was read, and no request has failed since

	// While taken is set, the next fields belong to one task, and otherwise to Importer.Run.
	taken          atomic.Bool
	partition.Copy // after the requests in flight
	freshness      freshness
	leader         source.Leader
	turn           uint64        // when it last got records
	stop           *mirrors.Stop // that is to be recorded
	accepted       *mirrors.Stop
	sourceEnd      uint64
	ready          readyRecords
	thinned        uint64 // see partition.ImportRequest
	notBefore      time.Time

	remainsOf thinning // only for followThinning

	mu       sync.Mutex
	backoff  clock.Backoff
	progress Progress
}

// readyRecords says that the records of a leader below an offset have their prerequisites. Another leader may have other records there.
type readyRecords struct {
	leader source.Leader
	below  uint64
}

// Progress is the state of one partition. Its offsets are the stored ones.
type Progress struct {
	Topic     string
	Partition int32
	Group     uint64
	// Measured means that the source has told its first and its stable offset.
	Measured               bool
	SourceFirst, SourceEnd uint64
	End                    uint64    // committed
	Current                time.Time // see freshness; zero if it is unknown
	// Confirmed is when the source was last asked, and had the history that End belongs to.
	Confirmed time.Time
	// Thinned and ThinnedAt are those of source.Fetched.
	Thinned, ThinnedAt uint64
	// Err has kept it from going on since the time Failing.
	Err     error
	Failing time.Time
}

// Progress yields the partitions that this node leads, by topic.
func (im *Importer) Progress(yield func(Progress) bool) {
	for _, c := range *im.copies.Load() {
		c.mu.Lock()
		p := c.progress
		c.mu.Unlock()
		if p.Topic, p.Partition, p.Group = c.name.Topic, c.name.Index, c.group; !yield(p) {
			return
		}
	}
}

func (c *partitionCopy) hasBegun() bool { return c.Source.Version > 0 }

// wasComplete is false during the first copy. Source.End is the end of the source as of some earlier time.
func (c *partitionCopy) wasComplete() bool { return c.inRound.Load() || c.Next >= c.Source.End }

// toDelete returns the offset below which the copy has messages that it should no longer have, or 0.
func (c *partitionCopy) toDelete() uint64 { return c.Deletable(c.trimmed.Load()) }

func (c *partitionCopy) position() source.Position {
	p := source.Position{Partition: c.name, LeaderEpoch: c.leader.Epoch, Offset: c.base + c.Next, Epoch: source.NoEpoch}
	if c.hasBegun() {
		p.Epoch = c.Source.Epoch
	}
	return p
}

// reset forgets all that the partition has not stored. complete is when the mirror was last complete, or else its creation.
func (c *partitionCopy) reset(state partition.Copy, complete uint64, now time.Time) {
	if c.stop == nil || c.stop.Reason != mirrors.Unverified || state.Source != c.Source { // Otherwise repeated records of M24 would keep the copy from reaching a goal.
		c.freshness = freshness{at: state.Source.Current, retention: state.Source.TombstoneRetention}
	}
	c.Copy, c.stop, c.thinned = state, nil, 0
	c.sourceEnd = max(c.sourceEnd, state.Source.End)
	c.valid.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress.End, c.progress.Confirmed, c.notBefore = state.Next, time.Time{}, now.Add(c.backoff.Last())
	if c.progress.Current.IsZero() {
		c.progress.Current = time.UnixMicro(int64(max(state.Source.Current, complete)))
	}
}

func (c *partitionCopy) fail(now time.Time, err error) {
	c.notBefore = now.Add(c.noteFailure(now, err))
}

// noteFailure returns the pause that is due. Any goroutine may call it.
func (c *partitionCopy) noteFailure(now time.Time, err error) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.progress.Err == nil {
		c.progress.Failing = now
	}
	c.progress.Err = err
	return c.backoff.Next(pauseMin, pauseMax)
}

func (c *partitionCopy) succeed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress.Err = nil
	c.backoff.Reset()
}

func (c *partitionCopy) report(update func(*Progress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	update(&c.progress)
}
