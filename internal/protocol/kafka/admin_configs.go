package kafka

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/longname"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/gaps"
)

type describedConfig = kmsg.DescribeConfigsResponseResourceConfig

func describeConfigs(r *request, q *kmsg.DescribeConfigsRequest) kmsg.Response {
	field, wantsSchemas := gaps.SchemasIn(&q.UnknownTags)
	if wantsSchemas {
		return exportSchemas(r, field)
	}
	if !r.reserve(len(q.Resources) * len(schema.TopicConfigSpecs)) {
		return nil
	}
	r.refresh()
	response := kmsg.NewPtrDescribeConfigsResponse()
	for _, item := range q.Resources {
		configs, d := r.configsOfResource(item.ResourceType, item.ResourceName)
		if item.ResourceType == kmsg.ConfigResourceTypeTopic && !d.failed() && isFromMirror(&q.UnknownTags) {
			configs = withNativeOptions(r, item.ResourceName, configs, gaps.AsksForNative(&q.UnknownTags))
		}
		if len(item.ConfigNames) > 0 {
			configs = slices.DeleteFunc(configs, func(c describedConfig) bool { return !slices.Contains(item.ConfigNames, c.Name) })
		}
		for i := range configs {
			if !q.IncludeSynonyms {
				configs[i].ConfigSynonyms = nil
			}
			if !q.IncludeDocumentation {
				configs[i].Documentation = nil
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
		return describeSettings(topics.RulesOf(r.conn).Resolve(e.Topic)), apiError{}
	case kmsg.ConfigResourceTypeBroker:
		return describeNode(r, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		return describeGroupConfigs(r, longname.Stored(name))
	}
	return nil, cmp.Or(checkOtherConfigs(r, policy.ACLDescribeConfigs, kind, name), noSuchConfigs)
}

var noSuchConfigs = newAPIError(kerr.InvalidRequest, "only topics, groups and brokers have configs")

// checkOtherConfigs checks the ACLs for the configs of anything but a topic.
func checkOtherConfigs(r *request, op policy.ACLOperation, kind kmsg.ConfigResourceType, name string) apiError {
	if kind == kmsg.ConfigResourceTypeBrokerLogger && kmsg.Key(r.api.key) == kmsg.AlterConfigs { // It is invalid for everybody.
		return apiError{}
	}
	if kind != kmsg.ConfigResourceTypeGroupConfig {
		return checkCluster(r, op)
	}
	if x := op.On(policy.ACLOnGroup, name); refuses(r, x) {
		return newAPIError(kerr.GroupAuthorizationFailed, "%s", whyRefused(r, x, "the user is inactive"))
	}
	return apiError{}
}

type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym

// synonyms are the values that a config has from each source. The first one is in effect.
type synonyms []synonym

func (s synonyms) or(name, value string, source kmsg.ConfigSource) synonyms {
	return append(s, synonym{Name: name, Value: &value, Source: source})
}

// orFrom adds the value that is stored under a key, if there is one.
func (s synonyms) orFrom(configs schema.TopicConfigs, key, name string, source kmsg.ConfigSource) synonyms {
	if value, ok := configs.Lookup(key); ok {
		return s.or(name, value, source)
	}
	return s
}

func (s synonyms) describe(name string, kind schema.ConfigKind, documentation string) describedConfig {
	return describedConfig{
		Name: name, Value: s[0].Value, Source: s[0].Source, IsDefault: s[0].Source == kmsg.ConfigSourceDefaultConfig,
		ConfigType: kmsg.ConfigType(kind), ConfigSynonyms: s, Documentation: &documentation,
	}
}

func topicDocumentation(s *schema.Setting) string {
	return cmp.Or(s.Effect, "kept for clients, without effect")
}

func describeSettings(settings topics.Settings) []describedConfig {
	all, defaults := make([]describedConfig, 0, len(schema.TopicConfigSpecs)), settings.Defaults
	for _, v := range settings.Values {
		// Kafka would reject a copy of the configs with a foreign name. Tools copy none that comes from the settings of a broker.
		// Nor does kafka-topics take such a name again, so none is listed that has no effect yet.
		isIdle := v.Config == schema.ConfigFollowDefaults && v.Origin == topics.OriginKept && !settings.HasClusterDefaults()
		if v.Config == "" || v.Foreign && v.Origin == topics.OriginDefault || isIdle {
			continue
		}
		var values synonyms
		name, ofBroker := v.Config, cmp.Or(v.OfBroker, v.Config)
		switch v.Origin {
		case topics.OriginTopic:
			values = values.or(name, v.AsConfig, kmsg.ConfigSourceDynamicTopicConfig).
				orFrom(defaults.Cluster, name, ofBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig).orFrom(defaults.Static, name, ofBroker, kmsg.ConfigSourceStaticBrokerConfig)
		case topics.OriginCluster:
			values = values.or(ofBroker, v.AsConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
		case topics.OriginNode, topics.OriginKept:
			values = values.or(ofBroker, v.AsConfig, kmsg.ConfigSourceStaticBrokerConfig)
		}
		c := values.or(ofBroker, v.BuiltIn, kmsg.ConfigSourceDefaultConfig).describe(name, v.Kind, topicDocumentation(v.Setting))
		c.IsDefault = v.Origin != topics.OriginTopic
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b describedConfig) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// listConfigResources lists only subscriptions to client metrics in version 0, of which there are none.
func listConfigResources(r *request, q *kmsg.ListConfigResourcesRequest) kmsg.Response {
	r.refresh()
	if !r.mayReadServer(policy.ACLDescribeConfigs) {
		return &kmsg.ListConfigResourcesResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	}
	known := []kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
	}
	wanted := map[kmsg.ConfigResourceType]bool{}
	for _, kind := range q.ResourceTypes {
		if !slices.Contains(known, kmsg.ConfigResourceType(kind)) {
			return &kmsg.ListConfigResourcesResponse{ErrorCode: kerr.UnsupportedVersion.Code}
		}
		wanted[kmsg.ConfigResourceType(kind)] = true
	}
	view, response := r.conn.View(), new(kmsg.ListConfigResourcesResponse)
	topics := broker.AccessibleTopics(view, lookupSession(r))
	if !r.reserve(len(topics) + view.Configs().Len()) {
		return nil
	}
	add := func(kind kmsg.ConfigResourceType, name string) {
		if q.Version > 0 && (len(wanted) == 0 || wanted[kind]) {
			response.ConfigResources = append(response.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: int8(kind)})
		}
	}
	for _, e := range topics {
		add(kmsg.ConfigResourceTypeTopic, e.FullName())
	}
	for _, n := range r.cluster().live {
		add(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(n.id)))
	}
	for c := range view.Configs().All() {
		if c.Scope == metadata.ConfigsOfGroup {
			add(kmsg.ConfigResourceTypeGroupConfig, c.Name)
		}
	}
	return response
}
