package topics

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Change is all that one request of galgo's own tools changes in a topic. It is checked whole, and becomes one op.
type Change struct {
	Options []galgo.Header
	Configs map[string]*string // Ages and sizes may have units. nil returns a config to its default.
	Name    string             // within the stream; empty keeps it
	Added   uint32             // partitions
}

// PlanChange plans a change that the user may make.
func (e Editor) PlanChange(entry broker.Entry, c Change) (Plan, error) {
	t := entry.Topic
	to, err := e.optionsAfter(t, c)
	if err != nil {
		return Plan{}, err
	}
	alteration := t.Altered(to, c.Added)
	if c.Name != t.Name {
		alteration.Name = c.Name
	}
	p, err := e.planAlteration(entry, alteration)
	switch {
	case err != nil, p.body == nil:
	case len(c.Configs) > 0:
		err = e.checkTier(t, &to, t.Partitions+c.Added)
	default: // Options may lower the retention below the local one.
		err = broker.CheckTier(e.Conn.QueryNode(e.Context, &broker.Session{Actor: e.Who.Actor}), t, &to)
	}
	if err != nil {
		return p, err
	}
	if len(c.Configs) == 0 && c.Added == 0 && !c.replacesSize(t) && p.Options == to { // This op has room for all of it at every level, and is not refused as outdated.
		block, _ := codec.NewOptions(c.Options) // optionsAfter has encoded them too.
		p.operation, p.body = schema.OperationUpdateTopic, schema.UpdateTopicRequest{
			Stream: galgo.NamedID(entry.Stream.Name), Topic: galgo.NamedID(t.Name), Name: alteration.NameOf(t), Options: block,
		}
	} else if alteration.Name != "" {
		err = e.Conn.View().Level().Require(schema.WholeChanges)
	}
	if err == nil {
		alteration.To = p.Options
		err = e.checkUnits(t, c, alteration)
	}
	return p, err
}

// replacesSize reports whether a limit for the whole topic takes the place of retention.bytes. As an update alone it would
// not if it equals what Iggy's clients see, because those write back what they have read.
func (c Change) replacesSize(t *metadata.Topic) bool {
	return t.Options.Limits(t.Partitions, false).PartitionBytes != galgo.Never &&
		slices.ContainsFunc(c.Options, func(o galgo.Header) bool {
			size, err := o.Value.Uint64()
			return o.Key.String() == galgo.OptionMaxTopicSize && err == nil && size == metadata.TopicInfo(t).MaxTopicSize
		})
}

// optionsAfter returns the options that a change gives a topic. An option may need a config of the same change, and may remove
// one, so the configs are set before the options and after them. Only the second time must succeed.
func (e Editor) optionsAfter(t *metadata.Topic, c Change) (schema.TopicOptions, error) {
	o, edit := t.Options, setConfigs(c.Configs)
	if c.replacesSize(t) {
		lifted, err := e.configured(o, t.Partitions, 0, setConfigs(map[string]*string{schema.ConfigRetentionBytes: new("-1")}))
		if err != nil {
			return o, err
		}
		o = lifted
	}
	if len(c.Options) > 0 {
		configured, err := e.configured(o, t.Partitions, 0, edit)
		if err == nil && len(c.Configs) > 0 {
			o = configured
		}
		o, err = e.updated(o, t.Partitions, c)
		if err != nil {
			return o, err
		}
	}
	if len(c.Configs) == 0 && c.Added == 0 {
		return o, nil
	}
	return e.configured(o, t.Partitions, c.Added, edit)
}

func setConfigs(configs map[string]*string) func(own map[string]string) error {
	return func(own map[string]string) error {
		for _, name := range slices.Sorted(maps.Keys(configs)) {
			_, err := schema.TopicConfigSpecs.Of(name) // The deletion of a mistyped name would succeed.
			if value := configs[name]; value != nil {
				plain, unreadable := schema.PlainConfig(name, *value)
				err = cmp.Or(unreadable, Set(schema.TopicConfigSpecs, own, own, Config{Name: name, Value: &plain}))
			} else {
				delete(own, name)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// updated makes the checks that the primary makes of options, because the primary returns only a code, without details.
func (e Editor) updated(o schema.TopicOptions, partitions uint32, c Change) (schema.TopicOptions, error) {
	for _, option := range c.Options {
		key := option.Key.String()
		if _, twice := c.Configs[schema.SettingOf(key).Config]; twice {
			return o, schema.InvalidConfig("%s and %s are one setting; give only one of them", key, schema.SettingOf(key).Config)
		}
	}
	level := e.Conn.View().Level()
	block, err := codec.NewOptions(c.Options)
	if err == nil {
		err = schema.CheckOptionsLevel(block, level)
	}
	if err == nil {
		o, err = o.UpdateAtLevel(block, level, partitions)
	}
	if err == nil {
		err = e.Conn.ReplicaRules().CheckUpdate(block)
	}
	if _, coded := errors.AsType[*galgo.Error](err); err != nil && !coded {
		err = galgo.Errorf(galgo.CodeInvalidOptionValue, "%v", err)
	}
	return o, err
}

// keepingAges are the configs that say how long messages stay.
var keepingAges = []string{schema.ConfigRetentionMs, schema.ConfigMinCompactionLag, schema.ConfigDeleteRetention}

// checkUnits refuses an age without a unit if it would delete stored messages: whoever writes 30 rarely means 30 ms.
func (e Editor) checkUnits(t *metadata.Topic, c Change, whole metadata.TopicAlteration) error {
	for _, name := range keepingAges {
		if c.Configs[name] == nil {
			continue
		}
		text := strings.TrimSpace(*c.Configs[name])
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n < 0 || n == 0 && name != schema.ConfigRetentionMs { // Only as a limit could 0 be meant for "none".
			continue
		}
		others, byAge := c, whole
		others.Configs = maps.Clone(c.Configs)
		delete(others.Configs, name)
		without, err := e.optionsAfter(t, others)
		if err == nil {
			byAge.From = without
		}
		if effect := e.foresee(t, &byAge); effect.Deletes() {
			return schema.InvalidConfig("%s=%s has no unit, and as milliseconds it would delete %s; write the age with its unit, such as %dms or 30d",
				name, text, effect.Describe(""), max(n, 1))
		}
	}
	return nil
}

// Foresee says what a planned change of a topic would delete.
func (e Editor) Foresee(t *metadata.Topic, p Plan) adminapi.TopicChangeEffect {
	return e.foresee(t, new(t.Altered(p.Options, p.Added)))
}

func (e Editor) foresee(t *metadata.Topic, change *metadata.TopicAlteration) adminapi.TopicChangeEffect {
	q := e.Conn.QueryNode(e.Context, &broker.Session{Actor: e.Who.Actor})
	defer q.Done()
	f, stored := q.Foresee(t, change)
	effect := adminapi.TopicChangeEffect{
		KeepsLess: q.View().KeepsLess(change), Stored: stored, Deleted: f.Limited + f.Compacted, ByCompaction: f.Compacted, AtMost: f.AtMost,
	}
	partitions := change.Partitions + change.Added
	keeps := change.To.Limits(partitions, e.Conn.Options().Topics.KeepUnread).KeepUnread
	if keeps { // Consumers are nearly always a little behind, and would hide what a limit deletes a moment later.
		read := *change
		read.From, read.To = e.withoutHolds(read.From, change.Partitions), e.withoutHolds(read.To, partitions)
		all, _ := q.Foresee(t, &read)
		effect.OnceRead, f.Displaced = all.Limited-min(all.Limited, f.Limited), all.Displaced
	}
	effect.OnceDisplaced = min(f.Displaced, stored-effect.Deleted) // Compaction may have counted them too.
	effect.MayTakeJobs = (f.Compacted > 0 || f.Limited+f.Displaced > 0 && !keeps) && q.HasUnfinishedJobs(t)
	return effect
}

// withoutHolds returns options under which no consumer holds messages, unless their configs have no room to say so.
func (e Editor) withoutHolds(o schema.TopicOptions, partitions uint32) schema.TopicOptions {
	released, err := e.configured(o, partitions, 0, setConfigs(map[string]*string{schema.ConfigKeepUnread: new("false")}))
	if err != nil {
		return o
	}
	return released
}
