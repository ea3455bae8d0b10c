package v1

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// rights says what the caller may do with a resource.
type rights map[string]bool

type stream struct {
	ID         uint32    `json:"id"`
	Name       string    `json:"name"`
	CreatedAt  timestamp `json:"created_at"`
	Topics     uint32    `json:"topic_count"`
	Messages   *uint64   `json:"message_count,omitempty"`
	Size       *uint64   `json:"size,omitempty"`
	CatchingUp bool      `json:"catching_up,omitempty"`
	Can        rights    `json:"can"`
}

// streamRow omits the sizes, which would require visiting every partition of the stream.
func streamRow(q *broker.Query, e broker.Entry) stream {
	return stream{
		ID: e.Stream.ID, Name: e.Stream.Name, CreatedAt: timestamp(e.Stream.CreatedAt), Topics: e.Stream.Topics,
		Can: rights{"manage": q.May(metadata.RuleManageStream, e), "create_topic": q.May(metadata.RuleCreateTopic, e)},
	}
}

func listStreams(r *request) error { return list(r, "streams", broker.LevelStream, streamRow) }

func getStream(r *request) error {
	q, e, err := r.find()
	if err != nil {
		return err
	}
	s := streamRow(q, e)
	size, messages, catchingUp := q.Size(e)
	s.Size, s.Messages, s.CatchingUp = &size, &messages, catchingUp
	return r.JSON(http.StatusOK, s)
}

type topic struct {
	Stream         string            `json:"stream"`
	StreamID       uint32            `json:"stream_id"`
	ID             uint32            `json:"id"`
	Name           string            `json:"name"`
	CreatedAt      timestamp         `json:"created_at"`
	PartitionCount uint32            `json:"partition_count"`
	Groups         uint32            `json:"group_count"`
	Messages       uint64            `json:"message_count"`
	Size           uint64            `json:"size"`
	CatchingUp     bool              `json:"catching_up,omitempty"`
	Options        map[string]string `json:"options,omitzero"`
	Partitions     []topicPartition  `json:"partitions,omitzero"`
	broker.TopicRetention
	Compaction *topicCompaction `json:"compaction,omitempty"` // hides that of TopicRetention
	Can        rights           `json:"can"`
}

type topicPartition struct {
	Partition int    `json:"partition"`
	First     uint64 `json:"first_offset"`
	End       uint64 `json:"end_offset"`
	Messages  uint64 `json:"message_count"`
	Size      uint64 `json:"size"`
	Segments  uint64 `json:"segment_count"`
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
	size, messages, catchingUp := q.Size(e)
	return topic{
		Stream: e.Stream.Name, StreamID: e.Stream.ID, ID: e.Topic.ID, Name: e.Topic.Name, CreatedAt: timestamp(e.Topic.CreatedAt),
		PartitionCount: e.Topic.Partitions, Groups: e.Topic.ConsumerGroups, Messages: messages, Size: size, CatchingUp: catchingUp,
		Can: rights{
			"read": q.May(metadata.RulePoll, e), "send": q.May(metadata.RuleSend, e),
			"manage": q.May(metadata.RuleManageTopic, e), "create_group": q.May(metadata.RuleGetTopic, e),
		},
	}
}

func listTopics(r *request) error { return list(r, "topics", broker.LevelTopic, topicRow) }

func getTopic(r *request) error {
	q, e, err := r.find()
	if err != nil {
		return err
	}
	t := topicRow(q, e)
	t.Options, err = optionsOf(e.Topic)
	if err != nil {
		return err
	}
	t.TopicRetention, t.Partitions = q.Retention(e.Topic), []topicPartition{}
	for f := range q.PartitionStats(e) {
		t.Partitions = append(t.Partitions, topicPartition{len(t.Partitions), f.FirstOffset, f.EndOffset, f.Messages, f.SizeBytes, f.Segments, nil})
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
func optionsOf(t *metadata.Topic) (map[string]string, error) {
	info := metadata.TopicInfo(t)
	info.AddDurabilityOptions()
	derived, err := info.DerivedOptions.Entries()
	explicit, also := info.Options.Entries()
	all := map[string]string{}
	for _, o := range append(derived, explicit...) {
		key := o.Key.String()
		all[key] = o.Value.String()
		if schema.IsCompactionOption(key) && o.Value.Kind == galgo.KindUint64 {
			µs, _ := o.Value.Uint64() // The state machine has encoded it.
			all[key] = limitText(µs, timeUnits)
		}
	}
	if !t.Options.Explicit(galgo.OptionEnforceFsync) {
		delete(all, galgo.OptionEnforceFsync) // an explicit false would turn syncs off
	}
	all[galgo.OptionMessageExpiry] = limitText(info.MessageExpiry, timeUnits)
	all[galgo.OptionMaxTopicSize] = limitText(info.MaxTopicSize, []unit{{1 << 30, " GiB"}, {1 << 20, " MiB"}, {1, " B"}})
	return all, errors.Join(err, also)
}

type unit struct {
	size uint64
	name string
}

var timeUnits = []unit{{86400e6, "d"}, {3600e6, "h"}, {60e6, "m"}, {1e6, "s"}, {1, "us"}}

func limitText(n uint64, units []unit) string {
	if n == galgo.Never {
		return "unlimited"
	}
	u := units[slices.IndexFunc(units, func(u unit) bool { return n%u.size == 0 })]
	return fmt.Sprint(n/u.size, u.name)
}

type named struct {
	Name string `json:"name"`
}

func createStream(r *request) error {
	var in named
	if err := r.decode(&in); err != nil {
		return err
	}
	return r.create("stream", in.Name, schema.OperationCreateStream, schema.CreateStreamRequest{Name: in.Name})
}

func createTopic(r *request) error {
	in := struct {
		Name       string                     `json:"name"`
		Partitions uint32                     `json:"partition_count"`
		Options    map[string]json.RawMessage `json:"options"`
	}{Partitions: 1}
	if err := r.decode(&in); err != nil {
		return err
	}
	if in.Partitions < 1 || in.Partitions > metadata.PartitionsPerRequestMax {
		r.refuse("partition_count", "partition_count is %d, want 1 to %d", in.Partitions, metadata.PartitionsPerRequestMax)
	}
	var entries []galgo.Header
	for _, key := range slices.Sorted(maps.Keys(in.Options)) {
		var value string
		if json.Unmarshal(in.Options[key], &value) != nil {
			return httpapi.Invalid("options", "the value of option %.60q is not a string", key).Advise("put it in quotes")
		}
		entries = append(entries, galgo.Header{Key: galgo.StringValue(key), Value: galgo.StringValue(value)})
	}
	options, err := codec.NewOptions(schema.WithFittingSegments(entries))
	if err == nil {
		err = schema.CheckOptionsLevel(options, r.Conn.View().Level())
	}
	if err == nil {
		_, err = schema.ParseTopicOptions(options, in.Partitions) // the node would return only a code, without details
	}
	if err != nil {
		return httpapi.Invalid("options", "options: %v", err).Advise("galgo options topic lists the options and their values")
	}
	return r.create("topic", in.Name, schema.OperationCreateTopic, schema.CreateTopicRequest{
		Stream: galgo.NamedID(r.path.Stream), Partitions: in.Partitions, Name: in.Name, Options: options,
	})
}

func (r *request) create(kind, name string, op schema.Operation, fields schema.Body) error {
	r.checkName("name", name)
	if r.paramErr != nil {
		return r.paramErr
	}
	r.SetPathValue(kind, name) // for error responses
	_, err := r.Change(op, fields)
	if e, refused := errors.AsType[*httpapi.Error](err); refused {
		switch e.Code {
		case galgo.CodeStreamNameAlreadyExists, galgo.CodeTopicNameAlreadyExists, galgo.CodeConsumerGroupNameAlreadyExists:
			e.Status = http.StatusConflict
		}
	}
	if err != nil {
		return err
	}
	return r.JSON(http.StatusCreated, named{name})
}

// operate returns the route of an operation whose only argument is the resource in the path.
func operate(op schema.Operation) func(*request) error {
	return func(r *request) error {
		if r.ContentLength != 0 { // rejects a body such as {"dry_run": true}, whose sender does not expect a deletion
			if err := r.decode(new(struct{})); err != nil {
				return err
			}
		}
		stream, topic := galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic)
		var fields schema.Body = schema.StreamRequest{Stream: stream}
		if r.path.Group != "" {
			fields = schema.GroupRequest{Stream: stream, Topic: topic, Group: galgo.NamedID(r.path.Group)}
		} else if r.path.Topic != "" {
			fields = schema.TopicRequest{Stream: stream, Topic: topic}
		}
		if _, err := r.Change(op, fields); err != nil {
			return err
		}
		return r.NoContent()
	}
}
