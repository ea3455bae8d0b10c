package schema

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"galgo"
)

// From Level5 on, the configs of a topic may include notes of the server, which no client can set or see. They are stored
// as configs, so that they follow the topic into snapshots and backups.
const (
	notePrefix = "galgo."
	// noteFactor has the replication factor that a client has declared, a slash, and the option replicas at that time.
	noteFactor = notePrefix + "factor"
	// noteTimestampChanges has the times in µs at which ConfigTimestampType has changed, ascending and separated by commas.
	noteTimestampChanges = notePrefix + "timestamp.changes"
	// noteFollows is set in a topic that follows the defaults of the cluster.
	noteFollows = notePrefix + "follows.defaults"
	// noteInherited, followed by the name of a config, repeats its value if that has come from a default.
	noteInherited = notePrefix + "inherited."
	// noteStatic, followed by the name of a config, has the default that a node's settings have given it.
	noteStatic = notePrefix + "static."
	// noteMirrorTier is set, from Level6 on, in a copy whose mirror sets its local retention.
	noteMirrorTier = notePrefix + "mirror.tier"
	// noteKeyHashes has, from Level7 on, the KeyHashes that are settled, as a decimal number.
	noteKeyHashes = notePrefix + "key.hashes"
	// noteHiddenKeys is set, from Level7 on, in a topic that MayHideKeys. Its value gives the Hiding.
	noteHiddenKeys = notePrefix + "key.hidden"
	// noteKeyMoves has, from Level7 on, the two numbers of KeyMoves, with a slash between them.
	noteKeyMoves = notePrefix + "key.moves"
	// noteResized has, from Level7 on, the time of HiddenKeysMovedAt.
	noteResized = notePrefix + "key.resized"
)

// ConfigTimestampType says whether consumers get the time of the producer or of the server.
const ConfigTimestampType = "message.timestamp.type"

func isNote(name string) bool { return strings.HasPrefix(name, notePrefix) }

// WithoutNotes returns the configs that clients may see.
func (k TopicConfigs) WithoutNotes() TopicConfigs {
	configs := maps.Collect(k.All)
	maps.DeleteFunc(configs, func(name, _ string) bool { return isNote(name) })
	return NewTopicConfigs(configs)
}

func (k TopicConfigs) with(name, value string) TopicConfigs {
	configs := maps.Collect(k.All)
	configs[name] = value
	delete(configs, noteInherited+name)
	return NewTopicConfigs(configs)
}

// without removes a config with its notes.
func (k TopicConfigs) without(name string) TopicConfigs {
	configs := maps.Collect(k.All)
	for _, prefix := range [...]string{"", noteInherited, noteStatic} {
		delete(configs, prefix+name)
	}
	return NewTopicConfigs(configs)
}

// CheckSize returns an error if the configs cannot be stored.
func (k TopicConfigs) CheckSize() error {
	if len(k) > TopicConfigsMax && len(k) > k.sizeMax() {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "the configs take %d bytes together, want at most %d", len(k), k.sizeMax())
	}
	return nil
}

// WithDeclaredFactor notes the replication factor that a client expects to read back. The topic may have more replicas.
func (o TopicOptions) WithDeclaredFactor(factor int) TopicOptions {
	o.Configs = o.Configs.with(noteFactor, strconv.Itoa(factor)+"/"+strconv.Itoa(int(o.Replicas)))
	return o
}

// DeclaredFactor returns 0 if no client has declared one, or if the option replicas has changed since.
func (o *TopicOptions) DeclaredFactor() int {
	text, replicas, _ := strings.Cut(o.Configs.Get(noteFactor), "/")
	if replicas != strconv.Itoa(int(o.Replicas)) {
		return 0
	}
	factor, _ := strconv.Atoi(text)
	return factor
}

// TimestampTypes is the history of ConfigTimestampType. A batch keeps the type that the topic had when it was stored.
type TimestampTypes struct {
	AppendTime bool // of new batches
	changes    []uint64
}

// HasAppendTime reports whether new batches show the time of the server.
func (k TopicConfigs) HasAppendTime() bool { return k.Get(ConfigTimestampType) == "LogAppendTime" }

// TimestampTypes allocates only if the type has ever changed.
func (k TopicConfigs) TimestampTypes() TimestampTypes {
	t := TimestampTypes{AppendTime: k.HasAppendTime()}
	for rest := k.Get(noteTimestampChanges); rest != ""; {
		var text string
		text, rest, _ = strings.Cut(rest, ",")
		at, _ := strconv.ParseUint(text, 10, 64)
		t.changes = append(t.changes, at)
	}
	return t
}

// Changed reports whether the topic may have batches of both types.
func (t TimestampTypes) Changed() bool { return len(t.changes) > 0 }

// Changes returns the times in µs after which the type has changed, in order.
func (t TimestampTypes) Changes() []uint64 { return t.changes }

// IsAppendTime reports whether the batch that was stored at a time, in µs, shows that time to consumers.
func (t TimestampTypes) IsAppendTime(stored uint64) bool {
	earlier, _ := slices.BinarySearch(t.changes, stored)
	return t.AppendTime == ((len(t.changes)-earlier)%2 == 0)
}

// Succeeding returns the configs as they replace old at a time in µs.
func (k TopicConfigs) Succeeding(old TopicConfigs, now uint64) (TopicConfigs, error) {
	if k.HasAppendTime() != old.HasAppendTime() {
		k = k.with(noteTimestampChanges, strings.TrimPrefix(old.Get(noteTimestampChanges)+","+strconv.FormatUint(now, 10), ","))
	}
	return k, k.CheckSize()
}

// whileCopied is a time of noteTimestampChanges that no batch reaches. No other is longer, so that replacing it needs no space.
const whileCopied = "18446744073709551615"

// WhileCopied returns the configs of a topic that a mirror fills. Its records have the times that the source has shown, so
// LogAppendTime applies only to those after CopiedUntil. mirrorSetsTier is what MirrorSetsTier returns until then.
func (k TopicConfigs) WhileCopied(mirrorSetsTier bool) TopicConfigs {
	configs := maps.Collect(k.All)
	if delete(configs, noteMirrorTier); mirrorSetsTier {
		configs[noteMirrorTier] = "true"
	}
	if delete(configs, noteTimestampChanges); k.HasAppendTime() {
		configs[noteTimestampChanges] = whileCopied
	}
	return NewTopicConfigs(configs)
}

// MirrorSetsTier reports whether a mirror would undo any change of the local retention.
func (k TopicConfigs) MirrorSetsTier() bool { return k.Get(noteMirrorTier) != "" }

// CopiedUntil ends WhileCopied at a time in µs. It leaves other configs as they are.
func (k TopicConfigs) CopiedUntil(now uint64) TopicConfigs {
	if k.MirrorSetsTier() {
		k = k.WhileCopied(false)
	}
	if k.Get(noteTimestampChanges) != whileCopied {
		return k
	}
	return k.with(noteTimestampChanges, strconv.FormatUint(now, 10))
}
