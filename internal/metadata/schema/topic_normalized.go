package schema

import (
	"maps"
	"slices"

	"galgo"
)

// From Level7 on, the options of every topic are normalized: a setting that has a name in both protocols is stored only as
// Kafka's config, and only ConfigKeepUnread keeps unread messages. Iggy's clients see and change an expanded copy, which has
// the form that topics are stored in below that level; see topic_level6.go.

// noteOverfull gives a topic room for normalizedMax more, because what the server adds cannot fail where the configs are full.
const noteOverfull = notePrefix + "overfull"

// normalizedMax is the most bytes that Normalized, KeepingUnread and the notes about keys add to the configs.
var normalizedMax = len(NewTopicConfigs(map[string]string{
	ConfigRetentionMs: longest, ConfigRetentionBytes: "-1", ConfigCleanupPolicy: "delete", ConfigCompression: "gzip", noteOverfull: "true", noteKeyHashes: "255",
	noteKeyMoves: "4294967295/2", noteHiddenKeys: "true", noteResized: "18446744073709551615",
}).withKept(ConfigKeepUnread))

func (k TopicConfigs) withRoom() TopicConfigs {
	if k.CheckSize() == nil {
		return k
	}
	return k.with(noteOverfull, "true")
}

// storedMax is sizeMax for a decoder. Clients may have used up the room, and the server may add to that.
func (k TopicConfigs) storedMax() int {
	if k.Get(noteOverfull) == "" {
		return k.sizeMax()
	}
	return k.sizeMax() + normalizedMax
}

// Normalized returns options that store each setting once, and delete no message that o keeps. optionsKeep is as for Limits.
func (o TopicOptions) Normalized(partitions uint32, optionsKeep bool) TopicOptions {
	if o.normalized {
		return o
	}
	l := o.level6Limits(partitions, optionsKeep)
	if l.Any() && o.Configs.DeletesNothing() { // The empty policy has turned off only the configs.
		o.Configs = o.Configs.with(ConfigCleanupPolicy, "delete")
	}
	age, bytes := o.Configs.limits()
	if age != l.Age {
		o.Configs = o.Configs.with(ConfigRetentionMs, Unscaled(l.Age, 1000))
	}
	if bytes != l.PartitionBytes {
		o.Configs = o.Configs.with(ConfigRetentionBytes, "-1")
	}
	if l.KeepUnread && !o.Configs.KeepsUnread() {
		o.Configs = o.Configs.withKept(ConfigKeepUnread)
	}
	if o.Compression == galgo.CompressionGzip && o.Configs.leavesCodecToProducer() {
		o.Configs = o.Configs.with(ConfigCompression, "gzip")
	}
	o.Configs = o.Configs.withRoom()
	o.expiry, o.topicSize, o.Compression, o.normalized = galgo.Never, l.TopicBytes, galgo.CompressionNone, true
	return o.withoutRepeatedEchoes(partitions)
}

// Upgraded is Normalized for a stored topic. One that Iggy's clients may have created keeps unread messages even while it has no
// limit, because they may set one later. Kafka's clients create topics with their own hash, which follow the defaults.
func (o TopicOptions) Upgraded(partitions uint32, optionsKeep bool) TopicOptions {
	if o.normalized {
		return o
	}
	o = o.Normalized(partitions, optionsKeep)
	if optionsKeep && !o.Limits(partitions, false).Any() && o.KeyHash == galgo.KeyHashIggy && !o.Configs.FollowsDefaults() {
		return o.KeepingUnread()
	}
	return o
}

// withoutRepeatedEchoes forgets those values that clients have sent, and that Expanded derives from the configs anyway.
func (o TopicOptions) withoutRepeatedEchoes(partitions uint32) TopicOptions {
	for _, key := range sharedOptions {
		i, _ := optionIndex(key)
		without := o
		without.sent[i] = sentOption{}
		if without.Expanded(partitions).sent[i] == o.sent[i] {
			o = without
		}
	}
	return o
}

// sharedOptions are the fields of TopicOptions for which normalized options have a config.
var sharedOptions = [...]string{galgo.OptionCompressionAlgorithm, galgo.OptionMessageExpiry, galgo.OptionMaxTopicSize}

func (k TopicConfigs) leavesCodecToProducer() bool {
	codec := k.Get(ConfigCompression)
	return codec == "" || codec == "producer"
}

// Expanded returns the options as Iggy's clients know them, with a value for each of sharedOptions. It is not for storing.
func (o TopicOptions) Expanded(partitions uint32) TopicOptions {
	if !o.normalized {
		return o
	}
	o.normalized = false
	derive := func(key string, isDerived bool) {
		i, _ := optionIndex(key)
		if isDerived && o.sent[i].kind == 0 {
			o.send(i, optionSpecs[i].get(&o))
		}
	}
	age, size := o.configuredRetention(partitions)
	o.expiry = o.exactAge(age)
	derive(galgo.OptionMessageExpiry, age != galgo.Never)
	if o.topicSize == galgo.Never {
		o.topicSize = size
		derive(galgo.OptionMaxTopicSize, size != galgo.Never)
	}
	if o.Configs.Get(ConfigCompression) == "gzip" {
		o.Compression = galgo.CompressionGzip
		derive(galgo.OptionCompressionAlgorithm, true)
	}
	return o
}

// Info adds the options to the description of a topic for Iggy's clients.
func (o TopicOptions) Info(t TopicInfo) TopicInfo {
	o = o.Expanded(t.PartitionsCount)
	t.MessageExpiry, t.Compression, t.MaxTopicSize = o.expiry, o.Compression, o.topicSize
	t.Options, t.DerivedOptions = o.ShownExplicit(), o.AppendDerived(nil)
	return t
}

// exactAge undoes the rounding to whole milliseconds, because Iggy's clients expect to read back what they have sent.
func (o *TopicOptions) exactAge(age uint64) uint64 {
	i, _ := optionIndex(galgo.OptionMessageExpiry)
	if o.sent[i].kind == 0 {
		return age
	}
	sent, err := sized(galgo.Value{Kind: o.sent[i].kind, Data: []byte(o.sent[i].data)}, ParseExpiry)
	if err != nil || sent == galgo.ServerDefault || Unscaled(sent, 1000) != Unscaled(age, 1000) {
		return age
	}
	return sent
}

// Edited runs a change on the Expanded options, and normalizes the result if o is normalized.
func (o TopicOptions) Edited(partitions uint32, change func(TopicOptions) (TopicOptions, error)) (TopicOptions, error) {
	changed, err := change(o.Expanded(partitions))
	if err != nil || !o.normalized {
		return changed, err
	}
	return changed.Normalized(partitions, false), nil
}

// withoutOverridden takes expanded options after an update of old, and removes the configs that the update has replaced.
func (o TopicOptions) withoutOverridden(old *TopicOptions) TopicOptions {
	configs := maps.Collect(o.Configs.All)
	if o.expiry != old.expiry {
		delete(configs, ConfigRetentionMs)
	}
	if o.topicSize != old.topicSize {
		delete(configs, ConfigRetentionBytes)
	}
	if o.Compression != old.Compression {
		delete(configs, ConfigCompression)
	}
	o.Configs = NewTopicConfigs(configs)
	return o
}

// AsCreatedByIggy normalizes the options of a create request in Iggy's protocol. Its clients count on unread messages being
// kept, so that is on unless the request turns it off.
func (o TopicOptions) AsCreatedByIggy(partitions uint32) TopicOptions {
	o = o.Normalized(partitions, false)
	switch o.Configs.Get(ConfigKeepUnread) {
	case "":
		return o.KeepingUnread()
	case "false": // Stored as the topic's own, MirrorMaker would copy it to a Kafka that rejects it.
		o.Configs = o.Configs.without(ConfigKeepUnread)
	}
	return o
}

// WithoutKeepUnread adds the default of galgo's own tools to the options of a create request in Iggy's protocol.
func WithoutKeepUnread(options []galgo.Header) []galgo.Header {
	if slices.Contains(keysOf(options), galgo.OptionKeepUnread) {
		return options
	}
	return append(slices.Clip(options), galgo.Header{Key: galgo.StringValue(galgo.OptionKeepUnread), Value: galgo.BoolValue(false)})
}

// KeepingUnread turns ConfigKeepUnread on in the server's name, unless a client has set it.
func (o TopicOptions) KeepingUnread() TopicOptions {
	if o.Configs.Get(ConfigKeepUnread) == "" {
		o.Configs = o.Configs.withKept(ConfigKeepUnread).withRoom()
	}
	return o
}

// WithoutKeepingUnread undoes KeepingUnread.
func (o TopicOptions) WithoutKeepingUnread() TopicOptions {
	if o.Configs.IsKept(ConfigKeepUnread) {
		o.Configs = o.Configs.without(ConfigKeepUnread)
	}
	return o
}

func setKeepUnread(o *TopicOptions, e galgo.Header) error {
	var on bool
	_, err := setBool(&on, e.Value)
	if err != nil {
		return invalidValue(e, err)
	}
	o.Configs = o.Configs.with(ConfigKeepUnread, galgo.BoolValue(on).String())
	return nil
}
