package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/permission"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/vsr/membership"
)

// throttleConfigs are all that a single broker can be given, because the replicas of a topic must agree on its configs.
var throttleConfigs = schema.ConfigSpecs{
	metadata.ConfigLeaderThrottle:   {Kind: schema.ConfigLong},
	metadata.ConfigFollowerThrottle: {Kind: schema.ConfigLong},
}

// nodeDefaultConfigs are set for all brokers, and replace defaults of the nodes' settings.
var nodeDefaultConfigs = map[string]struct {
	schema.ConfigSpec
	documentation string
}{
	metadata.ConfigRegistryAddress: {schema.ConfigSpec{Kind: schema.ConfigString, OneOf: "off auto"}, "off keeps the port of the schema registry closed at nodes whose setting of this name is auto; a node reads it when it starts"},
	metadata.ConfigSCRAM:           {schema.ConfigSpec{Kind: schema.ConfigBoolean, OneOf: "true false"}, "false turns SCRAM and the storage of its keys off at nodes whose setting of this name is auto"},
	metadata.ConfigAnyNamespace:    {schema.ConfigSpec{Kind: schema.ConfigBoolean, OneOf: "true false"}, "true lets a new Avro schema have any namespace where validateNewSchemas is not set"},
}

// describeNode returns this node's settings under Kafka's names or, without a name, what was set for all nodes.
func describeNode(r *request, name string) (all []describedConfig, _ apiError) {
	s, self, view := r.server, r.cluster().self, r.conn.View()
	switch {
	case !r.mayReadServer(policy.ACLDescribeConfigs):
		return nil, newAPIError(kerr.ClusterAuthorizationFailed, "%s", permission.Lacking(permission.ReadServers))
	case name != "" && name != fmt.Sprint(self.id):
		return nil, newAPIError(kerr.InvalidRequest, "this is broker %d: send the request to broker %.20q", self.id, name)
	}
	table, topic := view.Configs(), topics.RulesOf(r.conn).ResolveNew(schema.DefaultTopicOptions(), 1)
	ofAll := table.Of(metadata.ConfigsOfNode, "")
	for _, v := range topic.Values {
		values := synonyms{}.orFrom(ofAll, v.Config, v.OfBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
		if name != "" {
			values = values.orFrom(topic.Defaults.Static, v.Config, v.OfBroker, kmsg.ConfigSourceStaticBrokerConfig).or(v.OfBroker, v.BuiltIn, kmsg.ConfigSourceDefaultConfig)
		}
		if v.OfBroker != "" && len(values) > 0 {
			all = append(all, values.describe(v.OfBroker, v.Kind, "the default of "+v.Config+": "+topicDocumentation(v.Setting)))
		}
	}
	for config, spec := range throttleConfigs {
		var values synonyms
		if name != "" {
			values = values.orFrom(table.Of(metadata.ConfigsOfNode, name), config, config, kmsg.ConfigSourceDynamicBrokerConfig)
		}
		if values = values.orFrom(ofAll, config, config, kmsg.ConfigSourceDynamicDefaultBrokerConfig); len(values) > 0 {
			all = append(all, values.describe(config, spec.Kind, "bytes a second for moves; the lowest throttle of any broker applies to all"))
		}
	}
	for config, spec := range nodeDefaultConfigs {
		values := synonyms{}.orFrom(ofAll, config, config, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
		if len(values) > 0 {
			all = append(all, values.describe(config, spec.Kind, spec.documentation))
		}
	}
	if name != "" {
		all = append(all, s.fixedConfigs(self)...)
	}
	slices.SortFunc(all, func(a, b describedConfig) int { return cmp.Compare(a.Name, b.Name) })
	return all, apiError{}
}

// fixedConfigs returns the configs of a broker that no request changes.
func (s *Server) fixedConfigs(self node) (all []describedConfig) {
	const text, number, flag = schema.ConfigString, schema.ConfigInt, schema.ConfigBoolean
	add := func(name string, kind schema.ConfigKind, value any, documentation string) {
		c := synonyms{}.or(name, fmt.Sprint(value), kmsg.ConfigSourceStaticBrokerConfig).describe(name, kind, documentation)
		c.ReadOnly = true
		all = append(all, c)
	}
	hours := -1
	if s.cfg.Kafka.Retention > 0 {
		hours = int((s.cfg.Kafka.Retention-1)/time.Hour) + 1
	}
	add("advertised.listeners", text, s.securityProtocol()+"://"+net.JoinHostPort(self.host, fmt.Sprint(self.port)), "the address that this client is told")
	add("authorizer.class.name", text, "galgo", "ACLs and galgo's permissions always apply")
	add("auto.create.topics.enable", flag, s.cfg.Kafka.AutoCreateTopics, "the setting kafka.auto_create_topics")
	add("broker.id", number, self.id, "the id of the node")
	if self.zone != "" {
		add("broker.rack", text, self.zone, "the zone of the node")
	}
	add("default.replication.factor", number, topics.DefaultFactor(s.broker.ReplicaRules()), "the replicas of a new topic that asks for no number")
	add("delete.topic.enable", flag, true, "topics can always be deleted")
	for name, spec := range groupConfigs {
		add("group."+name, spec.Kind, spec.Default, groupDocumentation[name])
	}
	add("group.max.session.timeout.ms", number, coordinator.SessionMax.Milliseconds(), "the longest session timeout of a member")
	add("group.min.session.timeout.ms", number, coordinator.SessionMin.Milliseconds(), "the shortest session timeout of a member")
	add("inter.broker.protocol.version", text, metadataVersionName, "the version of Kafka whose features galgo announces")
	add("log.retention.hours", number, hours, "the setting kafka.retention, rounded up; log.retention.ms has precedence")
	add("node.id", number, self.id, "the id of the node")
	add("num.partitions", number, s.cfg.Kafka.Partitions, "the setting kafka.partitions")
	add("offset.metadata.max.bytes", number, schema.CommitTextMax, "the longest text of a commit")
	add("offsets.retention.minutes", number, int(metadata.OffsetsRetention/60e6), "the least time for which an unused group keeps its offsets")
	add("socket.request.max.bytes", number, s.cfg.ProduceRequestLimit().Bytes, "the setting message_bus.max_message_size")
	add("transaction.max.timeout.ms", number, txn.TransactionTimeoutMax, "the longest timeout of a transaction")
	add("unclean.leader.election.enable", flag, false, "a replica that lacks acknowledged records never leads")
	return all
}

func (s *Server) securityProtocol() string {
	if s.cfg.Kafka.TLS.Enabled {
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}

// alterNodeConfigs stores defaults under the names that they have in a topic.
func alterNodeConfigs(r *request, a *configAlteration) apiError {
	view, specs, brokerNames, storedNames := r.conn.View(), maps.Clone(throttleConfigs), map[string]string{}, map[string]string{}
	from := view.Configs().Of(metadata.ConfigsOfNode, a.name)
	if a.name == "" {
		for _, s := range schema.TopicSettings {
			if s.OfBroker != "" {
				specs[s.OfBroker], brokerNames[s.Config], storedNames[s.OfBroker] = s.ConfigSpec, s.OfBroker, s.Config
			}
		}
		if view.Level().Has(schema.ExplicitRules) { // A node of the previous release would take them for defaults of topics.
			for config, spec := range nodeDefaultConfigs {
				specs[config] = spec.ConfigSpec
			}
		}
	} else if !slices.ContainsFunc(slices.Collect(r.cluster().all.Nodes()), func(id membership.NodeID) bool { return strconv.Itoa(int(id)) == a.name }) {
		return newAPIError(kerr.InvalidRequest, "there is no broker %.20q", a.name)
	}
	configs := renamed(from, brokerNames)
	if d := a.apply(specs, configs, ""); d.failed() {
		return newAPIError(kerr.InvalidRequest, "%s; defaults of topics are set for all brokers, and a node reads its other settings when it starts", *d.text)
	}
	for name, value := range from.All { // A request that does not know them must not open a port.
		if a.replaces && metadata.IsNodeDefault(name) && configs[name] == "" {
			configs[name] = value
		}
	}
	configs = renamed(schema.NewTopicConfigs(configs), storedNames)
	if d := apiErrorOf(topics.RulesOf(r.conn).CheckDefaults(from, configs)); d.failed() {
		return d
	}
	return a.store(r, metadata.ConfigChange{ConfigSet: metadata.ConfigSet{Scope: metadata.ConfigsOfNode, Name: a.name, Values: schema.NewTopicConfigs(configs)}, From: from})
}
