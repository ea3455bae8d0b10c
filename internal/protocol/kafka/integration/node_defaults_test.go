package integration

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
)

// closedDefaults are two of the configs that the raise stores in a cluster which began with an earlier release.
var closedDefaults = []kadm.AlterConfig{{Name: metadata.ConfigSCRAM, Value: new("false")}, {Name: metadata.ConfigRegistryAddress, Value: new("off")}}

func errorOfAlteration(responses kadm.AlterConfigsResponses, err error) error {
	for _, r := range responses {
		err = errors.Join(err, r.Err)
	}
	return err
}

func TestConfigsOfAllBrokersReplaceTheDefaultsOfNodes(t *testing.T) {
	t.Parallel()
	d, ctx := memdisk.New(memdisk.Options{}), t.Context()
	n := kafkatest.StartOn(t, d, withDefaults)
	must := func(responses kadm.AlterConfigsResponses, err error) {
		t.Helper()
		err = errorOfAlteration(responses, err)
		if err != nil {
			t.Fatal(err)
		}
	}
	restart := func(logins string, hasRegistry bool, change func(*config.Config)) {
		t.Helper()
		n.Stop()
		n = kafkatest.StartOn(t, d, withDefaults, change)
		wantAccepted(t, n, "iggy", "iggy", logins)
		if at := n.Node.Node.Bound().Schemas; (at != "") != hasRegistry {
			t.Errorf("the registry is at %q", at)
		}
	}
	admin := kadm.NewClient(n.Kafka())
	must(admin.AlterBrokerConfigs(ctx, closedDefaults))
	must(admin.AlterBrokerConfigsState(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("60000")}})) // It replaces all others.
	described, err := admin.DescribeBrokerConfigs(ctx)
	if err != nil || len(described[0].Configs) != 3 {
		t.Fatalf("all brokers have the configs %v, %v; want three", described, err)
	}
	n.Topic("t", 1)
	var topic struct {
		Configs []struct{ Name string } `json:"kafka_configs"`
	}
	n.Do("GET /v1/topics/t", "").Want(200).Into(&topic)
	if len(topic.Configs) != 1 {
		t.Errorf("a new topic has the configs %v, want only its retention", topic.Configs)
	}

	restart("PLAIN", false, func(*config.Config) {})
	restart("PLAIN 256 512", false, func(c *config.Config) { c.Kafka.SCRAM = config.SwitchOn })
	must(kadm.NewClient(n.Kafka()).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: metadata.ConfigSCRAM}, {Op: kadm.DeleteConfig, Name: metadata.ConfigRegistryAddress}}))
	restart("PLAIN 256 512", true, func(*config.Config) {})
}

// A node of the previous release would give them to topics.
func TestDefaultsOfNodesWaitForTheUpgrade(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, func(c *config.Config) { c.Cluster.LevelMax = int(schema.LevelServed) })
	err := errorOfAlteration(kadm.NewClient(n.Kafka()).AlterBrokerConfigs(t.Context(), closedDefaults))
	if err == nil {
		t.Error("the configs are stored")
	}
}
