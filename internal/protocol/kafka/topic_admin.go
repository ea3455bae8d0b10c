package kafka

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/broker/quota"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
)

// topicAdmin runs the handlers of Kafka's requests without a connection of that protocol.
type topicAdmin struct{ server *Server }

// NewTopicAdmin works without a listener for Kafka's clients.
func NewTopicAdmin(b *broker.Broker, cfg *config.Config) admin.TopicAdmin {
	return topicAdmin{&Server{broker: b, cfg: cfg}}
}

func (a topicAdmin) request(by admin.Delegation, key kmsg.Key) *request {
	return &request{
		ctx: by.Context, server: a.server, conn: by.Conn, who: *by.Identity, session: &broker.Session{Actor: by.Identity.Actor},
		api: &api{key: key.Int16()}, version: math.MaxInt16,
		quotas: requestQuotas{meter: a.server.broker.Quotas(), client: quota.Client{Actor: by.Identity.Actor}},
	}
}

func (a topicAdmin) Declare(by admin.Delegation, t adminapi.TopicDeclaration) error {
	r := a.request(by, kmsg.CreateTopics)
	native, err := parseNativeOptions(t.Options, r.conn.View().Level())
	if err != nil {
		return err
	}
	item := kmsg.CreateTopicsRequestTopic{Topic: t.Topic, NumPartitions: t.Partitions, ReplicationFactor: t.Factor}
	for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
		item.Configs = append(item.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(schema.PlainConfig(name, t.Configs[name]))})
	}
	_, d := declareTopic(r, &item, native, false)
	return d.native()
}

func (a topicAdmin) AlterConfigs(by admin.Delegation, c adminapi.ConfigsAlteration) error {
	alteration := configAlteration{configResource: configResource{kmsg.ConfigResourceTypeTopic, c.Topic}}
	for _, name := range slices.Sorted(maps.Keys(c.Configs)) {
		if _, known := topicConfigs[name]; !known { // The deletion of a mistyped name would succeed.
			return topicConfigs.unknown(name).native()
		}
		edit := configEdit{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
		if value := c.Configs[name]; value != nil {
			edit.Op, edit.Value = kmsg.IncrementalAlterConfigOpSet, new(schema.PlainConfig(name, *value))
		}
		alteration.edits = append(alteration.edits, edit)
	}
	r := a.request(by, kmsg.IncrementalAlterConfigs)
	return r.retry(func() apiError { return alteration.run(r) }).native()
}

func (a topicAdmin) Trim(by admin.Delegation, t adminapi.Trim) (first uint64, _ error) {
	r := a.request(by, kmsg.DeleteRecords)
	d := r.retry(func() apiError {
		before, base := t.Before, int64(0) // Kafka's offsets go on after a purge, and the caller's restart.
		var mirrored apiError
		if e, code := r.lookUp(t.Topic, [16]byte{}); code == galgo.CodeOK {
			mirrored = mirrorError(r, e.Topic)
			if p, ok := partitionIn(r.conn.View(), e.Topic, t.Partition); ok {
				before, base = p.MonotonicOffset(before), p.MonotonicOffset(0)
			}
		}
		offset, code := r.deleteBelow(partitionName{topic: t.Topic, index: t.Partition}, before)
		switch first = uint64(max(offset-base, 0)); {
		case r.outcome == galgo.CodeFeatureUnavailable:
			return newAPIError(kerr.PolicyViolation, "nodes run an earlier release: upgrade them")
		case r.outcome == galgo.CodeTopicMirrored && mirrored.failed():
			return mirrored
		case code == kerr.PolicyViolation.Code:
			return newAPIError(kerr.PolicyViolation, "the cleanup.policy of the topic lacks delete; a tombstone deletes a key")
		}
		return topicError(code, t.Topic)
	})
	if d.code != kerr.TopicAuthorizationFailed.Code {
		r.server.broker.AuditLog().Sync()
	}
	if r.outcome == galgo.CodeTopicProtected {
		return 0, broker.ErrorOf(r.outcome)
	}
	return first, d.native()
}

var nativeCodes = map[int16]galgo.Code{
	kerr.UnknownTopicOrPartition.Code:  galgo.CodeTopicIDNotFound,
	kerr.TopicAuthorizationFailed.Code: galgo.CodeUnauthorized,
	kerr.TopicAlreadyExists.Code:       galgo.CodeTopicNameAlreadyExists,
	kerr.InvalidTopicException.Code:    galgo.CodeInvalidTopicName,
	kerr.InvalidConfig.Code:            galgo.CodeInvalidOptionValue,
	kerr.InvalidReplicationFactor.Code: galgo.CodeInvalidReplicationFactor,
	kerr.OffsetOutOfRange.Code:         galgo.CodeInvalidOffset,
	kerr.NotController.Code:            galgo.CodeTransientNotAccepted,
	kerr.RequestTimedOut.Code:          galgo.CodeTransientNotCommitted,
}

// native returns the error with a code of galgo, or nil.
func (d apiError) native() error {
	if !d.failed() {
		return nil
	}
	return galgo.Errorf(cmp.Or(nativeCodes[d.code], galgo.CodeError), "%s", textOf(d.text))
}
