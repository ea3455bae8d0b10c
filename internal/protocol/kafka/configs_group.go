package kafka

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

const (
	sessionTimeoutMs    = "consumer.session.timeout.ms"
	heartbeatIntervalMs = "consumer.heartbeat.interval.ms"
)

var groupConfigs = configSpecs{
	sessionTimeoutMs:    durationConfig(coordinator.DefaultTiming.Session, coordinator.SessionMin),
	heartbeatIntervalMs: durationConfig(coordinator.DefaultTiming.Heartbeat, coordinator.SessionMin/2),
}

var groupDocumentation = map[string]string{
	sessionTimeoutMs:    "how long a member with group.protocol=consumer may be silent",
	heartbeatIntervalMs: "how often a member with group.protocol=consumer sends a heartbeat",
}

func durationConfig(otherwise, least time.Duration) configSpec {
	return configSpec{kind: kmsg.ConfigTypeInt, defaultValue: strconv.FormatInt(otherwise.Milliseconds(), 10), least: least.Milliseconds(), most: coordinator.SessionMax.Milliseconds()}
}

func timingOf(configs schema.TopicConfigs) coordinator.Timing {
	get := func(name string, otherwise time.Duration) time.Duration {
		if d := configs.Scaled(name, uint64(time.Millisecond)); d != galgo.Never {
			return time.Duration(d)
		}
		return otherwise
	}
	return coordinator.Timing{Session: get(sessionTimeoutMs, coordinator.DefaultTiming.Session), Heartbeat: get(heartbeatIntervalMs, coordinator.DefaultTiming.Heartbeat)}
}

var noGroupName = newAPIError(kerr.InvalidRequest, "want the name of a group")

func describeGroupConfigs(r *request, group string) (all []describedConfig, _ apiError) {
	switch x := policy.ACLDescribeConfigs.On(policy.ACLOnGroup, group); {
	case !r.conn.View().May(r.session.Actor, x):
		r.outcome = galgo.CodeUnauthorized
		return nil, newAPIError(kerr.GroupAuthorizationFailed, "%s", whyRefused(r, x, permission.Lacking(permission.ReadServers)))
	case galgo.ValidateName(group) != nil:
		return nil, noGroupName
	}
	own := r.conn.View().Configs().Of(metadata.ConfigsOfGroup, group)
	for _, name := range slices.Sorted(maps.Keys(groupConfigs)) {
		values := synonyms{}.orFrom(own, name, name, kmsg.ConfigSourceGroupConfig).or("group."+name, groupConfigs[name].defaultValue, kmsg.ConfigSourceDefaultConfig)
		all = append(all, values.describe(name, groupConfigs[name].kind, groupDocumentation[name]))
	}
	return all, apiError{}
}

func alterGroupConfigs(r *request, a *configAlteration) apiError {
	set := metadata.ConfigSet{Scope: metadata.ConfigsOfGroup, Name: storedName(a.name)}
	if galgo.ValidateName(set.Name) != nil {
		return noGroupName
	}
	from := r.conn.View().Configs().Of(set.Scope, set.Name)
	configs := maps.Collect(from.All)
	if d := a.apply(groupConfigs, configs, ""); d.failed() {
		return d
	}
	set.Values = schema.NewTopicConfigs(configs)
	if t := timingOf(set.Values); t.Heartbeat >= t.Session {
		return newAPIError(kerr.InvalidConfig, "%s=%d must be above %s=%d", sessionTimeoutMs, t.Session.Milliseconds(), heartbeatIntervalMs, t.Heartbeat.Milliseconds())
	}
	return a.store(r, metadata.ConfigChange{ConfigSet: set, From: from})
}
