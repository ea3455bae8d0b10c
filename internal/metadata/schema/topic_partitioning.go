package schema

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"galgo"
)

// Four options of Level3 concern the partitions of a topic: whether their number is fixed, how keys map to them, and how many
// copies they have.

func setKeyHash(o *TopicOptions, v galgo.Value) (bool, error) {
	if h, ok := galgo.ParseKeyHash(string(v.Data)); ok && v.Kind == galgo.KindString {
		o.KeyHash = h
		return false, nil
	}
	return false, wrongKind(v, `"kafka", "librdkafka", "iggy" or "custom"`)
}

// SharedKeyHash gives a key the same partition whichever client sends it, because Kafka's clients cannot be told to use another.
const SharedKeyHash = "kafka"

// WithSharedKeyHash adds that hash to the options of a new topic, unless they choose one.
func WithSharedKeyHash(options []galgo.Header) []galgo.Header {
	if slices.Contains(keysOf(options), galgo.OptionKeyHash) {
		return options
	}
	return append(slices.Clip(options), galgo.Header{Key: galgo.StringValue(galgo.OptionKeyHash), Value: galgo.StringValue(SharedKeyHash)})
}

func setResizePolicy(o *TopicOptions, v galgo.Value) (bool, error) {
	fixed := strings.EqualFold(string(v.Data), galgo.ResizeFixed)
	if v.Kind != galgo.KindString || !fixed && !strings.EqualFold(string(v.Data), galgo.ResizeMutable) {
		return false, wrongKind(v, `"mutable" or "fixed"`)
	}
	o.FixedPartitions = fixed
	return false, nil
}

func getResizePolicy(o *TopicOptions) galgo.Value {
	if o.FixedPartitions {
		return galgo.StringValue(galgo.ResizeFixed)
	}
	return galgo.StringValue(galgo.ResizeMutable)
}

// errReplicationRange is the one error of an option's value that has a code of its own.
var errReplicationRange = errors.New("want 1 to " + strconv.Itoa(galgo.ReplicationFactorMax) + ", and at most the number of nodes")

func setReplicationFactor(o *TopicOptions, v galgo.Value) (bool, error) {
	n, err := counted(v)
	if err != nil {
		return false, err
	}
	if n < 1 || n > galgo.ReplicationFactorMax {
		return false, errReplicationRange
	}
	o.ReplicationFactor = uint32(n)
	return false, nil
}

// ResolveOptions completes the options for clients that read all settings of a topic from them. It replaces the values
// that an UpdateTopicRequest has left as they were sent by the effective ones, and fills in the options of the partitions.
// replicas is ReplicaRules.Default.
func (t *TopicInfo) ResolveOptions(replicas int) {
	explicit, err := t.Options.Entries()
	derived, also := t.DerivedOptions.Entries()
	if err != nil || also != nil {
		return // not written by galgo: return it unchanged
	}
	effective := TopicOptions{Compression: t.Compression, expiry: t.MessageExpiry, topicSize: t.MaxTopicSize, ReplicationFactor: uint32(replicas)}
	for j, e := range explicit {
		if i, ok := optionIndex(string(e.Key.Data)); ok && optionSpecs[i].listed.Updatable {
			if optionSpecs[i].isSparse() {
				_, _ = optionSpecs[i].set(&effective, e.Value) // The request that set it was checked.
			}
			explicit[j].Value = optionSpecs[i].get(&effective)
		}
	}
	set := keysOf(explicit)
	effective.ReplicationFactor = cmp.Or(uint32(effective.Replicas), effective.ReplicationFactor)
	for _, spec := range optionSpecs {
		// Iggy has neither key_hash nor replicas, which are the updatable ones, so a topic lists them only if they are set.
		if spec.isSparse() && !spec.listed.Updatable && !slices.Contains(set, spec.Option) {
			derived = append(derived, galgo.Header{Key: galgo.StringValue(spec.Option), Value: spec.get(&effective)})
		}
	}
	t.Options, t.DerivedOptions = encodeSorted(explicit), encodeSorted(derived)
}
