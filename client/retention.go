package client

import (
	"context"
	"encoding/json"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// TopicRetention describes which consumers keep a topic's messages from being deleted by retention,
// which topic settings have an effect, and how far it is compacted.
type TopicRetention struct {
	HeldBytes    uint64        `json:"held_bytes,omitempty"` // beyond the retention, and kept because they are unread
	HeldBy       []Holder      `json:"held_by,omitempty"`    // the ten consumers that hold the most
	KafkaConfigs []KafkaConfig `json:"kafka_configs,omitempty"`
	// Settings has each setting once: those that are set, and then the defaults that do something.
	Settings []TopicSetting `json:"settings,omitempty"`
	// Compaction is nil unless the topic is compacted.
	Compaction *TopicCompaction `json:"compaction,omitempty"`
	// Hidden is nil unless transactions keep stored messages from readers.
	Hidden *HiddenMessages `json:"hidden,omitempty"`
	// SentBytes is the size of the messages as clients send and get them. It is 0 if the nodes have compressed none, and in a compacted topic.
	SentBytes uint64 `json:"sent_bytes,omitempty"`
	// Tier is nil unless the topic has local_retention or cold segments.
	Tier *TierSizes `json:"tier,omitempty"`
}

// TopicCompaction is the progress of compaction in a topic.
type TopicCompaction struct {
	Disabled    string                `json:"disabled_reason,omitempty"` // why the node does not compact; empty if it does
	CompactedAt time.Time             `json:"compacted_at,omitzero"`     // the latest of the partitions
	Uncompacted uint64                `json:"uncompacted_messages"`      // the sum of the partitions
	Partitions  []PartitionCompaction `json:"partitions"`                // by id
}

// PartitionCompaction is the progress of compaction in a partition.
type PartitionCompaction struct {
	Partition   uint32    `json:"partition"`
	FirstOffset uint64    `json:"first_offset"`          // retention has deleted the messages below it; later gaps are from compaction
	CompactedAt time.Time `json:"compacted_at,omitzero"` // the end of the last pass; zero if there was none
	Uncompacted uint64    `json:"uncompacted_messages"`  // messages that no pass has covered yet
}

// KafkaConfig is a config that a Kafka client has set for a topic.
type KafkaConfig struct {
	Name      string `json:"name"`
	Value     string `json:"value"`
	HasEffect bool   `json:"has_effect"`
}

// TopicRetention reports which consumers keep messages of a topic beyond its retention, which
// settings have an effect, and how far it is compacted.
func (c *Client) TopicRetention(ctx context.Context, stream, topic galgo.Identifier) (TopicRetention, error) {
	call := describe("get retention", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return TopicRetention{}, err
	}
	return query(ctx, c, call, wire.CommandGetRetention, schema.TopicRequest{Stream: stream, Topic: topic}, decodeJSON[TopicRetention])
}

// TopicsKeepingUnread returns the full names of the topics whose limits of retention keep unread messages.
// It leaves out those that the user may not read.
func (a Admin) TopicsKeepingUnread(ctx context.Context) ([]string, error) {
	return ask[[]string](ctx, a.c, "list the topics that keep unread messages", adminapi.ListKeepingUnread, adminapi.None{})
}

// TopicOffsets lists the offsets of all consumers and groups of a topic.
func (c *Client) TopicOffsets(ctx context.Context, stream, topic galgo.Identifier) (TopicOffsets, error) {
	call := describe("list offsets", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return TopicOffsets{}, err
	}
	return query(ctx, c, call, wire.CommandGetOffsets, schema.TopicRequest{Stream: stream, Topic: topic}, decodeJSON[TopicOffsets])
}

// UncommittedPartitions lists the partitions in which a group of Kafka clients has committed no
// offset. Unless the group has a stored offset in such a partition, only its clients know where
// they will begin. The list is empty for all other groups.
func (c *Client) UncommittedPartitions(ctx context.Context, stream, topic, group galgo.Identifier) ([]uint32, error) {
	call := describe("get partitions without a commit", stream, "/", topic, "/", group)
	if err := checkTarget(call, stream, topic, group); err != nil {
		return nil, err
	}
	return query(ctx, c, call, wire.CommandGetUncommitted, groupRequest(stream, topic, group), decodeJSON[[]uint32])
}

func decodeJSON[T any](body []byte) (v T, err error) {
	err = json.Unmarshal(body, &v)
	return v, err
}
