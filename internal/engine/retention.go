package engine

import (
	"cmp"
	"sync/atomic"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// Each partition may use an equal part of max_topic_size, its quota. Retention deletes whole
// segments, so they must be small compared with the quota.
const segmentsPerQuota = 8

// compactedSegmentBytes is the default of segment.bytes for a compacted topic. Its active segment is never compacted, and a
// pass needs disk space for one segment.
const compactedSegmentBytes = 128 << 20

// defaultSegmentAge is the default of segment.ms, in µs.
const defaultSegmentAge = 7 * 24 * 60 * 60 * 1e6

// retention has the settings that decide how long messages are kept, and the clocks of the last pass.
type retention struct {
	enabled  bool
	configs  schema.TopicConfigs // see Options.CompactionConfigs
	cleaners shard.CleanerQueues
	hold     bool // optionsKeep of schema.TopicOptions.Limits

	pass   atomic.Pointer[Pass] // nil before the first
	passes atomic.Uint64
}

// Pass holds the clocks for one retention pass over all partitions.
type Pass struct {
	// Now is the time with which timestamps are compared, in µs. It is 0 until the wall clock is
	// trusted.
	Now uint64
	// Uptime reads a monotonic clock, in µs. Each event loop calls it itself, because an earlier
	// reading would make the messages that arrived since then look older than they are.
	Uptime func() uint64
}

// Retain applies retention to the partitions of which this node is the primary. The primary decides
// which segments are deleted, and commits that decision through the partition's replicated log.
func (e *Engine) Retain(p Pass) {
	e.retention.pass.Store(&p)
	e.retention.passes.Add(1)
	rule := func(id vsr.GroupID) partition.Retention { return e.retentionOf(id, &p) }
	for i, d := range e.data {
		e.dataLoops[i].Post(func() { d.Retain(rule) })
	}
}

// limits implements data.Limits.
type limits struct{ *Engine }

func (l limits) Revision() uint64 { return 1 + l.commit.Load() + l.retention.passes.Load() }

func (l limits) Rule(id vsr.GroupID) partition.Retention {
	return l.retentionOf(id, l.retention.pass.Load())
}

// transactionForgotten implements data.Config.TransactionForgotten.
func (l limits) transactionForgotten(in vsr.GroupID, begun uint64) (op uint64, forgotten bool) {
	view := l.View()
	_, unfinished := view.Unfinished(begun)
	_, exists := view.PartitionOf(uint64(in)) // A deleted one gets no commit, but nodes that lag still read it.
	return view.Op(), l.meta.Sound() && exists && view.Op() >= begun && !unfinished
}

// retentionOf returns the retention limits of a partition, from the current options of its topic.
// pass may be nil.
func (e *Engine) retentionOf(id vsr.GroupID, pass *Pass) (r partition.Retention) {
	view := e.View()
	// Options from metadata that may be corrupt must not delete anything.
	if p, ok := view.PartitionOf(uint64(id)); ok && e.meta.Sound() {
		if t, ok := view.TopicOf(p); ok {
			r = e.ruleOf(view, p, t, e.retention.enabled && !view.IsRetentionPaused(t))
		}
	}
	// The clocks are set even if no limit applies, because each pass records the uptime at which new
	// messages were first seen. With 0 they would count as old as the process, and expire in the next pass.
	if pass != nil {
		r.Now, r.Uptime = pass.Now, pass.Uptime()
	}
	return r
}

// ruleOf returns the rule of a partition in a topic, without the clocks. Unless retention runs, it deletes nothing.
func (e *Engine) ruleOf(view *metadata.View, p *metadata.Partition, t *metadata.Topic, runs bool) (r partition.Retention) {
	if runs {
		r = topicRetention(t, e.retention.hold)
		addCompaction(&r, cmp.Or(e.retention.configs, t.Options.Configs), t.Options.SegmentSize)
	} else if !view.IsRestoring(t) {
		r.RollBytes = configuredRollBytes(&t.Options) // Sealing deletes nothing.
	}
	addTier(&r, &t.Options)
	if view.Queues().Len() > 0 {
		r.Queues = topicQueues{e, t.Stream, t.ID}
	}
	if t.ConsumerGroups > 0 {
		r.Groups = topicGroups{e, p.Group}
	}
	r.Mirrored = view.IsMirroredGroup(p.Group)
	r.Point.Stable, r.Point.Next, r.Point.Kept = view.KeptPoint(p.Group)
	r.GroupsExpire = !t.IdleGroupsHold()
	return r
}

// topicGroups implements partition.DeclaredGroups. It holds no view, because an idle partition caches its rule for ever.
type topicGroups struct {
	engine    *Engine
	partition uint64
}

func (t topicGroups) Len() int {
	view := t.engine.View()
	p, ok := view.PartitionOf(t.partition)
	if !ok {
		return 0
	}
	topic, _ := view.TopicOf(p)
	return int(topic.ConsumerGroups)
}

func (t topicGroups) All(yield func(partition.DeclaredGroup) bool) {
	view, now := t.engine.View(), uint64(0)
	p, ok := view.PartitionOf(t.partition)
	if !ok {
		return
	}
	if pass := t.engine.retention.pass.Load(); pass != nil {
		now = pass.Now
	}
	topic, _ := view.TopicOf(p)
	for g := range view.ConsumerGroups(topic) {
		declared := partition.DeclaredGroup{ID: g.ID, BegunAt: g.BegunAt, Coordinated: g.KeepsOffsets()}
		if declared.Coordinated {
			committed, _ := g.Subscription.Offset(p.ID)
			declared.Next, declared.Idle = uint64(max(committed.Next, 0)), !view.HoldsMessages(g, now)
		}
		if !yield(declared) {
			return
		}
	}
}

// topicQueues implements partition.DeclaredQueues. It holds no view either.
type topicQueues struct {
	engine        *Engine
	stream, topic uint32
}

func (t topicQueues) IDs(yield func(uint32) bool) {
	for q := range t.engine.View().Queues().OfTopic(t.stream, t.topic) {
		if !yield(q.ID) {
			return
		}
	}
}

func (t topicQueues) Lapses(id uint32) bool {
	q, ok := t.engine.View().Queues().At(t.stream, t.topic, id)
	return ok && q.ShareGroup
}

func (t topicQueues) Creator(id uint32) uint32 {
	if q, ok := t.engine.View().Queues().At(t.stream, t.topic, id); ok {
		return q.Creator.User
	}
	return 0
}

// topicRetention returns the limits of each partition of a topic.
func topicRetention(t *metadata.Topic, hold bool) (r partition.Retention) {
	o := &t.Options
	l := o.Limits(t.Partitions, hold)
	r.RollBytes, r.KeepUnread = o.Configs.Scaled(schema.ConfigSegmentBytes, 1), l.KeepUnread && l.Any()
	if l.Age != galgo.Never {
		r.Expiry = l.Age
	}
	if most, least := l.PartitionSize(t.Partitions); most != galgo.Never {
		r.Bytes, r.Keep = most, least
	}
	if l.TopicBytes != galgo.Never {
		r.RollBytes = min(r.RollBytes, r.Bytes/segmentsPerQuota)
	}
	if r.RollBytes >= o.SegmentSize {
		r.RollBytes = 0
	}
	switch age := o.Configs.Scaled(schema.ConfigSegmentMs, 1000); {
	case !l.Any():
	case age != galgo.Never:
		r.RollAge = age
	case r.Expiry != 0 && o.Configs.Get(schema.ConfigSegmentMs) == "":
		r.RollAge = defaultSegmentAge
	}
	return r
}

// configuredRollBytes returns segment.bytes, or 0 if segments are no larger anyway.
func configuredRollBytes(o *schema.TopicOptions) uint64 {
	if size := o.Configs.Scaled(schema.ConfigSegmentBytes, 1); size < o.SegmentSize {
		return size
	}
	return 0
}

// A partition with a local size has about segmentsPerLocalSize files, of tieredRollMin bytes at least.
const (
	segmentsPerLocalSize = 4
	tieredRollMin        = 1 << 20
)

// addTier adds the rules of a topic with local_retention, of which only sealed segments leave the disk. They delete nothing, so they
// also hold during a restore and while retention is paused.
func addTier(r *partition.Retention, o *schema.TopicOptions) {
	local := o.Configs.LocalRetention()
	if r.Tiered = local.Enabled; !r.Tiered {
		return
	}
	size := o.Configs.Scaled(schema.ConfigSegmentBytes, 1)
	if size == galgo.Never {
		size = min(max(local.Bytes/segmentsPerLocalSize, tieredRollMin), partition.TieredRollBytes)
	}
	if size < cmp.Or(r.RollBytes, o.SegmentSize) {
		r.RollBytes = size
	}
	if age := o.Configs.Scaled(schema.ConfigSegmentMs, 1000); age != galgo.Never {
		r.RollAge = age
	}
}

// addCompaction adds the rules of a compacted topic. Only sealed segments are compacted, so they include when to seal one.
func addCompaction(r *partition.Retention, configs schema.TopicConfigs, segmentSize uint64) {
	rules, ok := configs.CompactionRules()
	if !ok {
		return
	}
	r.Compaction = partition.Compaction{Enabled: true, DirtyRatio: rules.DirtyRatio, MinLag: rules.MinLag, TombstoneRetention: rules.TombstoneRetention}
	age := uint64(defaultSegmentAge)
	if configs.Get(schema.ConfigSegmentMs) != "" {
		age = configs.Scaled(schema.ConfigSegmentMs, 1000)
	}
	if rules.MaxLag != galgo.Never {
		r.Compaction.MaxLag = max(rules.MaxLag, 1)
		age = min(age, r.Compaction.MaxLag)
	}
	if age != galgo.Never {
		r.RollAge = age
	}
	if configs.Get(schema.ConfigSegmentBytes) == "" && cmp.Or(r.RollBytes, segmentSize) > compactedSegmentBytes {
		r.RollBytes = compactedSegmentBytes
	}
}

// Consumers implements backend.Backend.
func (e *Engine) Consumers(group uint64, done func(consumers []partition.Consumer, ok bool)) {
	if e.Locator.IsRemote(group) {
		e.Locator.consumers(group, done)
		return
	}
	e.read(group, func(d *data.Shard) { done(limits{e}.consumers(d, group)) }, func() { done(nil, false) })
}

func (l limits) consumers(d *data.Shard, group uint64) ([]partition.Consumer, bool) {
	return d.Consumers(vsr.GroupID(group), l.Rule(vsr.GroupID(group)))
}

// resolveSegments turns a number of segments to delete into a range of offsets, and passes the
// request on to run.
func (e *Engine) resolveSegments(req metadata.Request, run func(metadata.Request), done func(metadata.Response)) {
	m, err := schema.DecodeDeleteSegmentsRequest(req.Body)
	if err != nil {
		run(req)
		return
	}
	t := metadata.Truncation{DeleteSegmentsRequest: m}
	hand := func() {
		req.Body = t.Append(nil)
		run(req)
	}
	view := e.View()
	topic, err := view.Topic(m.Stream, m.Topic)
	if err != nil {
		hand()
		return
	}
	p, ok := view.Partition(topic, m.PartitionID)
	if !ok {
		hand()
		return
	}
	e.Locator.oldest(p.Group, int(min(m.Segments, segmentsAtOnce)), func(generation uint64, bound partition.Bound, ok bool) {
		if !ok {
			done(metadata.Response{Outcome: metadata.OutcomeResult, Operation: schema.Logged(req.Operation), Code: galgo.CodeTransientNotAccepted})
			return
		}
		t.Group, t.Generation, t.Below, t.Until = p.Group, generation, bound.Below, bound.Until
		hand()
	})
}

// segmentsAtOnce bounds the segments that one request deletes. No partition has more.
const segmentsAtOnce = 1 << 20
