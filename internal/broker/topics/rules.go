package topics

import (
	"strconv"

	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// CommonFactor is the highest replication factor that a server for development pretends to have: many applications request it,
// and do not start without their topics.
const CommonFactor = 3

// Rules has what decides the settings of topics at one moment, beside the topics themselves.
type Rules struct {
	conn     *broker.Conn
	view     *metadata.View
	node     *broker.TopicOptions
	replicas schema.ReplicaRules
}

// RulesOf returns the rules as the node of a connection knows them now.
func RulesOf(c *broker.Conn) Rules { return Rules{c, c.View(), &c.Options().Topics, c.ReplicaRules()} }

// Defaults returns what topics inherit. A topic stores kafka.retention, so a later change of the setting deletes no
// messages, and nodes with different settings agree.
func (r Rules) Defaults() schema.Defaults {
	d := schema.Defaults{Cluster: r.view.Configs().TopicDefaults()}
	if r.node.Retention > 0 {
		d.Static = schema.NewTopicConfigs(map[string]string{schema.ConfigRetentionMs: strconv.FormatInt(max(r.node.Retention.Milliseconds(), 1), 10)})
	}
	return d
}

// pretends reports whether a number of replicas is accepted although the nodes are too few for it.
func (r Rules) pretends(replicas int) bool {
	return r.node.PretendReplicas && r.replicas.Nodes < CommonFactor && replicas <= CommonFactor
}

// tooFewNodes is the advice in the refusal of replicas that need more nodes.
const tooFewNodes = "add nodes, or develop against galgo dev, which accepts it"

// syncs reports whether a topic's batches are synced before they are acknowledged. In a cluster they always are.
func (r Rules) syncs(o *schema.TopicOptions) bool {
	return r.replicas.Placed || o.Syncs(!r.node.Unsynced)
}

// A partition has an odd number of replicas, and at least the floor. Declarative tools compare the number that they read with
// the one that they have asked for, and never come to rest if the two differ. So clients see no more than they have declared.

// ShownFactor returns the replication factor that Kafka's clients see.
func (r Rules) ShownFactor(o *schema.TopicOptions) int {
	return ShownCount(r.replicas.Of(o), o.DeclaredFactor(), r.node.PretendReplicas)
}

// ShownCount exceeds the stored replicas only with config.Kafka.PretendReplicas, because that hides missing copies.
func ShownCount(stored, declared int, repeats bool) int {
	if declared == 0 || declared > stored && (declared > CommonFactor || !repeats) {
		return stored
	}
	return declared
}

// DefaultFactor returns the replicas of a new topic that asks for no number.
func DefaultFactor(rules schema.ReplicaRules) int {
	o, _ := rules.Complete(schema.DefaultTopicOptions()) // It fails only while the nodes are too few for the floor.
	return max(rules.Of(&o), rules.Floor)
}
