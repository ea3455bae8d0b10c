package broker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition"
)

// LimitRecentProducers names the limit on the producers that a shard remembers.
const LimitRecentProducers = "recent_producers"

// limitUnsyncedSegments names the limit on the segments whose files a shard keeps open until their next sync.
const limitUnsyncedSegments = "unsynced_segments"

// No disk bounds the cold segments, so a long history can reach these limits.
const (
	limitSegments        = "segments_per_partition"
	limitCheckpointBytes = "checkpoint_bytes_per_shard"
)

const (
	// holdersMax bounds the holders that are named for a topic, and offsetsListedMax the offsets.
	holdersMax       = 10
	offsetsListedMax = 10_000
	storedOffsetSize = 400 // bytes in a response, with a name of full length
)

// consumerName names a single consumer by its number, a consumer group or a queue.
type consumerName struct{ kind, name string }

// Holds describes the messages of a topic that are past retention but unread by consumers.
type Holds struct {
	Bytes   uint64            `json:"held_bytes,omitempty"`
	Holders []adminapi.Holder `json:"held_by,omitempty"` // the largest first
}

// TopicRetention explains why a topic retains its messages.
type TopicRetention struct {
	Holds
	SentBytes uint64                   `json:"sent_bytes,omitempty"` // 0 if nodes have compressed no batch, or compaction may have rewritten some
	Hidden    *adminapi.HiddenMessages `json:"hidden,omitempty"`
	Tier      *adminapi.TierSizes      `json:"tier,omitempty"`
	// Compaction is set only by RetentionOf.
	Compaction *TopicCompaction `json:"compaction,omitempty"`
}

// Retention explains the retention of a topic that the query has found.
func (q *Query) Retention(t *metadata.Topic, totals TopicTotals) TopicRetention {
	r := totals.Sizes()
	r.Holds = q.Holds(t)
	q.conn.fetcher.Metered(q.payerOf(), func() { r.Hidden = q.hiddenIn(t) })
	return r
}

// RetentionOf is Retention and Compaction for a topic that a client names.
func (q *Query) RetentionOf(stream, topic galgo.Identifier) (*metadata.Topic, TopicRetention, galgo.Code) {
	t, code := q.visibleTopic(stream, topic)
	if code != galgo.CodeOK {
		return nil, TopicRetention{}, code
	}
	r := q.Retention(t, TotalsOf(q, t))
	if r.Compaction = q.Compaction(t); r.Compaction != nil && (r.Compaction.unknown || !q.Reserve(int(t.Partitions)*partitionCompactionSize)) {
		return nil, TopicRetention{}, galgo.CodeTransientNotAccepted
	}
	return t, r, galgo.CodeOK
}

// Holds returns the consumers that hold back the retention of a topic that the query has found. It
// reads only the partitions that were held at the last retention check, and skips those that cannot
// be read now.
func (q *Query) Holds(t *metadata.Topic) (h Holds) {
	backend, byConsumer := q.conn.broker.backend, map[consumerName]uint64{}
	for p := range q.view.Partitions(t) {
		if q.ownOnly && !q.conn.broker.serves(q.view, p) {
			continue
		}
		f, _ := backend.Stats(p.Group)
		if f.Remote {
			f = q.StatsOf(p)
		}
		if f.Held == 0 || q.ctx.Err() != nil {
			continue
		}
		consumers, _ := q.consumers(p)
		most := uint64(0)
		for _, c := range consumers {
			if name, ok := q.nameOf(t, &c); ok && c.Held > 0 {
				byConsumer[name] += c.Held
				most = max(most, c.Held)
			}
		}
		h.Bytes += most
	}
	names := slices.SortedFunc(maps.Keys(byConsumer), func(a, b consumerName) int {
		return cmp.Or(cmp.Compare(byConsumer[b], byConsumer[a]), cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name))
	})
	names = slices.DeleteFunc(names, q.hides)
	for _, c := range names[:min(len(names), holdersMax)] {
		h.Holders = append(h.Holders, adminapi.Holder{Kind: c.kind, Name: c.name, HeldBytes: byConsumer[c]})
	}
	return h
}

// HeldTopic is a topic whose retention consumers hold back.
type HeldTopic struct {
	Entry
	Holds
}

// HeldTopics lists the topics whose retention consumers hold back on this node, the largest first. It checks no permission.
func (b *Broker) HeldTopics(ctx context.Context) (all []HeldTopic) {
	q, l := b.NewRequestConn(0, "").QueryNode(ctx, nil), Listing{Of: LevelTopic}
	q.ownOnly = true
	l.walk(q.view, func(e Entry) bool {
		if h := q.Holds(e.Topic); h.Bytes > 0 {
			all = append(all, HeldTopic{e, h})
		}
		return true
	})
	slices.SortStableFunc(all, func(a, b HeldTopic) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return all
}

// StoredOffsets lists the offsets of the consumers and groups of a topic.
func (q *Query) StoredOffsets(stream, topic galgo.Identifier) (adminapi.TopicOffsets, galgo.Code) {
	list := adminapi.TopicOffsets{Offsets: []adminapi.TopicOffset{}}
	t, code := q.visibleTopic(stream, topic)
	if code != galgo.CodeOK {
		return list, code
	}
	for p := range q.view.Partitions(t) {
		consumers, ok := q.consumers(p)
		if !ok {
			return list, galgo.CodeTransientNotAccepted
		}
		f := q.StatsOf(p)
		for _, c := range consumers {
			switch who, ok := q.nameOf(t, &c); {
			case !ok, who.kind == adminapi.HolderQueue, c.Offset == partition.NoOffset, q.hides(who):
			case len(list.Offsets) == offsetsListedMax:
				list.Omitted++
			default:
				lag := q.countFrom(p, &f, c.Offset+1)
				list.Offsets = append(list.Offsets, adminapi.TopicOffset{
					Kind: who.kind, Name: who.name, Partition: p.ID, Stored: c.Offset, Lag: lag.Messages, AtMost: lag.AtMost, HeldBytes: c.Held, Abandoned: c.Abandoned,
				})
			}
		}
	}
	if !q.Reserve(len(list.Offsets) * storedOffsetSize) {
		return list, galgo.CodeTransientNotAccepted
	}
	return list, galgo.CodeOK
}

func (q *Query) consumers(p *metadata.Partition) ([]partition.Consumer, bool) {
	type response struct {
		consumers []partition.Consumer
		ok        bool
	}
	r, _ := Await(q.ctx, q.conn, func(done func(response)) {
		q.conn.broker.backend.Consumers(p.Group, func(all []partition.Consumer, ok bool) { done(response{all, ok}) })
	}, nil)
	return r.consumers, r.ok
}

// hides reports whether ACLs keep the session from seeing a consumer. The node's own queries have no session.
func (q *Query) hides(c consumerName) bool {
	return q.by != nil && q.view.Forbids(q.by.Actor, policy.ACLDescribe.On(policy.ACLOnGroup, c.name))
}

// nameOf returns false for a deleted group.
func (q *Query) nameOf(t *metadata.Topic, c *partition.Consumer) (consumerName, bool) {
	if c.Kind != galgo.ConsumerGroup {
		return consumerName{c.Kind.String(), strconv.FormatUint(uint64(c.Key), 10)}, true
	}
	if found, ok := q.view.Queues().At(t.Stream, t.ID, c.Key); ok {
		return consumerName{adminapi.HolderQueue, found.Name}, true
	}
	g, ok := q.view.ConsumerGroupAt(t.Stream, t.ID, c.Key)
	if !ok {
		return consumerName{}, false
	}
	return consumerName{"group", g.Name}, true
}

// partitionLimits reports the partitions and the shards that are nearest to each of their limits.
func (b *Broker) partitionLimits() []limits.Limit {
	offsets := limits.Limit{Name: groups.LimitStoredOffsets, Max: partition.ConsumersMax}
	ofUser := offsetsOfUser(new(partition.Snapshot))
	producers := limits.Limit{Name: LimitRecentProducers, Max: partition.SurplusMax}
	unsynced := limits.Limit{Name: limitUnsyncedSegments}
	segments, checkpoint := limits.Limit{Name: limitSegments, Max: partition.SegmentsAdmitted}, limits.Limit{Name: limitCheckpointBytes}
	ranges, shardRanges := uint64(0), uint64(0)
	view := b.backend.View()
	for p := range view.AllPartitions() {
		f, _ := b.ownStats(view, p)
		if l := offsetsOfUser(&f); l.Used*ofUser.Max > ofUser.Used*l.Max {
			ofUser = l
		}
		ranges, shardRanges = max(ranges, f.Ranges), max(shardRanges, f.Shard.Ranges)
		offsets.Used, producers.Used = max(offsets.Used, f.Offsets), max(producers.Used, f.Shard.Surplus)
		unsynced.Used, unsynced.Max = max(unsynced.Used, f.Shard.Unsynced), max(unsynced.Max, f.Shard.UnsyncedMax)
		segments.Used = max(segments.Used, f.Segments)
		checkpoint.Used, checkpoint.Max = max(checkpoint.Used, f.Shard.CheckpointBytes), max(checkpoint.Max, f.Shard.CheckpointBytesMax)
	}
	most := partition.DefaultRangeLimits
	return []limits.Limit{
		offsets, ofUser, producers, unsynced, segments, checkpoint,
		{Name: partition.LimitPartitionRanges, Used: ranges, Max: uint64(most.Partition)}, {Name: partition.LimitShardRanges, Used: shardRanges, Max: uint64(most.Shard)},
	}
}

func offsetsOfUser(f *partition.Snapshot) limits.Limit {
	quota := partition.OffsetQuota(int(f.OffsetsOfUser), partition.ConsumersMax-int(f.Offsets))
	return limits.Limit{Name: groups.LimitStoredOffsetsPerUser, Used: f.OffsetsOfUser, Max: uint64(quota)}
}

// Restored reports whether a topic that a query has found is being restored, or has been and waits for its retention
// to be resumed.
func (q *Query) Restored(t *metadata.Topic) (restoring, paused bool) {
	restoring = q.view.IsRestoring(t)
	return restoring, !restoring && q.view.IsRetentionPaused(t)
}
