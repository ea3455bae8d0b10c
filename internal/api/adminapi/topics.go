package adminapi

import (
	"fmt"
	"strings"

	"galgo"
)

// These calls do what requests of Kafka's protocol do.
var (
	DeclareTopic  = define[TopicDeclaration, None](Call{Command: 9100, Name: "topic.declare", NoRetry: true, Body: BodyConfigs})
	AlterConfigs  = define[ConfigsAlteration, None](Call{Command: 9101, Name: "topic.alter_configs", Body: BodyConfigs})
	TrimPartition = define[Trim, uint64](Call{Command: 9102, Name: "partition.trim", NoRetry: true})
	CommitStart   = define[GroupStart, None](Call{Command: 9103, Name: "consumer_group.commit_start"})
	SkipLost      = define[LostSegment, SkippedOffsets](Call{Command: 9104, Name: "partition.skip_lost", NoRetry: true})
)

// ChangeTopic makes all of a change or nothing, and PreviewTopicChange makes the same checks and says what it would delete.
var (
	ChangeTopic        = define[TopicChange, None](Call{Command: 9155, Name: "topic.change", Body: BodyConfigs})
	PreviewTopicChange = define[TopicChange, TopicChangeEffect](Call{Command: 9156, Name: "topic.preview_change", Body: BodyConfigs})
)

// ListKeepingUnread returns the full names of the topics whose retention keeps unread messages.
var ListKeepingUnread = define[None, []string](Call{Command: 9147, Name: "topic.keeping_unread"})

// HasReadDenials reports whether an ACL denies anybody the reads of a topic. Any permission on the topic is enough.
var HasReadDenials = define[TopicOfStream, bool](Call{Command: 9157, Name: "topic.has_read_denials"})

// GetHiddenKeys says whether Iggy's SDKs may have hashed keys for a topic and not sent them. Any permission on the topic is enough.
var GetHiddenKeys = define[TopicOfStream, HiddenKeys](Call{Command: 9161, Name: "topic.hidden_keys"})

// HiddenKeys is what a topic has noted about keys that were hashed and not sent.
type HiddenKeys struct {
	Possible bool   `json:"possible"`
	MovedAt  uint64 `json:"moved_at_us"` // when another number of partitions has last moved them, or 0
}

// TopicOfStream names a topic.
type TopicOfStream struct {
	Stream galgo.Identifier `json:"stream"`
	Topic  galgo.Identifier `json:"topic"`
}

// TopicDeclaration describes a new topic. A number of -1 stands for the default.
type TopicDeclaration struct {
	Configs    map[string]string `json:"configs"`
	Options    []byte            `json:"options"` // a codec.Options
	Partitions int32             `json:"partitions"`
	Factor     int16             `json:"replication_factor"`
	Topic      string            `json:"topic"`
}

// ConfigsAlteration sets configs of a topic, and deletes those that are nil.
type ConfigsAlteration struct {
	Configs map[string]*string `json:"configs"`
	Topic   string             `json:"topic"`
}

// TopicChange is a change of the topic with a full name. Zero values change nothing.
type TopicChange struct {
	Configs    map[string]*string `json:"configs"`
	Options    []byte             `json:"options"`    // a codec.Options
	Name       string             `json:"name"`       // the new one, within the stream
	Partitions uint32             `json:"partitions"` // afterwards
	Topic      string             `json:"topic"`
}

// TopicChangeEffect says what a change of a topic would delete.
//
//client:copy
type TopicChangeEffect struct {
	// KeepsLess means that the topic may lose messages that it keeps now, at once or later. A protected topic refuses that.
	KeepsLess bool   `json:"keeps_less"`
	Stored    uint64 `json:"message_count"`
	// Deleted counts the stored messages that the limits would delete within a minute, and that compaction would remove.
	Deleted      uint64 `json:"deleted_messages"`
	ByCompaction uint64 `json:"compacted_messages"` // the part of Deleted that goes when its segments are sealed and compacted
	AtMost       bool   `json:"deleted_at_most"`    // Deleted is an upper bound
	// OnceRead is an upper bound for the further messages that are beyond the new limits, and stay only until their consumers have read them.
	OnceRead uint64 `json:"deleted_once_read"`
	// OnceDisplaced is one for those in a segment that is too large for the new size. It goes whole, and so only when enough has followed it.
	OnceDisplaced uint64 `json:"deleted_once_displaced"`
	MayTakeJobs   bool   `json:"may_take_jobs"` // The messages may include jobs that a queue has not finished
}

// Deletes reports whether stored messages would go, at once or later.
func (e TopicChangeEffect) Deletes() bool {
	return e.Deleted > 0 || e.AtMost || e.OnceRead > 0 || e.OnceDisplaced > 0
}

// Describe returns words such as "91 of 101 stored messages", with a text such as " of shop.orders" behind them.
func (e TopicChangeEffect) Describe(of string) string {
	var parts []string
	if e.Deleted > 0 || e.AtMost {
		parts = append(parts, e.describeDeleted(of))
	}
	later := func(n uint64, when string) {
		switch {
		case n == 0:
		case parts == nil:
			parts = append(parts, fmt.Sprintf("up to %d of %d stored messages%s %s", n, e.Stored, of, when))
		default:
			parts = append(parts, fmt.Sprintf("up to %d more %s", n, when))
		}
	}
	later(e.OnceRead, "once they are read")
	later(e.OnceDisplaced, "once their segment is sealed and enough newer messages follow it")
	text := strings.Join(parts, ", and ")
	if e.MayTakeJobs {
		text += ", perhaps also jobs that a queue has not finished"
	}
	return text
}

func (e TopicChangeEffect) describeDeleted(of string) string {
	now := fmt.Sprintf("%d of %d stored messages%s", e.Deleted, e.Stored, of)
	switch {
	case e.Deleted == 0:
		now = "messages" + of + " that cannot be counted now"
	case e.AtMost:
		now = "up to " + now
	}
	switch e.ByCompaction {
	case 0:
	case e.Deleted:
		now += ", by compaction"
	default:
		now += fmt.Sprintf(", %d of them by compaction", e.ByCompaction)
	}
	return now
}

// Trim deletes the messages of a partition before an offset, or all for -1.
type Trim struct {
	Before    int64  `json:"before"`
	Partition int32  `json:"partition"`
	Topic     string `json:"topic"`
}

// LostSegment names a cold segment by any of its offsets.
type LostSegment struct {
	Offset    uint64 `json:"offset"`
	Partition uint32 `json:"partition"`
	Topic     string `json:"topic"`
}

// SkippedOffsets are those of a segment that has become a gap.
type SkippedOffsets struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// GroupStart names a consumer group in a partition.
type GroupStart struct {
	Group     string `json:"group"`
	Partition uint32 `json:"partition"`
	Stream    string `json:"stream"`
	Topic     string `json:"topic"`
}

// TopicRef has the names and ids of a topic, and what decides the partition of a key.
//
//client:copy
type TopicRef struct {
	Name       string `json:"name"` // the full name, which Kafka's clients use too
	Stream     string `json:"stream"`
	Topic      string `json:"topic"`
	StreamID   uint32 `json:"stream_id"`
	TopicID    uint32 `json:"topic_id"`
	Partitions uint32 `json:"partitions"`
	// KeyHash is the option key_hash, unless the newest keys of the topic all have another hash.
	KeyHash galgo.KeyHash `json:"key_hash"`
	// StoresKeys says that the key of galgo.ByKey becomes the key of the messages.
	StoresKeys bool `json:"stores_keys,omitempty"`
}

// TopicSetting is a setting of a topic as people read it.
//
//client:copy
type TopicSetting struct {
	Name        string `json:"name"`            // the config of Kafka, or else the option of galgo
	Alias       string `json:"alias,omitempty"` // its other name
	Value       string `json:"value"`           // with units, in a form that a change accepts
	Default     string `json:"default"`         // likewise; it applies if neither the topic nor the cluster sets one
	Origin      string `json:"origin"`          // "topic" if a client has set it, or else "cluster", "node", "kept" or "default"
	HasEffect   bool   `json:"has_effect"`
	Changeable  bool   `json:"changeable"`
	Note        string `json:"note,omitempty"` // what the value means for this topic
	Description string `json:"description,omitempty"`
}
