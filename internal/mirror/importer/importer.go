// Package importer copies the records of a mirror into the partitions that this node leads. The numbered rules are those of
// docs/internals/decisions/0051-mirrors.md.
//
// It keeps nothing that a failover could lose: a partition stores its own end and the history that this belongs to, and refuses
// every request that does not continue both (M5).
package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// Limits of one mirror on one node (M17).
const (
	// readBytesMax is divided among the brokers of the source, each of which has one fetch in flight.
	readBytesMax = 48 << 20
	// One response has at most 1/fetchesMin of that, and partitionBytesMax for one partition.
	fetchesMin        = 3
	partitionBytesMax = 4 << 20
	// proposedBytesMax bounds what is proposed and not committed. A partition that cannot commit takes about half of it.
	proposedBytesMax = 16 << 20
	// requestBytesMin is what a small request counts as.
	requestBytesMin = 16 << 10
)

// lookInterval is how often an importer looks which partitions this node leads, unless they are thousands.
const lookInterval = 200 * time.Millisecond

// Local is the node's engine. No done function may wait.
type Local interface {
	Leads(group uint64) bool
	CopyOf(group uint64, done func(c partition.Copy, ok bool))
	// Import commits a request. Those for one group keep their order.
	Import(req partition.ImportRequest, done func(error))
	CheckImportSpace(n uint64) error
	HoldFrom(group, sourceFirst uint64)
	KeepRemains(group uint64, r *partition.Remains)
}

// Options holds the dependencies of an Importer.
type Options struct {
	Mirror   *mirrors.Mirror // only for what never changes
	Source   source.Cluster
	Rate     uint64 // bytes per second; 0 means no limit
	BatchMax int
	Memory   uint64 // limits the bytes that are read, unless it is 0

	Local Local
	View  func() *metadata.View
	// AwaitPrerequisites returns when this cluster has the schemas and denials that the source has now.
	AwaitPrerequisites func(context.Context) error
	Stop               func(context.Context, []mirrors.Stop) error
	Count              func(fetchedBytes int)
	Compress           func(group uint64, batch []byte) []byte // see records.Target
	Clock              clock.Clock
	Random             func() uint64
}

// Importer is safe for concurrent use.
type Importer struct {
	o           Options
	directory   *directory
	limiter     *clock.Limiter
	proposed    *clock.Semaphore
	wake        clock.Signal
	turns       atomic.Uint64
	throttledAt atomic.Int64                     // ns since the Unix epoch
	copies      atomic.Pointer[[]*partitionCopy] // by topic and partition

	// Only Run uses these.
	fetchers map[int32]*fetcher // by broker
	tasks    clock.Tasks
}

// New starts nothing.
func New(o Options) *Importer {
	im := &Importer{
		o: o, limiter: clock.NewLimiter(o.Clock, o.Rate), proposed: clock.NewSemaphore(o.Clock, proposedBytesMax),
		wake: clock.NewSignal(), fetchers: map[int32]*fetcher{},
	}
	im.directory = newDirectory(&im.o)
	im.copies.Store(new([]*partitionCopy))
	return im
}

// throttledFor is longer than the pauses that a source usually asks for.
const throttledFor = 30 * time.Second

// IsThrottled reports whether a quota of the source has held back a fetch lately.
func (im *Importer) IsThrottled() bool {
	return im.o.Clock.Now().Sub(time.Unix(0, im.throttledAt.Load())) < throttledFor
}

// Limit returns a source whose fetches share the rate of the importer.
func (im *Importer) Limit(from source.Cluster) source.Cluster { return limitedSource{from, im} }

type limitedSource struct {
	source.Cluster
	im *Importer
}

func (s limitedSource) Fetch(ctx context.Context, req source.FetchRequest) ([]source.Fetched, error) {
	if rate := s.im.o.Rate; rate > 0 {
		req.Bytes = int(min(uint64(req.Bytes), rate))
	}
	fetched, err := s.Cluster.Fetch(ctx, req)
	for i := 0; err == nil && i < len(fetched); i++ {
		err = s.im.limiter.Wait(ctx, len(fetched[i].Records))
	}
	return fetched, err
}

// Run copies until ctx ends.
func (im *Importer) Run(ctx context.Context) {
	defer im.tasks.Wait(im.o.Clock)
	im.tasks.Go(im.o.Clock, func() { im.directory.run(ctx) })
	if im.o.Mirror.IsGalgo {
		im.tasks.Go(im.o.Clock, func() { im.followThinning(ctx) })
	}
	for look := im.o.Clock.Now(); ctx.Err() == nil; im.o.Clock.Wait(ctx, im.wake, look) {
		if now := im.o.Clock.Now(); !now.Before(look) {
			im.findLed()
			look = now.Add(max(lookInterval, time.Duration(len(*im.copies.Load()))*pacePerPartition))
		}
		im.dispatch(ctx)
	}
}

func (im *Importer) findLed() {
	view, old := im.o.View(), *im.copies.Load()
	m, exists := view.Mirrors().Get(im.o.Mirror.ID)
	if !exists {
		im.copies.Store(new([]*partitionCopy))
		return
	}
	known := make(map[uint64]*partitionCopy, len(old))
	for _, c := range old {
		known[c.group] = c
	}
	led := make([]*partitionCopy, 0, len(old))
	for mirrored := range view.Mirrors().Topics(im.o.Mirror.ID) {
		t, exists := view.TopicOfMirror(mirrored)
		if !exists || mirrored.Phase == mirrors.Open {
			continue
		}
		rules := rulesOf(mirrored, t)
		for p := range view.Partitions(t) {
			if !im.o.Local.Leads(p.Group) {
				continue
			}
			c := known[p.Group]
			if c == nil {
				c = &partitionCopy{group: p.Group, base: p.EpochBase(), name: source.Partition{Topic: mirrored.Name, TopicID: mirrored.SourceID, Index: int32(p.ID)}}
			}
			c.rules.Store(rules)
			c.trimmed.Store(p.DeletedBelow)
			_, hasEnd := view.Mirrors().EndOf(p.Group) // Below level 7, only these two outlast the deletion of another topic.
			c.inRound.Store(hasEnd || p.DeletedBelow > 0 || p.CreatedAt <= max(m.CompleteAt, m.WasCompleteAt))
			led = append(led, c)
		}
	}
	im.copies.Store(&led)
}

// dispatch starts the next step of each partition that is free for one.
func (im *Importer) dispatch(ctx context.Context) {
	view, now := im.o.View(), im.o.Clock.Now()
	ready, backlogged := map[int32][]*partitionCopy{}, false
	var stopping []*partitionCopy
	for _, by := range im.fetchers { // Before the copies are read, or a fetch could start with half of those of the last one.
		by.idle = !by.running.Load()
	}
	for _, c := range *im.copies.Load() {
		if c.taken.Load() || now.Before(c.notBefore) {
			continue
		}
		inFlight := c.inFlight.Load() // Read first: a request fails before it is counted out.
		stop, stopped := view.Mirrors().StopOf(c.group)
		switch valid := c.valid.Load(); {
		case !c.rules.Load().following || stopped && stop.AcceptedAt == 0:
			c.succeed()
			c.report(func(p *Progress) { p.Measured = false }) // Its lag would stay what it was.
		case inFlight > 0 && (!valid || c.stop != nil):
		case !valid:
			im.load(view, c)
		case c.stop != nil:
			stopping = append(stopping, c)
		case inFlight > partitionBytesMax:
			backlogged = true
		default:
			var err error
			if c.leader, err = im.directory.leaderOf(c.name); err != nil {
				c.fail(now, err)
			} else {
				c.accepted, ready[c.leader.Broker] = stop, append(ready[c.leader.Broker], c)
			}
		}
	}
	for some := range slices.Chunk(stopping, mirrors.BatchMax) {
		im.start(some, func() { im.recordStops(ctx, some) }, func() {})
	}
	for broker := range ready {
		if im.fetchers[broker] == nil {
			im.fetchers[broker] = &fetcher{Importer: im, broker: broker, idle: true}
		}
	}
	for _, broker := range slices.Sorted(maps.Keys(ready)) {
		im.startFetch(ctx, im.fetchers[broker], ready[broker], backlogged)
	}
}

func (im *Importer) startFetch(ctx context.Context, by *fetcher, copies []*partitionCopy, backlogged bool) {
	if !by.idle {
		return
	}
	read := int(min(cmp.Or(im.o.Memory, readBytesMax), readBytesMax))
	req := source.FetchRequest{Broker: by.broker, Bytes: read / max(len(im.fetchers), fetchesMin), PartitionBytes: partitionBytesMax, Native: true}
	if im.o.Rate > 0 {
		req.Bytes = int(min(uint64(req.Bytes), im.o.Rate/uint64(len(im.fetchers))+1))
	}
	if !backlogged { // That partition must not wait for records in the idle ones.
		req.Wait = fetchWait
	}
	slices.SortStableFunc(copies, func(a, b *partitionCopy) int { return cmp.Compare(a.turn, b.turn) })
	by.running.Store(true)
	im.start(copies, func() { by.fetch(ctx, req, copies) }, func() { by.running.Store(false) })
}

// start runs a task that has some copies to itself.
func (im *Importer) start(copies []*partitionCopy, task, released func()) {
	for _, c := range copies {
		c.taken.Store(true)
	}
	im.tasks.Go(im.o.Clock, func() {
		task()
		for _, c := range copies {
			c.taken.Store(false)
		}
		released()
		im.wake.Notify()
	})
}

// load reads where a partition ends.
func (im *Importer) load(view *metadata.View, c *partitionCopy) {
	complete := im.o.Mirror.CreatedAt
	if m, exists := view.Mirrors().Get(im.o.Mirror.ID); exists {
		complete = max(complete, m.CompleteAt)
	}
	c.taken.Store(true)
	im.o.Local.CopyOf(c.group, func(state partition.Copy, ok bool) {
		if now := im.o.Clock.Now(); !ok || state.Ended {
			c.fail(now, errNoWrites)
		} else {
			c.reset(state, complete, now)
		}
		c.taken.Store(false)
	})
}

// recordStops is called for copies whose last request was committed. So no stop comes from the outdated end of a former primary.
func (im *Importer) recordStops(ctx context.Context, copies []*partitionCopy) {
	var stops []mirrors.Stop
	for _, c := range copies {
		stops = append(stops, *c.stop)
	}
	err := im.o.Stop(ctx, stops)
	for _, c := range copies {
		if c.valid.Store(false); err != nil {
			c.fail(im.o.Clock.Now(), err)
		}
	}
}
