package sim

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"galgo/internal/mirror"
	"galgo/internal/mirror/acls"
	"galgo/internal/mirror/schemasync"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

const partMirrors part = 1 << 38

// favorMirrors leaves most steps of a run to the mirror. Two clients remain, which read the copies and try to send to them.
func (p *plan) favorMirrors(o Options) {
	if !p.mirrors {
		return
	}
	if len(o.Faults) == 0 {
		p.faults[faultFork], p.faults[faultFailover], p.faults[faultSlowDisk] = false, false, false
		p.faults[faultFull] = oneIn(stream(o.Seed, partMirrors+2), 10)
	}
	p.faults[faultRestore] = false // The model of a restored partition knows no copied records.
	w := &p.work
	p.clients, w.apps, w.sharedApps, w.big, w.window = 2, 0, 0, 0, 1
	w.compaction = compactionPlan{} // It would replace the configs of the source.
	w.streams, w.topics, w.partitions, w.think = 1, 1, 1, max(w.think, 40*millisecond)
	w.weights = [works]int{workSend: 4, workSendIdempotent: 4, workPoll: 20, workStore: 1, workOffset: 2, workCreate: 1, workRetain: 8}
	w.timeout, p.every = min(w.timeout, second), max(p.every, 1500*millisecond)
	p.nodes.stall *= 20 // A round needs a primary in each group.
}

// mirrorSpeed is how much faster time passes for the mirror and its source, so that a run has dozens of rounds.
const mirrorSpeed = 4

type mirrorClock struct{ *scheduler }

func (c mirrorClock) Now() time.Time { return time.UnixMicro(epoch + c.n.w.now*mirrorSpeed) }

func (c mirrorClock) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	if !deadline.IsZero() {
		deadline = c.scheduler.Now().Add((deadline.Sub(c.Now()) + mirrorSpeed - 1) / mirrorSpeed)
	}
	return c.scheduler.Wait(ctx, signal, deadline)
}

func (c mirrorClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return fastTimers{c.scheduler, mirrorSpeed}.AfterFunc(d, f)
}

func (n *node) newMirrors(rng *rand.Rand) *mirror.Service {
	c := mirrorClock{n.tasks}
	o := mirror.Options{
		Backend: n.backend, Local: n.engine, Cold: n.cold, BatchMax: 1 << 20, Clock: c, Random: rng.Uint64, Log: slog.New(traceHandler{slog.DiscardHandler, n}),
		Open: func(source.Config) (source.Cluster, error) { return sourceClient{n.w.mirrors.source, c}, nil },
		Copiers: func() []mirror.Copier {
			return []mirror.Copier{acls.New(n.broker, n.backend), schemasync.New(n.broker)}
		},
	}
	if n.cluster != nil {
		o.Peers = n.cluster.MirrorPeers()
	}
	return mirror.New(o)
}

// mirrorCompletes checks that the administrator gets to the end once the faults have ended, and that each partition then takes a send.
func (w *world) mirrorCompletes() {
	c := w.mirrors
	if c == nil {
		return
	}
	c.source.downUntil, c.source.awayUntil, c.admin.calmSince = 0, [sourceBrokers]int64{}, c.source.now()
	w.awaitUnderLoad(c.admin.waitsFor)
	w.awaitUnderLoad(func() (left string) {
		for _, g := range w.model.order {
			if g.copy != nil && w.model.exists(g.id) && !g.copy.written {
				pick(c.source.rng, w.clientSet.clients...).sendTo(g.id, true)
				left = "the promoted copy of " + g.copy.of.String() + " takes no send"
			}
		}
		return left
	})
}
