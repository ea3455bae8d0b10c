package sim

import (
	"cmp"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"galgo"
	"galgo/internal/backup"
	"galgo/internal/backup/archive"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/tier"
	"galgo/internal/tier/cache"
	"galgo/internal/vsr"
)

const partTier part = 1 << 35

// favorTier leaves most steps of a run to a few partitions with small segments. Unless faults are named, it also makes
// common what the tier must work with.
func (p *plan) favorTier(o Options) {
	if !p.tiered {
		return
	}
	rng, w := stream(o.Seed, partTier+1), &p.work
	if len(o.Faults) == 0 {
		p.faults[faultFork], p.faults[faultFailover], p.faults[faultSlowDisk] = false, false, false
		p.faults[faultAmbush], p.faults[faultDoubt] = oneIn(rng, 3) && p.faults[faultAmbush], oneIn(rng, 3) && p.faults[faultDoubt]
		p.faults[faultPower] = oneIn(rng, 3) || p.faults[faultPower]
		p.faults[faultReplace] = oneIn(rng, 2) && p.replicas > 1
		p.faults[faultRestore] = oneIn(rng, 3) && !p.mirrors
	}
	p.faults[faultBackup] = true
	p.steps = cmp.Or(o.Steps, min(p.replicas, 2)*int(between(rng, 6_000, 11_000)))
	p.uploadsMax = cmp.Or(o.Steps, 60)
	p.segments, p.tails = pick[uint64](rng, 2<<10, 4<<10, 8<<10), min(p.tails, pick[int64](rng, 4<<10, 4<<10, 1<<20))
	p.clients, w.apps, w.sharedApps, w.big = 2, min(w.apps, 1), min(w.sharedApps, pick(rng, 0, 0, 0, 1)), 0
	w.streams, w.topics, w.partitions = 1, min(w.topics, 2), min(w.partitions, 2)
	w.think, w.payloadMax = min(max(w.think, 20*millisecond), 50*millisecond), min(w.payloadMax, 128)
	w.transactions.producers, w.batchMax = min(w.transactions.producers, 2), min(w.batchMax, 12)
	w.expiry = pick(rng, 0, 0, uint64(700*millisecond), uint64(2*second))
	for _, rare := range []work{workRemove, workShrink, workPurge, workGrow, workUser, workLogin, workLogout} {
		w.weights[rare] = min(w.weights[rare], pick(rng, 0, 0, 1))
	}
	w.timeout, p.every = min(w.timeout, second), between(rng, 150*millisecond, 600*millisecond)
	p.config.System.Shards = min(p.config.System.Shards, 2)
	p.timing.ElectionTicks = min(p.timing.ElectionTicks, 5*p.timing.HeartbeatTicks+10)
	p.nodes.jobMax, p.nodes.stall = min(p.nodes.jobMax, 2*millisecond), 4*p.nodes.stall
}

// coldTier runs the tier of all nodes, and plays its operator.
type coldTier struct {
	w   *world
	rng *rand.Rand

	speed      time.Duration // see fastTimers
	cacheBytes int64
	storedAt   int64           // when the last send was stored
	coldBackup uint64          // see pinColdBackup
	retention  string          // what the operator is setting
	tiered     map[uint64]bool // the topics that have had the option, by the op that created them

	uploads *uploadCheck
	faults  tierFaults
	reads   coldReads
}

// nodeTier is the tier of one process.
type nodeTier struct {
	cache    *cache.Cache
	replicas *checkedTier
}

func newColdTier(w *world) *coldTier {
	if !w.plan.tiered {
		return nil
	}
	rng := stream(w.seed, partTier+2)
	b := w.backups
	b.speed, b.faults.every, b.options.WatchInterval = 10, 3*b.faults.every, pick(rng, 0, 100*time.Millisecond, 200*time.Millisecond)
	b.options.PackSize = pick(rng, 8<<10, 32<<10, 1<<20, 1<<20)
	return &coldTier{
		w: w, rng: rng, speed: pick[time.Duration](rng, 4, 8), cacheBytes: pick[int64](rng, 4<<10, 16<<10, 128<<10), tiered: map[uint64]bool{},
		uploads: newUploadCheck(w), faults: tierFaults{w: w, rng: stream(w.seed, partTier+3), every: pick(rng, 0, 8, 24)}, reads: coldReads{w: w, rng: rng},
	}
}

// openCache returns the source of the cold reads of a new process, or nil if the run has no tier.
func (t *coldTier) openCache(n *node) partition.ColdSource {
	if t == nil {
		return nil
	}
	b := t.w.backups
	n.tier.cache = cache.New(cache.Options{
		Catalog: archive.NewCatalog(b.store, b.options.Keys), Clock: n.tasks, Bytes: t.cacheBytes, Log: slog.New(traceHandler{slog.DiscardHandler, n}),
		Unreadable: func(u partition.Upload, err error) {
			t.reads.foundUnreadable(n, u, err)
			n.parts.Tier.Suspect(u)
		},
	})
	return n.tier.cache
}

// newService returns the service of a new process. Its layout may differ from that of other nodes, as after an upgrade.
func (t *coldTier) newService(n *node, store objstore.Store, scheduler *backup.Scheduler) *tier.Service {
	b, e := t.w.backups, n.engine
	n.tier.replicas = &checkedTier{Replicas: e.Tier(), n: n, evicted: map[archive.SegmentName]uint64{}}
	o := tier.Options{
		Catalog: archive.NewCatalog(store, b.options.Keys), OwnSeries: scheduler.OwnSeries,
		Layout: partition.UploadLayout{BlockShift: 8 + uint8(t.w.seed%4), PieceShift: pick[uint8](t.rng, 11, 12, 12, 12)},
		Spend:  e.Replicas().Background().Spend, Free: func() (free, total uint64) { return t.faults.free(n) },
		View: e.View, Replicas: n.tier.replicas, Clock: fastTimers{n.tasks, t.speed}, Random: t.rng.Uint64, Log: slog.New(traceHandler{slog.DiscardHandler, n}),
	}
	if n.cluster != nil {
		o.Peers = n.cluster.TierPeers()
	}
	return tier.New(o)
}

func (t *coldTier) view() *metadata.View { return t.w.model.metadata.View() }

// operate creates the first topic, gives each the option at once, and changes that now and then.
func (t *coldTier) operate() {
	w := t.w
	w.after(between(t.rng, 1, 60*millisecond), func() {
		if w.faultsEnded {
			w.plan.work.think *= 8 // All that is stored from now on only prolongs the final checks.
			return
		}
		defer t.operate()
		if w.cover.TierUploaded >= w.plan.uploadsMax {
			w.plan.steps = w.steps
		}
		if !w.nemesis.allowsRequests() {
			return
		}
		all := slices.Collect(t.view().AllPartitions())
		if len(all) == 0 {
			w.clientSet.clients[0].change(workCreate)
			return
		}
		p := pick(t.rng, all...)
		topic, _ := t.view().TopicOf(p)
		on := topic.Options.Configs.Tiered()
		if t.tiered[topic.CreatedOp] = t.tiered[topic.CreatedOp] || on; !t.tiered[topic.CreatedOp] || oneIn(t.rng, 16) {
			t.set(p, pick(t.rng, "0B", "0B", "0B", "6000B", "300ms", "1s,3000B", galgo.LocalRetentionUnlimited, galgo.LocalRetentionOff))
		}
		t.faults.inject()
		t.reads.pollHistory(p)
	})
}

// set requests a local retention for the topic of a partition, unless the operator's client is busy.
func (t *coldTier) set(p *metadata.Partition, retention string) {
	t.retention = retention
	t.w.clientSet.clients[0].changeAt(vsr.GroupID(p.Group), workTier)
}

// changeAt is change for the topic of a group.
func (c *client) changeAt(group vsr.GroupID, kind work) {
	if n := c.w.primaryOf(vsr.MetadataGroup); n != nil && n != c.node {
		c.moveTo(n)
	}
	c.aim = group
	c.change(kind)
	c.aim = 0
}

func (t *coldTier) options() codec.Options {
	options, err := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionLocalRetention), Value: galgo.StringValue(t.retention)}})
	if err != nil {
		panic(err)
	}
	return options
}
