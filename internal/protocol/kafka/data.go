package kafka

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/limits"
	"galgo/internal/config"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/gaps"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/protocol/kafka/share"
)

func dataAPIs() []api {
	return []api{
		{key: kmsg.Produce.Int16(), oldest: 0, newest: 13, kind: broker.KindSend, serve: finishProduce}, // from version 0, or librdkafka before 2.11.1 does not compress
		handle(0, 5, broker.KindRead, initProducerID),
		handle(4, 18, broker.KindPoll, fetchWhileSignedIn),
		handle(1, 10, broker.KindRead, listOffsets),
		handle(0, 4, broker.KindRead, offsetForLeaderEpoch),
		handle(0, 2, broker.KindChange, deleteRecords),
		handle(1, 1, broker.KindRead, shareGroupHeartbeat),
		handle(1, 1, broker.KindRead, shareGroupDescribe),
		handle(1, 2, broker.KindPoll, shareFetch),
		handle(1, 2, broker.KindOffset, shareAcknowledge),
		handle(0, 1, broker.KindRead, describeShareGroupOffsets),
		handle(0, 0, broker.KindChange, alterShareGroupOffsets),
		handle(0, 0, broker.KindChange, deleteShareGroupOffsets),
	}
}

// dataState is the state of the produce, fetch and offset APIs that all connections share.
type dataState struct {
	rules             rulesCache
	decoders          *compression.Slots[records.Decoder]
	windows           *windows
	sessionPartitions atomic.Int64 // partitions in fetch sessions
	unconfirmed       sync.Map     // Its keys are the *unconfirmedSequences of all connections.
	shareGroups       share.Groups
	shareSessions     share.Budget
}

func newDataState(cfg *config.Config, b *broker.Broker) *dataState {
	return &dataState{
		decoders: compression.NewSlots[records.Decoder](b.Memory().Size(), func() func() { return b.Limits().Wait("kafka_decompression") }),
		windows:  newWindows(cfg.Partition.PrepareQueueDepth),
	}
}

func (d *dataState) limits() []limits.Limit {
	most := 0
	for u := range d.unconfirmed.Range {
		most = max(most, u.(*unconfirmedSequences).count())
	}
	members, membersMax := d.shareGroups.Fullest(time.Now())
	sessions, sessionsMax := d.shareSessions.Fullest()
	return []limits.Limit{
		{Name: limitShareMembers, Used: members, Max: membersMax},
		{Name: limitShareSessions, Used: sessions, Max: sessionsMax},
		{Name: limitFetchSessions, Used: uint64(d.sessionPartitions.Load()), Max: sessionPartitionsMax},
		{Name: limitUnconfirmed, Used: uint64(most), Max: unconfirmedMax},
	}
}

// partitionName identifies a partition as a request does: by topic name or topic id, and index.
type partitionName struct {
	topic string
	id    [16]byte
	index int32
}

// partitionLog is an opened partition with its topic, whose configs affect the records.
type partitionLog struct {
	fetch.Log
	topic *metadata.Topic
}

// openLog finds a partition and checks a permission on it. It returns a Kafka error code.
func (r *request) openLog(n partitionName, rule metadata.Rule) (partitionLog, int16) {
	e, errorCode := r.topic(n.topic, n.id)
	if errorCode != 0 {
		return partitionLog{}, errorCode
	}
	return r.openLogIn(e.Topic, n.index, rule)
}

func (r *request) openLogIn(t *metadata.Topic, index int32, rule metadata.Rule) (partitionLog, int16) {
	l, code := r.conn.Fetcher().OpenLog(lookupSession(r).Actor, t, uint32(index), rule)
	l.SkipRemains = r.clientID != gaps.ClientID
	return partitionLog{l, t}, r.code(code)
}

func (l *partitionLog) setting(name string) string { return l.topic.Options.Configs.Get(name) }

func (l *partitionLog) style() records.Style {
	codec, set := compression.Named(l.setting(schema.ConfigCompression))
	types := l.topic.Options.Configs.TimestampTypes()
	s := records.Style{Codec: codec, AsProduced: !set, AppendTime: types.AppendTime, Base: int64(l.Base())}
	if types.Changed() {
		s.AppendTimeAt = types.IsAppendTime
	}
	return s
}

// offsetForLeaderEpoch serves clients that got a leader epoch elsewhere, for example with a
// committed offset copied from Kafka. galgo never truncates records that it has served, so every
// epoch ends at the end of the partition.
func offsetForLeaderEpoch(r *request, q *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	response := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, t := range q.Topics {
		topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			a := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, LeaderEpoch: leaderEpoch, EndOffset: -1}
			l, code := r.describeLog(partitionName{topic: t.Topic, index: p.Partition})
			a.ErrorCode = code
			if code == 0 && p.LeaderEpoch >= 0 {
				span, code := r.confirmedSpan(&l)
				a.LeaderEpoch, a.EndOffset, a.ErrorCode = p.LeaderEpoch, int64(span.HighWatermark()), code
			}
			topic.Partitions = append(topic.Partitions, a)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}
