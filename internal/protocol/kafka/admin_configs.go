package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/permission"
)

type describedConfig = kmsg.DescribeConfigsResponseResourceConfig

func describeConfigs(r *request, q *kmsg.DescribeConfigsRequest) kmsg.Response {
	if !r.reserve(len(q.Resources) * len(topicConfigs)) {
		return nil
	}
	r.refresh()
	response := kmsg.NewPtrDescribeConfigsResponse()
	for _, item := range q.Resources {
		configs, d := r.configsOfResource(item.ResourceType, item.ResourceName)
		if len(item.ConfigNames) > 0 {
			configs = slices.DeleteFunc(configs, func(c describedConfig) bool { return !slices.Contains(item.ConfigNames, c.Name) })
		}
		for i, c := range configs {
			if q.IncludeSynonyms {
				configs[i].ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{{Name: c.Name, Value: c.Value, Source: c.Source}}
			}
			if q.IncludeDocumentation && item.ResourceType == kmsg.ConfigResourceTypeTopic {
				configs[i].Documentation = new(cmp.Or(schema.ConfigEffect(c.Name), "kept for clients, without effect"))
			}
		}
		response.Resources = append(response.Resources, kmsg.DescribeConfigsResponseResource{
			ErrorCode: d.code, ErrorMessage: d.text, ResourceType: item.ResourceType, ResourceName: item.ResourceName, Configs: configs,
		})
	}
	return response
}

func (r *request) configsOfResource(kind kmsg.ConfigResourceType, name string) ([]describedConfig, apiError) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		if isOffsetsTopic(r, name, [16]byte{}) {
			return offsetsTopicConfigs(r)
		}
		e, code := r.topic(name, [16]byte{})
		if code == 0 && !r.conn.View().Allows(r.session.Actor, metadata.RuleDescribeConfigs, e.Stream.ID, e.Topic.ID) {
			code = r.code(galgo.CodeUnauthorized)
		}
		if code == kerr.TopicAuthorizationFailed.Code {
			return nil, lacking(r, permission.ReadTopic, name)
		}
		if code != 0 {
			return nil, topicError(code, name)
		}
		return r.server.describeTopic(&e.Topic.Options, e.Topic.Partitions), apiError{}
	case kmsg.ConfigResourceTypeBroker:
		return r.describeNode(name)
	}
	return nil, cmp.Or(checkOtherConfigs(r, metadata.ACLDescribeConfigs, kind, name), newAPIError(kerr.InvalidRequest, "only topics and brokers have configs"))
}

// checkOtherConfigs checks the ACLs for the configs of anything but a topic.
func checkOtherConfigs(r *request, op metadata.ACLOperation, kind kmsg.ConfigResourceType, name string) apiError {
	if kind == kmsg.ConfigResourceTypeBrokerLogger && kmsg.Key(r.api.key) == kmsg.AlterConfigs { // It is invalid for everybody.
		return apiError{}
	}
	if kind != kmsg.ConfigResourceTypeGroupConfig {
		return checkCluster(r, op)
	}
	if x := op.On(metadata.ACLOnGroup, name); refuses(r, x) {
		return newAPIError(kerr.GroupAuthorizationFailed, "%s", whyRefused(r, x, "the user is inactive"))
	}
	return apiError{}
}

// defaultConfigs returns the config defaults that depend on the server or the topic.
func (s *Server) defaultConfigs(o *schema.TopicOptions) map[string]string {
	return map[string]string{
		"max.message.bytes":   strconv.Itoa(int(s.cfg.MessageBus.MaxMessageSize)),
		"min.insync.replicas": strconv.Itoa(s.replicas(o)/2 + 1),
		segmentBytes:          strconv.FormatUint(o.SegmentSize, 10),
	}
}

func (s *Server) describeTopic(o *schema.TopicOptions, partitions uint32) []describedConfig {
	set, defaults := shownConfigs(o, partitions), s.defaultConfigs(o)
	all := make([]describedConfig, 0, len(topicConfigs))
	for _, name := range slices.Sorted(maps.Keys(topicConfigs)) {
		value, isSet := set[name]
		if !isSet && name == schema.ConfigKeepUnread { // Kafka would reject a copy of the configs that has this name
			continue
		}
		source := kmsg.ConfigSourceDynamicTopicConfig
		if !isSet {
			value, source = cmp.Or(defaults[name], topicConfigs[name].defaultValue), kmsg.ConfigSourceDefaultConfig
		}
		all = append(all, describedConfig{Name: name, Value: &value, IsDefault: !isSet, Source: source, ConfigType: topicConfigs[name].kind})
	}
	return all
}

// describeNode returns this node's settings under Kafka's names.
func (r *request) describeNode(name string) (all []describedConfig, _ apiError) {
	s, self := r.server, r.cluster().self
	switch {
	case !r.mayReadServer(metadata.ACLDescribeConfigs):
		return nil, newAPIError(kerr.ClusterAuthorizationFailed, "%s", permission.Lacking(permission.ReadServers))
	case name == "": // the cluster-wide dynamic configs, of which there are none
		return nil, apiError{}
	case name != fmt.Sprint(self.id):
		return nil, newAPIError(kerr.InvalidRequest, "this is broker %d: send the request to broker %.20q", self.id, name)
	}
	add := func(name string, kind kmsg.ConfigType, value any) {
		all = append(all, describedConfig{Name: name, Value: new(fmt.Sprint(value)), ReadOnly: true, Source: kmsg.ConfigSourceStaticBrokerConfig, ConfigType: kind})
	}
	add("advertised.listeners", kmsg.ConfigTypeString, s.securityProtocol()+"://"+net.JoinHostPort(self.host, fmt.Sprint(self.port)))
	add("auto.create.topics.enable", kmsg.ConfigTypeBoolean, s.cfg.Kafka.AutoCreateTopics)
	add("broker.id", kmsg.ConfigTypeInt, self.id)
	if self.zone != "" {
		add("broker.rack", kmsg.ConfigTypeString, self.zone)
	}
	add("default.replication.factor", kmsg.ConfigTypeInt, defaultFactor(s.broker.ReplicaRules()))
	add("delete.topic.enable", kmsg.ConfigTypeBoolean, true)
	add("node.id", kmsg.ConfigTypeInt, self.id)
	add("num.partitions", kmsg.ConfigTypeInt, s.cfg.Kafka.Partitions)
	configs := map[string]string{}
	s.addDefaultRetention(configs)
	defaults, _ := withConfigs(schema.DefaultTopicOptions(), configs, 1) // It fails only for configs of a client.
	for _, c := range s.describeTopic(&defaults, 1) {
		if name, ok := brokerNames[c.Name]; ok {
			add(name, c.ConfigType, *c.Value)
		}
	}
	return all, apiError{}
}

// defaultFactor returns the replicas of a new topic that asks for no number.
func defaultFactor(rules schema.ReplicaRules) int {
	o, _ := rules.Complete(schema.DefaultTopicOptions()) // It fails only while the nodes are too few for the floor.
	return max(rules.Of(&o), rules.Floor)
}

func (s *Server) securityProtocol() string {
	if s.cfg.Kafka.TLS.Enabled {
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}

// brokerNames maps topic configs to the broker configs that hold their defaults.
var brokerNames = map[string]string{
	"cleanup.policy": "log.cleanup.policy", "compression.type": "compression.type", "max.message.bytes": "message.max.bytes",
	"message.timestamp.type": "log.message.timestamp.type", "min.insync.replicas": "min.insync.replicas",
	retentionBytes: "log.retention.bytes", retentionMs: "log.retention.ms", segmentBytes: "log.segment.bytes",
}

func alterConfigs(r *request, q *kmsg.AlterConfigsRequest) kmsg.Response {
	response := kmsg.NewPtrAlterConfigsResponse()
	for _, item := range q.Resources {
		d := r.editConfigs(item.ResourceType, item.ResourceName, q.ValidateOnly, func(configs map[string]string) apiError {
			clear(configs)
			for _, c := range item.Configs {
				if d := setConfig(configs, c.Name, c.Value); d.failed() {
					return d
				}
			}
			return apiError{}
		})
		response.Resources = append(response.Resources, kmsg.AlterConfigsResponseResource{
			ErrorCode: d.code, ErrorMessage: d.text, ResourceType: item.ResourceType, ResourceName: item.ResourceName,
		})
	}
	return response
}

func incrementalAlterConfigs(r *request, q *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	response := kmsg.NewPtrIncrementalAlterConfigsResponse()
	for _, item := range q.Resources {
		var d apiError
		if clearsThrottles(&item) {
			d = checkCluster(r, metadata.ACLAlterConfigs)
			noteUse(r, metadata.ACLAlterConfigs.OnCluster())
		} else {
			d = r.editConfigs(item.ResourceType, item.ResourceName, q.ValidateOnly, func(configs map[string]string) apiError {
				for _, c := range item.Configs {
					if d := editConfig(configs, &c); d.failed() {
						return d
					}
				}
				return apiError{}
			})
		}
		response.Resources = append(response.Resources, kmsg.IncrementalAlterConfigsResponseResource{
			ErrorCode: d.code, ErrorMessage: d.text, ResourceType: item.ResourceType, ResourceName: item.ResourceName,
		})
	}
	return response
}

// clearsThrottles reports whether a request only deletes the throttles of a broker, which has none. Kafka's tool does that
// when a reassignment has ended.
func clearsThrottles(item *kmsg.IncrementalAlterConfigsRequestResource) bool {
	other := func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
		return c.Op != kmsg.IncrementalAlterConfigOpDelete || !strings.HasSuffix(c.Name, ".throttled.rate") && c.Name != "replica.alter.log.dirs.io.max.bytes.per.second"
	}
	return item.ResourceType == kmsg.ConfigResourceTypeBroker && len(item.Configs) > 0 && !slices.ContainsFunc(item.Configs, other)
}

func editConfig(configs map[string]string, edit *kmsg.IncrementalAlterConfigsRequestResourceConfig) apiError {
	c, known := topicConfigs[edit.Name]
	switch {
	case edit.Op == kmsg.IncrementalAlterConfigOpDelete: // accepts any name: MirrorMaker also deletes configs of newer Kafka versions
		delete(configs, edit.Name)
		return apiError{}
	case !known:
		return unknownConfig(edit.Name)
	case edit.Op == kmsg.IncrementalAlterConfigOpSet:
		return setConfig(configs, edit.Name, edit.Value)
	case c.kind != kmsg.ConfigTypeList || len(textOf(edit.Value)) > configValueMax:
		return newAPIError(kerr.InvalidConfig, "%s: only lists can be appended to and subtracted from, by at most %d bytes", edit.Name, configValueMax)
	}
	list, isSet := configs[edit.Name]
	if !isSet {
		list = c.defaultValue
	}
	items, given := itemsOf(list), itemsOf(textOf(edit.Value))
	switch edit.Op {
	case kmsg.IncrementalAlterConfigOpAppend:
		items = append(items, given...)
	case kmsg.IncrementalAlterConfigOpSubtract:
		items = slices.DeleteFunc(items, func(item string) bool { return slices.Contains(given, item) })
	default:
		return newAPIError(kerr.InvalidRequest, "%s: there is no operation %d", edit.Name, edit.Op)
	}
	return setConfig(configs, edit.Name, new(strings.Join(items, ",")))
}

// editConfigs changes the configs of a topic. edit runs again if the topic was changed
// concurrently.
func (r *request) editConfigs(kind kmsg.ConfigResourceType, name string, validateOnly bool, edit func(map[string]string) apiError) apiError {
	if kind != kmsg.ConfigResourceTypeTopic {
		if d := checkOtherConfigs(r, metadata.ACLAlterConfigs, kind, name); d.failed() {
			return d
		}
		return newAPIError(kerr.InvalidRequest, "only the configs of topics can be changed; a node reads its settings when it starts, such as kafka.retention for log.retention.ms. "+
			"Instead of a throttle, use galgo cluster balance --rate")
	}
	return r.retry(func() apiError {
		e, d := r.managed(name, [16]byte{}, metadata.RuleConfigureTopic)
		if d.failed() {
			return d
		}
		o := &e.Topic.Options
		was, shown := configsOf(o, e.Topic.Partitions), shownConfigs(o, e.Topic.Partitions)
		configs := maps.Clone(shown)
		if d := edit(configs); d.failed() {
			return d
		}
		if _, set := was[retentionMs]; set { // MirrorMaker deletes every config that has its default at the source.
			r.server.addDefaultRetention(configs)
		}
		for name, value := range configs {
			if isSetElsewhere(was, name) && value == shown[name] {
				configs[name] = setElsewhere
			}
		}
		if d := r.server.checkGuarantees(configs, o); d.failed() {
			return d
		}
		return r.alter(e, configs, 0, validateOnly)
	})
}
