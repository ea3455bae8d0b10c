package sim

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"galgo"
	"galgo/internal/backup"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// faultBackup makes one backup after another, to a store with faults.
const faultBackup fault = "backup"

func (p *plan) drawBackups(o Options) {
	if rng := stream(o.Seed, partBackupPlan); len(o.Faults) == 0 {
		p.faults[faultBackup] = oneIn(rng, 4)
		p.faults[faultRestore] = p.faults[faultBackup] && oneIn(rng, 2)
	}
	p.faults[faultBackup] = p.faults[faultBackup] || p.faults[faultRestore]
}

// backups runs the schedulers of all nodes, and plays their operator.
type backups struct {
	w       *world
	rng     *rand.Rand
	store   *store
	options backup.Options // those that all nodes share
	speed   time.Duration  // see fastTimers
	ctx     context.Context
	cancel  context.CancelFunc

	check     *backupCheck
	cuts      *cutCheck
	faults    *backupFaults
	restores  *restores // nil without faultRestore
	abandoned uint64    // the series that the operator wants to replace
	wanted    bool      // the operator requests the next backup as soon as one has begun
}

func newBackups(w *world) *backups {
	rng := stream(w.seed, partBackups)
	b := &backups{w: w, rng: rng, speed: pick[time.Duration](rng, 1, 4, 10, 10), wanted: true, cuts: newCutCheck(w)}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	var keys *cipher.Ring
	if oneIn(rng, 3) {
		keys = ringOf(w.seed, membership.NodesMax)
	}
	b.options = backup.Options{
		Keys: keys, PackSize: pick(rng, 1<<10, 8<<10, 1<<20), Random: rng.Uint64, Expiry: metadata.Expiry{KeepLast: 1 + rng.Uint32N(3)},
	}
	b.store = newStore(w, rng)
	b.check, b.faults = newBackupCheck(w, b.store, keys), &backupFaults{w: w, rng: stream(w.seed, partBackups+1), every: pick(rng, 0, 20, 100)}
	if w.plan.faults[faultRestore] {
		b.restores = newRestores(w)
	}
	return b
}

func (b *backups) begin() {
	b.operate()
	b.store.beginOutages()
	if b.restores != nil {
		b.restores.operate()
	}
}

// addParts gives a node's new process the services that need a store.
func (b *backups) addParts(n *node) {
	timers := fastTimers{n.tasks, b.speed}
	n.parts.Holder = backup.NewHolder(b.cuts.replicasOf(n), timers)
	o := b.options
	o.Store, o.Metadata, o.Holder, o.Clock = objstore.Retrying(storeClient{b.store, n}, timers, b.rng.Uint64), n.engine, n.parts.Holder, timers
	o.Spend, o.Forwarder = n.engine.Replicas().Background().Spend, n.backend
	o.Log = slog.New(traceHandler{slog.DiscardHandler, n})
	if n.cluster != nil {
		o.Cluster = n.cluster.BackupPeers()
	}
	if b.w.tier != nil {
		o.Tier = func() backup.Tier { return n.parts.Tier }
	}
	scheduler := backup.NewScheduler(o)
	n.parts.Backups = scheduler
	if b.w.tier != nil {
		n.parts.Tier = b.w.tier.newService(n, o.Store, scheduler)
	}
	if b.restores != nil {
		n.parts.Restores = b.restores.newService(n, timers, scheduler)
	}
}

func (b *backups) records() metadata.Backups { return b.w.model.metadata.View().Backups() }

// operate requests backups and pins some. The cluster must leave the series of a clone by itself.
func (b *backups) operate() {
	b.w.after(between(b.rng, 1, 40*millisecond), func() {
		if b.ctx.Err() != nil {
			return
		}
		switch r := b.records(); {
		case !b.wanted || b.w.clientSet.copier == nil || !b.w.nemesis.allowsRequests():
		case r.Created && b.abandoned == r.Series:
			b.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: r.Series})
		case b.w.tier != nil && r.Created && !b.w.faultsEnded && !oneIn(b.rng, 8): // Backups would take most of the steps.
		case !r.Requested:
			b.propose(metadata.BackupOp{Step: metadata.BackupRequest})
		case len(r.Kept) > 0 && !b.w.faultsEnded && oneIn(b.rng, 30):
			b.propose(metadata.BackupOp{Step: pick(b.rng, metadata.BackupPin, metadata.BackupUnpin), Number: pick(b.rng, r.Kept...).Number()})
		}
		b.operate()
	})
}

// propose sends an op to a node that takes itself for the primary. The model shows the outcome.
func (b *backups) propose(op metadata.BackupOp) {
	if n := b.w.primaryOf(vsr.MetadataGroup); n != nil {
		n.engine.Metadata(metadata.Request{Operation: schema.OperationBackup, Body: op.Encode()}, func(metadata.Response) {})
	}
}

// primaryOf returns the running node that leads a group in the highest view, or nil.
func (w *world) primaryOf(group vsr.GroupID) (primary *node) {
	highest := vsr.Term(0)
	for _, n := range w.nodes {
		if !n.open || n.paused {
			continue
		}
		if s, _ := n.status(group); s.Primary && s.State.Term() >= highest {
			primary, highest = n, s.State.Term()
		}
	}
	return primary
}

// mayBePartial reports whether a backup may then still be partial. A single node cannot repair a segment.
func (b *backups) mayBePartial() bool {
	return b.w.excused(excuseOnlyCopy, len(b.w.nodes) == 1 && b.w.atlas.mayBeCorrupt(b.w.nodes[0]))
}

// progress checks that a restore ends and a backup completes while the load goes on, once the faults have ended.
func (b *backups) progress() {
	b.store.endFaults()
	if !b.w.excused(excuseSpoiled, len(b.w.memoryFaults.groups) > 0) && b.restoreEnds() {
		b.w.awaitUnderLoad(b.completes())
	}
	b.wanted = false
}

// restoreEnds waits for the running restore, and reports whether the run goes on.
func (b *backups) restoreEnds() bool {
	return b.restores == nil || b.w.awaitUnderLoad(b.restores.ends)
}

// completes returns a function for awaitUnderLoad that waits for a backup which has not begun yet.
func (b *backups) completes() func() string {
	b.wanted = true
	before := b.records().Last
	return func() string {
		r := b.records()
		newest, _ := r.Newest()
		if b.mayBePartial() && len(r.Kept) > 0 {
			newest = r.Kept[len(r.Kept)-1]
		}
		if newest.Number() <= before {
			return fmt.Sprintf("no backup after attempt %d is complete; attempt %d has failed with %q", before, r.Failure.Number, r.Failure.Reason)
		}
		b.wanted = false
		return ""
	}
}

// finish checks that a backup of the idle cluster leaves no garbage in the store, and stops the schedulers.
func (b *backups) finish() {
	w := b.w
	if b.restoreEnds() && w.tier.settles() && w.runFor(max(0, b.store.lateUntil-w.now)) && b.leavesNoGarbage() {
		b.forge()
		w.tier.await(galgo.LocalRetentionOff)
	}
	b.cancel()
	b.check.kept()
	if !w.runUntil(convergeTimeout, func() bool { return w.waitsFor() == "" }) {
		w.fail("liveness", "the cluster has not converged after its backups: %s", w.waitsFor())
	}
}

// leavesNoGarbage waits for a backup and for its deletions, and reports whether the run goes on. A primary that is replaced
// just as it records a backup leaves them to the next one, so each view change allows for another backup.
func (b *backups) leavesNoGarbage() bool {
	view, completes := b.metadataView(), b.completes()
	return b.w.awaitUnderLoad(completes) && b.w.awaitUnderLoad(func() string {
		left := cmp.Or(completes(), b.check.garbage())
		if now := b.metadataView(); left != "" && now > view {
			view, completes = now, b.completes()
		}
		return left
	})
}

// metadataView returns the view of the metadata primary, or 0 if there is none.
func (b *backups) metadataView() vsr.Term {
	n := b.w.primaryOf(vsr.MetadataGroup)
	if n == nil {
		return 0
	}
	s, _ := n.status(vsr.MetadataGroup)
	return s.State.Term()
}

// forge gives the primary a wrong batch with valid checksums, and starts a new series, so that it is read.
func (b *backups) forge() {
	w, n := b.w, b.w.primaryOf(vsr.MetadataGroup)
	if n == nil || !w.plan.faults[faultDecay] {
		return
	}
	w.checkpointAll()
	if s, ok := w.atlas.forgeOn(n); ok {
		w.cover.UploadsForged++
		w.atlas.ranges, b.abandoned = append(w.atlas.ranges, s), b.records().Series
		w.awaitUnderLoad(b.completes())
	}
}

// fastTimers is the clock of a process with waits that end early, by a factor. The intervals of backups are constants,
// and as long as the whole of most runs.
type fastTimers struct {
	*scheduler
	factor time.Duration
}

func (c fastTimers) AfterFunc(d time.Duration, f func()) clock.Timer {
	return c.scheduler.AfterFunc(d/c.factor, f)
}

func (c fastTimers) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	if !deadline.IsZero() {
		deadline = c.Now().Add(deadline.Sub(c.Now()) / c.factor)
	}
	return c.scheduler.Wait(ctx, signal, deadline)
}

// traceHandler writes the log of a node to the trace.
type traceHandler struct {
	slog.Handler
	n *node
}

func (h traceHandler) Enabled(context.Context, slog.Level) bool { return h.n.w.trace.on }

func (h traceHandler) Handle(_ context.Context, r slog.Record) error {
	var attrs []slog.Attr
	for a := range r.Attrs {
		attrs = append(attrs, a)
	}
	h.n.w.logf("%v logs: %s %v", h.n, r.Message, attrs)
	return nil
}
