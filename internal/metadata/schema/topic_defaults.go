package schema

import (
	"maps"

	"galgo"
)

// A topic stores the values that it has inherited from defaults like its own, so that nothing which acts on a config needs
// to know of defaults. Notes tell the two apart.

// Defaults are the values for configs that a topic does not set.
type Defaults struct {
	Cluster TopicConfigs // have precedence
	Static  TopicConfigs // from the settings of a node; a topic keeps them when those change
}

// Initial returns the configs of a new topic that sets none, and follows the defaults of the cluster.
func (d Defaults) Initial() TopicConfigs {
	configs := map[string]string{noteFollows: "true"}
	for name := range (d.Cluster + d.Static).All {
		d.inherit(configs, name)
	}
	return NewTopicConfigs(configs)
}

// inherit gives a config its default, or removes it if it has none.
func (d Defaults) inherit(configs map[string]string, name string) {
	if value, ok := d.Static.Lookup(name); ok {
		configs[noteStatic+name] = value
	}
	value, ok := d.Cluster.Lookup(name)
	if !ok || configs[noteFollows] == "" {
		value, ok = configs[noteStatic+name]
	}
	configs[name], configs[noteInherited+name] = value, value
	if !ok {
		delete(configs, name)
		delete(configs, noteInherited+name)
	}
}

// inherits is false once a client of any protocol has changed or removed the value.
func inherits(configs map[string]string, name string) bool {
	value, set := configs[name]
	inherited, noted := configs[noteInherited+name]
	return set && noted && value == inherited
}

// OwnConfigs returns those of a topic's configs that clients have set.
func OwnConfigs(all map[string]string) map[string]string {
	own := maps.Clone(all)
	maps.DeleteFunc(own, func(name, _ string) bool { return isNote(name) || inherits(all, name) })
	return own
}

// WithOwn returns all configs of a topic after a client has replaced its OwnConfigs.
func (d Defaults) WithOwn(all, own map[string]string) map[string]string {
	configs := maps.Clone(all)
	for name := range OwnConfigs(all) {
		d.inherit(configs, name)
	}
	for name, value := range own {
		configs[name] = value
		delete(configs, noteInherited+name)
		delete(configs, noteStatic+name)
	}
	d.settleFollowing(configs)
	return configs
}

// settleFollowing makes noteFollows agree with ConfigFollowDefaults. A topic that begins to follow takes the present defaults,
// and one that stops keeps the values that it has. Without the config the note stays, so that no omission deletes messages.
func (d Defaults) settleFollowing(configs map[string]string) {
	asked := configs[ConfigFollowDefaults]
	switch {
	case asked == "false":
		delete(configs, noteFollows)
	case asked == "true" && configs[noteFollows] == "":
		configs[noteFollows] = "true"
		own := OwnConfigs(configs)
		for name := range d.Cluster.All {
			if _, isOwn := own[name]; !isOwn {
				Defaults{Cluster: d.Cluster}.inherit(configs, name)
			}
		}
	}
}

// FollowsDefaults reports whether the defaults of the cluster apply to a topic.
func (k TopicConfigs) FollowsDefaults() bool { return k.Get(noteFollows) != "" }

// Inherited returns the configs that have come from defaults.
func (k TopicConfigs) Inherited() TopicConfigs {
	all, inherited := maps.Collect(k.All), map[string]string{}
	for name, value := range all {
		if inherits(all, name) {
			inherited[name] = value
		}
	}
	return NewTopicConfigs(inherited)
}

// FollowingDefaults returns the options after a change of the cluster's defaults. A limit that a client of another protocol
// has set or lifted stays as it is.
func (o TopicOptions) FollowingDefaults(from, to TopicConfigs, partitions uint32) (TopicOptions, error) {
	if !o.Configs.FollowsDefaults() {
		return o, nil
	}
	old, configs := o.Configs, maps.Collect(o.Configs.All)
	age, size := o.LimitsByOption(partitions)
	overridden := map[string]bool{ConfigRetentionMs: age, ConfigRetentionBytes: size}
	overridden[ConfigInSync] = o.Replicas == 1 // It would promise copies that the topic does not have.
	for name := range (from + to).All {
		was, had := from.Lookup(name)
		if value, has := to.Lookup(name); overridden[name] || had == has && was == value {
			continue
		}
		if !had {
			was = configs[noteStatic+name]
		}
		_, set := configs[name]
		_, noted := configs[noteInherited+name]
		// A restored topic may have inherited its value from another cluster, and keeps that.
		if inherits(configs, name) && configs[name] == was || !set && !noted && !had {
			Defaults{Cluster: to}.inherit(configs, name)
		}
	}
	if NewTopicConfigs(configs) == old {
		return o, nil
	}
	return o.Reconfigured(NewTopicConfigs(configs), old, partitions, overridden[ConfigRetentionMs], overridden[ConfigRetentionBytes])
}

// keepLiftedLimits stores "no limit" as the topic's own config if an update of another protocol has asked for that. A later
// default of the cluster would otherwise begin to delete its messages.
func (o *TopicOptions) keepLiftedLimits(old *TopicOptions) error {
	if !o.Configs.FollowsDefaults() {
		return nil
	}
	mayDeleteNow := old.Configs.DeletesNothing() && !o.Configs.DeletesNothing()
	if o.expiry == galgo.Never && (mayDeleteNow || old.expiry != galgo.Never) {
		o.Configs = o.Configs.with(ConfigRetentionMs, "-1")
	}
	if o.topicSize == galgo.Never && (mayDeleteNow || old.topicSize != galgo.Never) {
		o.Configs = o.Configs.with(ConfigRetentionBytes, "-1")
	}
	return o.Configs.CheckSize()
}

// Reconfigured checks the configs that replace old, and returns the options with them. It keeps a limit that another
// protocol has set, unless the cleanup policy now ends all deletion.
func (o TopicOptions) Reconfigured(configs, old TopicConfigs, partitions uint32, keepExpiry, keepSize bool) (TopicOptions, error) {
	wasNormalized := o.normalized
	if wasNormalized { // An age that has not changed keeps the microseconds that an Iggy client has sent.
		age, _ := configs.limits()
		keepExpiry = age == o.Limits(partitions, false).Age
	}
	return o.Edited(partitions, func(o TopicOptions) (TopicOptions, error) {
		if wasNormalized && configs.Get(ConfigCompression) != o.Configs.Get(ConfigCompression) {
			i, _ := optionIndex(galgo.OptionCompressionAlgorithm)
			o.Compression, o.sent[i] = galgo.CompressionNone, sentOption{}
		}
		o.Configs = configs
		return o.reconfigureExpanded(old, partitions, keepExpiry, keepSize)
	})
}

func (o TopicOptions) reconfigureExpanded(old TopicConfigs, partitions uint32, keepExpiry, keepSize bool) (TopicOptions, error) {
	if err := o.Configs.CheckSize(); err != nil {
		return o, err
	}
	var err error
	if o.Configs, err = o.Configs.settleValidation(old); err != nil {
		return o, err
	}
	if o.Configs.LagsConflict(old) {
		return o, galgo.Errorf(galgo.CodeInvalidOptionValue, "%s=%s is above %s=%s",
			ConfigMinCompactionLag, o.Configs.Get(ConfigMinCompactionLag), ConfigMaxCompactionLag, o.Configs.Get(ConfigMaxCompactionLag))
	}
	endsDeletion := o.Configs.DeletesNothing() && !old.DeletesNothing()
	expiry, size := o.configuredRetention(partitions)
	var update []byte
	if expiry != o.expiry && (endsDeletion || !keepExpiry) {
		update = AppendOption(update, galgo.OptionMessageExpiry, galgo.Uint64Value(expiry))
	}
	if size != o.topicSize && (endsDeletion || !keepSize) {
		update = AppendOption(update, galgo.OptionMaxTopicSize, galgo.Uint64Value(size))
	}
	return o.Update(update)
}
