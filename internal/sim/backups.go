package sim

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"galgo/internal/backup"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/vsr"
)

// backups runs the backups of all nodes against one store with faults. Its methods do nothing if it is nil.
type backups struct {
	w       *world
	rng     *rand.Rand
	store   *memstore.Store
	options backup.Options // those that all nodes share
	ctx     context.Context
	cancel  context.CancelFunc

	ops     map[vsr.GroupID][]opTimes // by op - 1
	checked uint64                    // the number of the last backup that was compared with the model
	made    int
}

func newBackups(w *world) *backups {
	rng := stream(w.seed, partBackups)
	b := &backups{w: w, rng: rng, ops: map[vsr.GroupID][]opTimes{}}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.store = memstore.New(storeClock{w}, rng.Uint64)
	rate := func() float64 { return pick(rng, 0, 0, 0.01, 0.05) }
	b.store.SetFaults(memstore.Faults{
		DelayMax: pick(rng, 0, time.Millisecond, 20*time.Millisecond), LateMax: 3 * time.Second,
		Fail: rate() / 2, FailAfter: rate() / 2, Late: rate() / 2, Cut: rate(), Flip: rate(), Drop: rate(), Omit: rate(),
	})
	var keys *cipher.Ring
	if oneIn(rng, 3) {
		keys = ringOf(w.seed, vsr.ReplicasMax)
	}
	b.options = backup.Options{
		Keys: keys, Interval: time.Millisecond, PackSize: pick(rng, 1<<10, 8<<10, 1<<20), Random: rng.Uint64, Log: slog.New(slog.DiscardHandler),
		Expiry: metadata.Expiry{KeepLast: 1 + rng.Uint32N(3)},
	}
	return b
}

// start runs the scheduler of a node's new process.
func (b *backups) start(n *node) {
	if b == nil {
		return
	}
	n.holder = backup.NewHolder(n.engine.Cutter(), n.tasks)
	o := b.options
	o.Store, o.Metadata, o.Holder, o.Clock = objstore.Retrying(b.store, n.tasks, b.rng.Uint64), n.engine, n.holder, n.tasks
	if n.monitor != nil {
		o.Cluster = backup.Cluster{Self: n.id, Replicas: len(b.w.nodes), Call: n.rpc.Call, Responsive: n.monitor.Responsive}
	}
	n.tasks.Go(func() { backup.NewScheduler(o).Run(b.ctx) })
}

// stop ends the backups, so that the cluster can come to rest.
func (b *backups) stop() {
	if b != nil {
		b.cancel()
		b.checkKept()
	}
}

// storeClock is the clock of the store, which belongs to no node and outlives their processes.
type storeClock struct{ w *world }

func (c storeClock) Now() time.Time { return time.UnixMicro(epoch + c.w.now) }

// AfterFunc returns no timer, because the store never stops one.
func (c storeClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.w.after(micros(d), f)
	return nil
}

func (c storeClock) Go(f func()) { c.caller().Go(f) }

func (c storeClock) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	return c.caller().Wait(ctx, signal, deadline)
}

// caller returns the scheduler of the task that is making a request.
func (c storeClock) caller() *scheduler {
	for _, n := range c.w.nodes {
		if n.tasks != nil && n.tasks.running != nil {
			return n.tasks
		}
	}
	panic("sim: the store was called outside a task")
}
