package broker_test

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

type halfFullNode struct{ *brokertest.Node }

func (halfFullNode) Host() backend.Stats {
	return backend.Stats{FreeDiskSpace: 500, TotalDiskSpace: 1000}
}

func newTierRig(t *testing.T, backups broker.BackupSettings) (*rig, *broker.Session) {
	r := newRig(t)
	r.options.Backups = backups
	r.broker = broker.New(r.options, halfFullNode{r.node})
	r.conn, r.link = r.connect()
	r.makeTopic(2)
	return r, r.signedIn(r.conn, galgo.ClientID{1})
}

func tierUpdate(value string) schema.UpdateTopicRequest {
	return schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: "t", Options: schema.AppendOption(nil, galgo.OptionLocalRetention, galgo.StringValue(value))}
}

func TestLocalRetentionNeedsScheduledBackups(t *testing.T) {
	on := tierUpdate("1d")
	for lacks, backups := range map[string]broker.BackupSettings{"store.url": {Interval: 1}, "backup.interval": {Store: "s3://bucket"}} {
		r, s := newTierRig(t, backups)
		for _, change := range []broker.Change{
			broker.ChangeOf(schema.OperationUpdateTopic, on),
			broker.ChangeOf(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "u", Options: on.Options}),
			broker.ChangeOf(schema.OperationUpdateResource, schema.UpdateResourceRequest{Scope: galgo.ScopeTopic, Stream: stream, Topic: topic, Options: on.Options}),
		} {
			why := broker.CheckTierChange(r.conn.QueryNode(t.Context(), s), change)
			if got := r.conn.Change(t.Context(), s, broker.RequestID{Number: 1}, change); got.Code != galgo.CodeInvalidOptionValue || why == nil || !strings.Contains(why.Error(), lacks) {
				t.Errorf("%v without %s: got %v, because of %v", change.Operation, lacks, got.Code, why)
			}
		}
		got := r.conn.Change(t.Context(), s, broker.RequestID{Number: 1}, broker.ChangeOf(schema.OperationBundle, schema.Bundle{
			{Operation: schema.OperationUpdateTopic, Body: on.Append(nil)},
			{Operation: schema.OperationCreateStream, Body: schema.CreateStreamRequest{Name: "other"}.Append(nil)},
		}))
		_, payload, _ := schema.SplitResult(got.Body)
		if parts, _ := schema.DecodeBundle(payload); len(parts) != 2 || parts[0].Code != galgo.CodeInvalidOptionValue || parts[1].Code != galgo.CodeOK {
			t.Errorf("a bundle gets %v with %+v, want only its first part refused", got.Code, parts)
		}
	}
}

func TestLocalRetentionStaysOnWithoutRoom(t *testing.T) {
	r, s := newTierRig(t, broker.BackupSettings{Store: "s3://bucket"})
	r.node.AsRoot(t, schema.OperationUpdateTopic, tierUpdate("1d"))
	for _, c := range []struct {
		cold    uint64 // of each partition
		value   string
		refused bool
	}{{201, "off", true}, {201, "unlimited", false}, {200, "off", false}} {
		r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) {
			return partition.Snapshot{SizeBytes: c.cold + 7, ColdBytes: c.cold, BacklogBytes: 3}, true, true
		}
		q := r.conn.QueryNode(t.Context(), s)
		if err := broker.CheckTierChange(q, broker.ChangeOf(schema.OperationUpdateTopic, tierUpdate(c.value))); (err != nil) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
		if got := q.TierOfAll(); got.Cold != 2*c.cold || got.Local != 14 || got.Backlog != 6 {
			t.Errorf("%+v: the sizes are %+v", c, got)
		}
	}
}

func TestLocalRetentionStaysOnWithoutTheStoreOfItsColdData(t *testing.T) {
	r, s := newTierRig(t, broker.BackupSettings{})
	r.node.AsRoot(t, schema.OperationUpdateTopic, tierUpdate("1d"))
	for cold := range uint64(2) {
		r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) {
			return partition.Snapshot{SizeBytes: 1, ColdBytes: cold}, true, true
		}
		err := broker.CheckTierChange(r.conn.QueryNode(t.Context(), s), broker.ChangeOf(schema.OperationUpdateTopic, tierUpdate("off")))
		if (err != nil) != (cold > 0) {
			t.Errorf("with %d cold bytes: %v", cold, err)
		}
	}
}
