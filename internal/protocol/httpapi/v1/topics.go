package v1

import (
	"errors"
	"math"
	"net/http"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/units"
	"galgo/internal/broker"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
)

type topic struct {
	Stream         string            `json:"stream"`
	StreamID       uint32            `json:"stream_id"`
	ID             uint32            `json:"id"`
	Name           string            `json:"name"`
	FullName       string            `json:"full_name"`
	CreatedAt      timestamp         `json:"created_at"`
	PartitionCount uint32            `json:"partition_count"`
	KeyHash        string            `json:"key_hash"`
	Replicas       int               `json:"replicas,omitempty"`
	Groups         uint32            `json:"group_count"`
	Messages       uint64            `json:"message_count"`
	Size           uint64            `json:"size"`
	CatchingUp     bool              `json:"catching_up,omitempty"`
	Restoring      bool              `json:"restoring,omitempty"`
	Mirror         string            `json:"mirror,omitempty"`
	Protected      bool              `json:"protected,omitempty"`
	Paused         bool              `json:"retention_paused,omitempty"`
	Rate           *rate             `json:"rate,omitempty"`
	Retention      *retention        `json:"retention,omitempty"`
	Options        map[string]string `json:"options,omitzero"`
	Changeable     []string          `json:"changeable_options,omitzero"`
	Partitions     []topicPartition  `json:"partitions,omitzero"`
	broker.TopicRetention
	topics.Description
	Compaction *topicCompaction `json:"compaction,omitempty"` // hides that of TopicRetention
	Can        rights           `json:"can"`
}

type rate struct {
	Messages float64 `json:"messages"`
	Bytes    float64 `json:"bytes"`
}

func rateOf(q *broker.Query, t *metadata.Topic) *rate {
	r, known := q.Rate(t)
	return optional(rate{math.Round(r.Messages*100) / 100, math.Round(r.Bytes)}, known)
}

// retention has the options that decide how long messages stay.
type retention struct {
	Expiry        string `json:"message_expiry"`
	Size          string `json:"max_topic_size"`
	PartitionSize string `json:"retention.bytes,omitempty"` // Size has only the sum then.
	Compaction    bool   `json:"compaction"`
	KeepsUnread   bool   `json:"keeps_unread,omitempty"`
}

func retentionOf(q *broker.Query, t *metadata.Topic) retention {
	l := t.Options.Limits(t.Partitions, q.Options().Topics.KeepUnread)
	r := retention{Expiry: units.ShortAge(l.Age), Size: units.ShortSize(l.TopicBytes), Compaction: t.Options.Configs.Compacted(), KeepsUnread: l.Any() && l.KeepUnread}
	if l.PartitionBytes != galgo.Never {
		r.Size, r.PartitionSize = units.ShortSize(metadata.TopicInfo(t).MaxTopicSize), units.ShortSize(l.PartitionBytes)
	}
	return r
}

type topicPartition struct {
	Partition int    `json:"partition"`
	First     uint64 `json:"first_offset"`
	End       uint64 `json:"end_offset"`
	Messages  uint64 `json:"message_count"`
	Size      uint64 `json:"size"`
	Segments  uint64 `json:"segment_count"`
	adminapi.PartitionReplicas
	*compactionProgress
}

type compactionProgress struct {
	CompactedAt timestamp `json:"compacted_at,omitzero"`
	Uncompacted uint64    `json:"uncompacted_messages"`
}

func progressOf(p broker.CompactionProgress) *compactionProgress {
	return &compactionProgress{timestamp(max(p.CompactedAt.UnixMicro(), 0)), p.Uncompacted}
}

type topicCompaction struct {
	Disabled string `json:"disabled_reason,omitempty"`
	*compactionProgress
}

func topicRow(q *broker.Query, e broker.Entry) topic {
	return topicWith(q, e, broker.TotalsOf(q, e.Topic))
}

func topicWith(q *broker.Query, e broker.Entry, sum broker.TopicTotals) topic {
	restoring, paused := q.Restored(e.Topic)
	return topic{
		Stream: e.Stream.Name, StreamID: e.Stream.ID, ID: e.Topic.ID, Name: e.Topic.Name, CreatedAt: timestamp(e.Topic.CreatedAt),
		PartitionCount: e.Topic.Partitions, Groups: e.Topic.ConsumerGroups, Messages: sum.Messages, Size: sum.Bytes, CatchingUp: sum.CatchingUp,
		FullName: e.FullName(), KeyHash: e.Topic.Options.KeyHash.String(), Rate: rateOf(q, e.Topic), Retention: optional(retentionOf(q, e.Topic), q.May(metadata.RuleDescribeConfigs, e)), Restoring: restoring, Paused: paused,
		Mirror: q.MirrorOf(e.Topic), Protected: q.View().IsProtected(e.Topic), TopicRetention: sum.Sizes(),
		Can: rights{
			"read": q.May(metadata.RulePoll, e), "send": q.May(metadata.RuleSend, e),
			"manage": q.May(metadata.RuleManageTopic, e), "create_group": q.MayCreateGroupIn(e.Topic),
		},
	}
}

func listTopics(r *request) error {
	switch r.query.Get("sort") {
	case "size":
		return listRanked(r, "topics", broker.LevelTopic, topicRow, ranking{of: func(q *broker.Query, e broker.Entry) uint64 { return q.RoughSize(e.Topic) }})
	case "rate":
		return listRanked(r, "topics", broker.LevelTopic, topicRow, ranking{decays: true, of: func(q *broker.Query, e broker.Entry) uint64 {
			rate, _ := q.Rate(e.Topic)
			return uint64(rate.Messages * 1000)
		}})
	}
	return list(r, "topics", broker.LevelTopic, topicRow)
}

func getTopic(r *request) error {
	q, e, err := r.find()
	if err != nil {
		return err
	}
	sum := broker.TotalsOf(q, e.Topic)
	t := topicWith(q, e, sum)
	if q.May(metadata.RuleDescribeConfigs, e) {
		t.Description = topics.RulesOf(r.Conn).Resolve(e.Topic).Describe()
		t.Options, err = optionsOf(e.Topic, t.Settings)
		t.TopicRetention, t.Changeable = q.Retention(e.Topic, sum), changeableOptions()
	}
	if err != nil {
		return err
	}
	t.Partitions = []topicPartition{}
	replicas := q.Replicas(e)
	t.Replicas = replicas.Replicas
	for f := range q.PartitionStats(e) {
		p := topicPartition{
			Partition: len(t.Partitions), First: f.AfterRemains(), End: f.EndOffset, Messages: f.Messages, Size: f.SizeBytes, Segments: f.Segments,
			PartitionReplicas: replicas.Partitions[len(t.Partitions)],
		}
		t.Partitions = append(t.Partitions, p)
	}
	if c := q.Compaction(e.Topic); c != nil {
		t.Compaction = &topicCompaction{c.Disabled, progressOf(c.CompactionProgress)}
		for i, p := range c.Partitions {
			t.Partitions[i].compactionProgress = progressOf(p.CompactionProgress)
		}
	}
	return r.JSON(http.StatusOK, t)
}

// optionsOf returns the options in a form that creates an identical topic.
func optionsOf(t *metadata.Topic, settings []adminapi.TopicSetting) (map[string]string, error) {
	info := metadata.TopicInfo(t)
	info.AddDurabilityOptions()
	derived, err := info.DerivedOptions.Entries()
	explicit, also := info.Options.Entries()
	return topics.CreationOptions(explicit, derived, info.MessageExpiry, info.MaxTopicSize, settings), errors.Join(err, also)
}
