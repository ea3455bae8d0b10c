package schema

import (
	"maps"
	"strconv"
	"strings"

	"galgo"
)

// KeyHashes is a set of hashes, with bit n for galgo.KeyHash n. A single key often has the same partition under several, so
// a topic's keys narrow the set down one by one. As long as one hash is left, no key has two partitions. The bits are stored.
type KeyHashes uint8

// AllKeyHashes are those that galgo can compute.
const AllKeyHashes KeyHashes = 1<<galgo.KeyHashCustom - 1

// OnlyKeyHash returns the set of one hash.
func OnlyKeyHash(h galgo.KeyHash) KeyHashes { return 1 << h }

// Has reports whether a hash is in the set.
func (s KeyHashes) Has(h galgo.KeyHash) bool { return s&OnlyKeyHash(h) != 0 }

// IsEmpty reports whether no hash is left.
func (s KeyHashes) IsEmpty() bool { return s&AllKeyHashes == 0 }

// Fitting returns the set without the hashes that give a key another of count partitions. An empty key fits all, because
// librdkafka sends it to any partition.
func (s KeyHashes) Fitting(key []byte, partition, count uint32) KeyHashes {
	for h := range galgo.KeyHashCustom {
		if len(key) > 0 && s.Has(h) && h.Partition(key, count) != partition {
			s &^= OnlyKeyHash(h)
		}
	}
	return s
}

// FittingHidden is Fitting for a message whose key one of Iggy's SDKs may have hashed and not sent.
func (s KeyHashes) FittingHidden() KeyHashes { return s & OnlyKeyHash(galgo.KeyHashIggy) }

// Choose returns a hash of the set. That is the preferred one if the set has it, or is empty.
func (s KeyHashes) Choose(preferred galgo.KeyHash) galgo.KeyHash {
	if s.Has(preferred) || s.IsEmpty() {
		return preferred
	}
	for h := galgo.KeyHashIggy + 1; h < galgo.KeyHashCustom; h++ { // Iggy's comes last, because its SDKs rarely store keys.
		if s.Has(h) {
			return h
		}
	}
	return galgo.KeyHashIggy
}

// SettledHashes returns the hashes that new keys may have. Until keys or an update have settled them, those are all.
func (o *TopicOptions) SettledHashes() (_ KeyHashes, settled bool) {
	text, noted := o.Configs.Lookup(noteKeyHashes)
	if !noted {
		return AllKeyHashes, false
	}
	n, _ := strconv.ParseUint(text, 10, 8)
	if s := KeyHashes(n); s.Has(o.KeyHash) {
		return s, true
	}
	return OnlyKeyHash(o.KeyHash), true // A mirror has changed the option since.
}

// WithSettledHashes returns the options with a set that is not empty, and with a KeyHash from it.
func (o TopicOptions) WithSettledHashes(s KeyHashes) TopicOptions {
	if h := s.Choose(o.KeyHash); h != o.KeyHash {
		i, _ := optionIndex(galgo.OptionKeyHash)
		o.KeyHash = h
		o.send(i, galgo.StringValue(h.String()))
	}
	o.Configs = o.Configs.with(noteKeyHashes, strconv.Itoa(int(s))).withRoom()
	return o
}

// WithoutSettledHashes returns the options of a topic whose keys are no longer checked.
func (o TopicOptions) WithoutSettledHashes() TopicOptions {
	configs := maps.Collect(o.Configs.All)
	delete(configs, noteKeyHashes)
	o.Configs = NewTopicConfigs(configs)
	return o
}

// MayHideKeys reports whether a topic may have messages whose keys one of Iggy's SDKs has hashed and not sent. In any other topic,
// a message without a key has never had one. Each send of those SDKs asks, so it does not parse the configs.
func (k TopicConfigs) MayHideKeys() bool {
	return k.hasLine("\n" + noteHiddenKeys + "=")
}

// hasLine reports whether a line begins with a text, which is given behind a line break. Within a line, a user may have written it.
func (k TopicConfigs) hasLine(start string) bool {
	return strings.HasPrefix(string(k), start[1:]) || strings.Contains(string(k), start)
}

// WithHiddenKeys returns options with MayHideKeys. Nothing undoes that, because a queue can go back to any message.
func (o TopicOptions) WithHiddenKeys() TopicOptions {
	if !o.Configs.MayHideKeys() {
		o.Configs = o.Configs.with(noteHiddenKeys, "true").withRoom()
	}
	return o
}

// Hiding says how keys that nobody has sent get into a topic. Each kind demands all that the ones before it do. The numbers are stored.
type Hiding uint8

const (
	NoHiding Hiding = iota
	// HiddenBySDK is MayHideKeys.
	HiddenBySDK
	// HiddenInCopies also says for how many partitions the keys are placed, so no resize may pass their batch; see MoveStep.
	HiddenInCopies
)

// hiddenInCopies is the value of noteHiddenKeys for HiddenInCopies. It takes no more room than "true".
const hiddenInCopies = "copy"

// Hiding returns the highest kind that a topic has had.
func (k TopicConfigs) Hiding() Hiding {
	switch {
	case !k.MayHideKeys():
		return NoHiding
	case k.hasLine("\n" + noteHiddenKeys + "=" + hiddenInCopies):
		return HiddenInCopies
	}
	return HiddenBySDK
}

// WithHiding returns options whose Hiding is at least h.
func (o TopicOptions) WithHiding(h Hiding) TopicOptions {
	switch h {
	case HiddenBySDK:
		return o.WithHiddenKeys()
	case HiddenInCopies:
		o.Configs = o.Configs.with(noteHiddenKeys, hiddenInCopies).withRoom()
	}
	return o
}

// HiddenKeysMovedAt returns the time in µs at which another number of partitions has last moved hidden keys, or 0.
func (o *TopicOptions) HiddenKeysMovedAt() uint64 {
	at, _ := strconv.ParseUint(o.Configs.Get(noteResized), 10, 64) // Only the server writes notes.
	return at
}

// MovingHiddenKeys returns the options of a topic whose keys get other partitions at a time in µs. A stored key shows that by itself.
func (o TopicOptions) MovingHiddenKeys(at uint64) TopicOptions {
	if o.Configs.MayHideKeys() {
		o.Configs = o.Configs.with(noteResized, strconv.FormatUint(at, 10)).withRoom()
	}
	return o
}

// WithUnknownSenders returns the options of a topic that has got messages before Level7, when nobody has noted hidden keys.
// The topics that Iggy's SDKs create have their hash.
func (o TopicOptions) WithUnknownSenders() TopicOptions {
	if o.normalized || o.KeyHash != galgo.KeyHashIggy {
		return o
	}
	return o.WithHiddenKeys()
}

// DeclaringHash returns the options as they replace old ones. A hash that an update has chosen is settled, whatever the
// earlier keys have, because the producers are about to change.
func (o TopicOptions) DeclaringHash(old *TopicOptions, level Level) TopicOptions {
	if o.KeyHash == old.KeyHash || !level.Has(SettledKeys) {
		return o
	}
	if o.KeyHash == galgo.KeyHashCustom {
		return o.WithoutSettledHashes()
	}
	return o.WithSettledHashes(OnlyKeyHash(o.KeyHash))
}

// HasKeyHash reports whether all nodes of a cluster at this level know a hash.
func (l Level) HasKeyHash(h galgo.KeyHash) bool {
	return h == galgo.KeyHashIggy || h.String() == SharedKeyHash || l.Has(SettledKeys)
}

func checkKeyHashLevel(options []galgo.Header, level Level) error {
	for _, e := range options {
		h, _ := galgo.ParseKeyHash(string(e.Value.Data))
		if string(e.Key.Data) == galgo.OptionKeyHash && !level.HasKeyHash(h) {
			return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s", SettledKeys.Refusal())
		}
	}
	return nil
}
