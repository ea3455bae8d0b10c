package kafka

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/longname"
	"galgo/internal/broker"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

type configEdit = kmsg.IncrementalAlterConfigsRequestResourceConfig

type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// configAlteration is what either API asks for one resource.
type configAlteration struct {
	configResource
	edits                  []configEdit
	replaces, validateOnly bool
}

func alterConfigs(r *request, q *kmsg.AlterConfigsRequest) kmsg.Response {
	all := mapped(q.Resources, func(item kmsg.AlterConfigsRequestResource) configAlteration {
		edits := mapped(item.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) configEdit {
			return configEdit{Name: c.Name, Op: kmsg.IncrementalAlterConfigOpSet, Value: c.Value}
		})
		return configAlteration{configResource{item.ResourceType, item.ResourceName}, edits, true, q.ValidateOnly}
	})
	return &kmsg.AlterConfigsResponse{Resources: runAlterations(r, all)}
}

func incrementalAlterConfigs(r *request, q *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	all := mapped(q.Resources, func(item kmsg.IncrementalAlterConfigsRequestResource) configAlteration {
		return configAlteration{configResource{item.ResourceType, item.ResourceName}, item.Configs, false, q.ValidateOnly}
	})
	return &kmsg.IncrementalAlterConfigsResponse{Resources: mapped(runAlterations(r, all), func(a kmsg.AlterConfigsResponseResource) kmsg.IncrementalAlterConfigsResponseResource {
		return kmsg.IncrementalAlterConfigsResponseResource(a)
	})}
}

func runAlterations(r *request, all []configAlteration) []kmsg.AlterConfigsResponseResource {
	times := timesNamed(all, func(a configAlteration) configResource { return a.configResource })
	return together(r, all, func(r *request, a configAlteration) kmsg.AlterConfigsResponseResource {
		d := newAPIError(kerr.InvalidRequest, "the request names the resource, or one of its configs, more than once")
		if times[a.configResource] == 1 && len(timesNamed(a.edits, func(e configEdit) string { return e.Name })) == len(a.edits) {
			d = r.retry(func() apiError { return a.run(r) })
		}
		return kmsg.AlterConfigsResponseResource{ErrorCode: d.code, ErrorMessage: d.text, ResourceType: a.kind, ResourceName: a.name}
	})
}

func (a *configAlteration) run(r *request) apiError {
	if a.kind == kmsg.ConfigResourceTypeTopic {
		return a.alterTopic(r)
	}
	switch d := checkOtherConfigs(r, policy.ACLAlterConfigs, a.kind, longname.Stored(a.name)); {
	case d.failed():
		return d
	case a.kind == kmsg.ConfigResourceTypeBroker:
		return alterNodeConfigs(r, a)
	case a.kind == kmsg.ConfigResourceTypeGroupConfig:
		return alterGroupConfigs(r, a)
	}
	return noSuchConfigs
}

// apply edits the configs that clients have set. inherited has the lists to which an edit may append.
func (a *configAlteration) apply(specs schema.ConfigSpecs, own map[string]string, inherited schema.TopicConfigs) apiError {
	stored := maps.Clone(own)
	if a.replaces {
		// Kafka has no such config, so a tool that leaves it out has not decided to delete unread messages.
		maps.DeleteFunc(own, func(name, _ string) bool { return name != schema.ConfigKeepUnread })
	}
	for _, edit := range a.edits {
		if d := applyEdit(specs, own, stored, inherited, &edit); d.failed() {
			return d
		}
	}
	return apiError{}
}

func applyEdit(specs schema.ConfigSpecs, configs, stored map[string]string, inherited schema.TopicConfigs, edit *configEdit) apiError {
	c, unknown := specs.Of(edit.Name)
	switch {
	case edit.Op == kmsg.IncrementalAlterConfigOpDelete: // accepts any name: MirrorMaker also deletes configs of newer Kafka versions
		delete(configs, edit.Name)
		return apiError{}
	case edit.Value == nil:
		return newAPIError(kerr.InvalidRequest, "%.100s has no value", edit.Name)
	case edit.Op == kmsg.IncrementalAlterConfigOpSet:
		return apiErrorOf(topics.Set(specs, configs, stored, topics.Config{Name: edit.Name, Value: edit.Value}))
	case unknown != nil:
		return apiErrorOf(unknown)
	case c.Kind != schema.ConfigList || len(*edit.Value) > schema.ConfigValueMax:
		return newAPIError(kerr.InvalidConfig, "%s: only lists can be appended to and subtracted from, by at most %d bytes", edit.Name, schema.ConfigValueMax)
	}
	list, isSet := configs[edit.Name]
	if !isSet {
		list = cmp.Or(inherited.Get(edit.Name), c.Default)
	}
	items, given := schema.ItemsOf(list), schema.ItemsOf(*edit.Value)
	switch edit.Op {
	case kmsg.IncrementalAlterConfigOpAppend:
		items = append(items, given...)
	case kmsg.IncrementalAlterConfigOpSubtract:
		items = slices.DeleteFunc(items, func(item string) bool { return slices.Contains(given, item) })
	default:
		return newAPIError(kerr.InvalidRequest, "%s: there is no operation %d", edit.Name, edit.Op)
	}
	return apiErrorOf(specs.Set(configs, edit.Name, new(strings.Join(items, ","))))
}

func (a *configAlteration) alterTopic(r *request) apiError {
	e, d := r.managed(a.name, [16]byte{}, metadata.RuleConfigureTopic)
	if d.failed() {
		return d
	}
	plan, err := r.editor().PlanConfigs(e, func(own map[string]string) error {
		d = a.apply(schema.TopicConfigSpecs, own, e.Topic.Options.Configs.Inherited())
		return kerr.ErrorForCode(d.code)
	})
	if d.failed() {
		return d
	}
	return r.carryOut(plan, err, a.validateOnly)
}

// store replaces the configs of a group or of nodes.
func (a *configAlteration) store(r *request, change metadata.ConfigChange) apiError {
	view := r.conn.View()
	if change.Values == change.From { // Kafka's tool deletes the throttles after each reassignment.
		if change.Scope == metadata.ConfigsOfNode {
			noteUse(r, policy.ACLAlterConfigs.OnCluster())
		}
		return apiError{}
	}
	exempt, err := change.Check(view, r.session.Actor)
	if err == nil && change.Scope == metadata.ConfigsOfGroup && queues.ConfigsDiffer(change.From, change.Values) {
		err = view.AuthorizeQueuesManager(r.session.Actor, policy.ACLAlterConfigs, view.Queues().Named(change.Name))
	}
	err = cmp.Or(change.Values.CheckSize(), err)
	switch code, _ := galgo.CodeOf(err); {
	case code == galgo.CodeUnauthorized:
		d := usersAdmin{r}.deny(detailOf(err))
		if change.Scope == metadata.ConfigsOfGroup {
			d.code = kerr.GroupAuthorizationFailed.Code
		}
		return d
	case err != nil:
		return newAPIError(kerr.InvalidRequest, "%s", detailOf(err))
	case a.validateOnly:
		return apiError{}
	}
	if owned, limit := view.Configs().Share(r.session.Actor); change.Scope == metadata.ConfigsOfGroup && owned >= limit*8/10 {
		r.conn.Warn("a user's groups with configs are near their limit; delete the configs of unused groups", slog.Uint64("user", uint64(r.session.Actor.User)), slog.Int("limit", limit))
	}
	d := usersAdmin{r}.change(schema.OperationAlterConfigs, change)
	if r.outcome == galgo.CodeInvalidOptionValue {
		return newAPIError(kerr.PolicyViolation, "the configs would exceed the limit %s", metadata.LimitStateBytes)
	}
	if len(exempt) > 0 && !d.failed() {
		first := broker.Entry{Topic: exempt[0]}
		first.Stream, _ = view.Stream(galgo.NumericID(first.Topic.Stream))
		r.conn.Warn("the defaults of brokers do not apply to topics from other protocols or earlier releases, with follow.defaults=false, or with configs that conflict with them; set their configs one by one",
			slog.Int("topics", len(exempt)), slog.String("first", first.FullName()))
	}
	return d
}

// renamed returns the configs under other names. Those that are not listed keep theirs.
func renamed(configs schema.TopicConfigs, names map[string]string) map[string]string {
	return maps.Collect(func(yield func(name, value string) bool) {
		configs.All(func(name, value string) bool { return yield(cmp.Or(names[name], name), value) })
	})
}
