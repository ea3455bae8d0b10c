package topics

import (
	"maps"
	"math"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Declaration describes a new topic. A number of -1 stands for the default.
type Declaration struct {
	Name               string
	Partitions, Factor int
	Nodes              metadata.RequestedNodes
	Configs            []Config
	Options            codec.Options // galgo's; Kafka's clients give none
}

// Config is a config as a client has sent it.
type Config struct {
	Name  string
	Value *string
}

// CheckNewName reports why the user cannot create a topic of that name.
func (e Editor) CheckNewName(name string) (hasStream bool, _ error) {
	path, ok := PathOf(name)
	if !ok || IsOffsetsTopic(e.Conn.View(), name) {
		return false, Refusal(galgo.CodeInvalidTopicName, name)
	}
	hasStream, code := e.Conn.CanCreate(&broker.Session{Actor: e.Who.Actor}, path)
	switch {
	case code == galgo.CodeUnauthorized && !hasStream:
		return false, galgo.Errorf(code, "topic %q belongs in stream %q, which the user may not create: see galgo stream create; %s", name, path.Stream, permission.Lacking(permission.ManageStreams))
	case code == galgo.CodeUnauthorized:
		return true, Lacking(e.Conn.View(), e.Who.Actor, permission.ManageTopics, name)
	case code == galgo.CodeTooManyTopics:
		return true, galgo.Errorf(code, "topic %q: stream %q has reached the limit %s; delete topics, or use a name with another prefix before the first dot",
			name, path.Stream, metadata.LimitTopicsPerStream)
	}
	return hasStream, Refusal(code, name)
}

// PlanCreation plans a topic, and its stream if that is missing. It checks the name first, because a program that creates its
// topics at each start goes on only if it learns that they exist.
func (e Editor) PlanCreation(d Declaration) (Plan, error) {
	hasStream, err := e.CheckNewName(d.Name)
	if err != nil {
		return Plan{}, err
	}
	rules := RulesOf(e.Conn)
	if d.Partitions == -1 {
		d.Partitions = rules.node.Partitions
	}
	p := Plan{Name: d.Name, Added: uint32(d.Partitions)}
	p.Options, err = rules.optionsOf(&d)
	if err == nil {
		err = e.checkTier(nil, &p.Options, p.Added)
	}
	path, _ := PathOf(d.Name)
	if !hasStream {
		p.newStream = path.Stream
	}
	stream := galgo.NamedID(path.Stream)
	p.operation, p.body = schema.OperationCreateConfiguredTopic, metadata.ConfiguredTopic{Stream: stream, Partitions: p.Added, Name: path.Topic, Options: p.Options, Nodes: d.Nodes}
	return p, err
}

func (r Rules) optionsOf(d *Declaration) (o schema.TopicOptions, _ error) {
	level, partitions := r.view.Level(), uint32(d.Partitions)
	switch {
	case d.Partitions < 1 || d.Partitions > metadata.ConfiguredPartitionsMax:
		return o, galgo.Errorf(galgo.CodeInvalidPartitionsCount, "%d partitions: want 1 to %d; more can be added later", d.Partitions, metadata.ConfiguredPartitionsMax)
	case d.Factor == 0 || d.Factor < -1:
		return o, galgo.Errorf(galgo.CodeInvalidReplicationFactor, "replication factor %d: want -1 or %d", d.Factor, DefaultFactor(r.replicas))
	case r.replicas.Nodes < CommonFactor && d.Factor > DefaultFactor(r.replicas) && !r.pretends(d.Factor):
		return o, galgo.Errorf(galgo.CodeInvalidReplicationFactor, "replication factor %d: a partition has only %d here, because more need %d active nodes; ask for -1, %s",
			d.Factor, DefaultFactor(r.replicas), d.Factor|1, tooFewNodes)
	}
	native, err := splitOptions(d.Options, level)
	if err != nil {
		return o, err
	}
	configs, err := r.initialConfigs(d.Configs, native.compact)
	if err != nil {
		return o, err
	}
	o, err = r.initialOptions(native.initial, schema.NewTopicConfigs(configs), partitions)
	if err != nil {
		return o, err
	}
	if level.Has(schema.OneRetention) {
		o = o.Normalized(partitions, false)
	}
	if r.replicas.Placed && d.Factor > 0 && (d.Factor == 1 || r.replicas.Nodes >= CommonFactor || d.Nodes != nil) {
		o = o.WithReplicationFactor(d.Factor)
	}
	o, err = r.replicas.Complete(o)
	if err == nil {
		err = r.checkGuarantees(configs, &o)
	}
	if err == nil {
		o, err = withConfigs(o, configs, partitions, partitions)
	}
	if err == nil && d.Factor > 0 {
		o = o.WithDeclaredFactor(d.Factor)
		err = o.Configs.CheckSize()
	}
	if err != nil {
		return o, err
	}
	return native.applyCleanup(o, d, level)
}

func (r Rules) initialConfigs(declared []Config, compact bool) (map[string]string, error) {
	own := map[string]string{}
	if compact { // As an update it would leave an inherited retention in effect.
		own[schema.ConfigCleanupPolicy] = "compact"
	}
	for _, c := range declared {
		err := schema.TopicConfigSpecs.Set(own, c.Name, c.Value)
		if err != nil {
			return nil, err
		}
	}
	defaults := r.Defaults()
	if own[schema.ConfigFollowDefaults] == "false" {
		defaults.Cluster = ""
	}
	return defaults.WithOwn(maps.Collect(defaults.Initial().All), own), checkLevel(own, r.view.Level())
}

// initialOptions returns the options of a new topic, including the durability and the segment size, which cannot change
// later. The given options go first.
func (r Rules) initialOptions(options []galgo.Header, configs schema.TopicConfigs, partitions uint32) (schema.TopicOptions, error) {
	var block codec.Options
	for _, option := range schema.WithSharedKeyHash(options) {
		block = schema.AppendOption(block, option.Key.String(), option.Value)
	}
	o, err := schema.ParseTopicOptions(block, partitions)
	asksForSyncs := min(configs.Scaled(schema.ConfigFlushMessages, 1), configs.Scaled(schema.ConfigFlushMs, 1)) < math.MaxInt64
	if err == nil && asksForSyncs && !r.syncs(&o) && !o.Explicit(galgo.OptionEnforceFsync) {
		o, err = schema.ParseTopicOptions(schema.AppendOption(block, galgo.OptionEnforceFsync, galgo.BoolValue(true)), partitions)
	}
	// Segments are sealed early at segment.bytes, which can be raised again if their fixed size is the largest.
	if err != nil || o.Explicit(galgo.OptionSegmentSize) || !o.PreallocateSegments {
		return o, err
	}
	size := min(max(configs.Scaled(schema.ConfigSegmentBytes, 1), galgo.SegmentSizeMin), galgo.SegmentSizeMax)
	o.SegmentSize = size - size%galgo.SegmentSizeUnit
	return o, nil
}

// nativeOptions are galgo's options in a Declaration.
type nativeOptions struct {
	initial []galgo.Header
	// cleanup has those of retention, compression, compaction and schema validation, which overlap with configs. They apply like an update.
	cleanup codec.Options
	compact bool
}

func splitOptions(block codec.Options, level schema.Level) (n nativeOptions, _ error) {
	entries, err := block.Entries()
	if err != nil {
		return n, err
	}
	for _, e := range entries {
		key := e.Key.String()
		if schema.IsConfigOption(key) || key == galgo.OptionMessageExpiry || key == galgo.OptionMaxTopicSize || key == galgo.OptionCompressionAlgorithm || key == galgo.OptionKeepUnread {
			n.cleanup = schema.AppendOption(n.cleanup, key, e.Value)
		} else {
			n.initial = append(n.initial, e)
		}
		if key == galgo.OptionCompaction {
			alone, _ := schema.ParseTopicOptions(schema.AppendOption(nil, key, e.Value), 0) // applyCleanup reports a wrong value.
			n.compact = alone.Configs.Compacted()
		}
	}
	return n, schema.CheckOptionsLevel(block, level)
}

// applyCleanup refuses options that would undo a declared config.
func (n nativeOptions) applyCleanup(o schema.TopicOptions, d *Declaration, level schema.Level) (schema.TopicOptions, error) {
	if len(n.cleanup) == 0 {
		return o, nil
	}
	updated, err := o.UpdateAtLevel(n.cleanup, level, uint32(d.Partitions))
	if err != nil {
		return o, err
	}
	before, after := configsOf(&o, uint32(d.Partitions)), configsOf(&updated, uint32(d.Partitions))
	for _, c := range d.Configs {
		if before[c.Name] != after[c.Name] {
			return o, schema.InvalidConfig("%s=%s contradicts the other options, which make it %q; leave out one of them", c.Name, before[c.Name], after[c.Name])
		}
	}
	return updated, nil
}
