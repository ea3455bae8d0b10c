package schema

import (
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/message/codec"
)

// The keys under which an UpdateResourceRequest changes the fields that a create request has beside its options.
const (
	OptionName     = "name"
	OptionUsername = "username"
	OptionStatus   = "status"
)

// The keys of a stream's encryption. Nodes encrypt their whole directory or nothing, so a stream never has a key.
const (
	OptionEncryptionKey       = "encryption_key"
	OptionEncryptionKeySource = "encryption_key_source"
)

// OptionFlags says what a client may do with an option. The bits are those of Iggy's protocol 0.12.
type OptionFlags uint8

const (
	FlagUpdatable  OptionFlags = 1 << iota // an UpdateResourceRequest may set it
	FlagResettable                         // an UpdateResourceRequest may restore its default
	FlagSecret                             // its value is never shown
	FlagReadOnly                           // only the server writes it
	FlagCritical                           // a server that does not understand it must not serve the resource
)

// OptionInfo describes an option of streams, topics or users.
type OptionInfo struct {
	Key         string
	Default     galgo.Value // has the option's kind, and no data if there is no default
	Flags       OptionFlags
	Description string
}

// OptionsOf returns the options of a scope. The caller must not modify them.
func OptionsOf(scope galgo.OptionScope) []OptionInfo { return optionsByScope[scope] }

var noText = galgo.Value{Kind: galgo.KindString}

var optionsByScope = map[galgo.OptionScope][]OptionInfo{
	galgo.ScopeTopic: topicOptionInfos(),
	galgo.ScopeStream: {
		{OptionName, noText, FlagUpdatable, "the name of the stream; a create request has a field for it"},
		{OptionEncryptionKey, galgo.Value{Kind: galgo.KindRaw}, FlagSecret | FlagCritical, "always refused: a node encrypts all of its data with its own key, or none"},
		{OptionEncryptionKeySource, noText, FlagReadOnly, "server if this node encrypts its data, else none"},
		{"encryption_key_fingerprint", noText, FlagReadOnly, "never present, because a stream has no key of its own"},
		{"encryption_kek_fingerprint", noText, FlagReadOnly, "never present, because a stream has no key of its own"},
	},
	galgo.ScopeUser: {
		{OptionUsername, noText, FlagUpdatable, "the name of the user, 3 to 50 bytes; a create request has a field for it"},
		{OptionStatus, noText, FlagUpdatable, "active or inactive; inactive ends the user's sessions"},
	},
}

func topicOptionInfos() []OptionInfo {
	all := []OptionInfo{{OptionName, noText, FlagUpdatable, "the name of the topic; a create request has a field for it"}}
	for _, o := range galgo.TopicOptionCatalogue() {
		info := OptionInfo{Key: o.Key, Default: o.Default, Description: o.Description}
		// The clients that send an UpdateResourceRequest expect the compression to be fixed at creation.
		if o.Updatable && o.Key != galgo.OptionCompressionAlgorithm {
			info.Flags = FlagUpdatable | FlagResettable
		}
		all = append(all, info)
	}
	return all
}

// FindOption looks a key up in OptionsOf. It also knows the keys that Iggy's servers keep for themselves and never list.
// galgo stores none of them, but clients expect them to be refused as read-only.
func FindOption(scope galgo.OptionScope, key string) (OptionInfo, bool) {
	all := OptionsOf(scope)
	if i := slices.IndexFunc(all, func(o OptionInfo) bool { return o.Key == key }); i >= 0 {
		return all[i], true
	}
	if key == "critical_keys" || key == "encryption_key_wrapped" && scope == galgo.ScopeStream {
		return OptionInfo{Key: key, Flags: FlagReadOnly}, true
	}
	if key == galgo.OptionKeepUnread && scope == galgo.ScopeTopic { // It is a config, which only a create request takes here.
		return OptionInfo{Key: key}, true
	}
	return OptionInfo{}, false
}

func isField(key string) bool {
	return key == OptionName || key == OptionUsername || key == OptionStatus
}

// keyRule refuses the options for which broken is true.
type keyRule struct {
	broken func(OptionInfo) bool
	code   galgo.Code
	why    string
}

var (
	mustBeKnown    = keyRule{func(o OptionInfo) bool { return o.Key == "" }, galgo.CodeUnsupportedOptionKey, "is unknown, or belongs to another kind of resource"}
	mustBeWritable = keyRule{func(o OptionInfo) bool { return o.Flags&FlagReadOnly != 0 }, galgo.CodeReadOnlyOption, "is written only by the server"}

	mustBeUpdatable  = keyRule{func(o OptionInfo) bool { return o.Flags&FlagUpdatable == 0 }, galgo.CodeOptionNotUpdatable, "is fixed at creation"}
	mustBeResettable = keyRule{func(o OptionInfo) bool { return o.Flags&FlagResettable == 0 }, galgo.CodeOptionNotResettable, "has no default"}

	mustNotBeField = keyRule{func(o OptionInfo) bool { return isField(o.Key) }, galgo.CodeInvalidOptionValue, "is a field of a create request, and not among its options"}
	mustNotBeKey   = keyRule{func(o OptionInfo) bool { return o.Key == OptionEncryptionKey }, galgo.CodeStreamEncryptionUnavailable,
		"is not supported: a stream cannot have a key of its own; encrypt the nodes' directories, or encrypt in the client"}
)

// checkKeys returns the error of the first rule that any key breaks, so that the code does not depend on the order of
// the keys.
func checkKeys(scope galgo.OptionScope, keys []string, rules ...keyRule) error {
	for _, rule := range rules {
		for _, key := range keys {
			if info, _ := FindOption(scope, key); rule.broken(info) {
				return galgo.Errorf(rule.code, "option %q %s", key, rule.why)
			}
		}
	}
	return nil
}

func keysOf(entries []galgo.Header) (keys []string) {
	for _, e := range entries {
		keys = append(keys, string(e.Key.Data))
	}
	return keys
}

// CheckCreateOptions checks the keys in a create request of a client that knows OptionsOf. Only an empty block passes for
// a stream or a user. The error never contains a value, which may be a secret.
func CheckCreateOptions(scope galgo.OptionScope, block codec.Options) error {
	entries, err := block.Entries()
	if err != nil {
		return galgo.Errorf(galgo.CodeInvalidCommand, "%v", err)
	}
	return checkKeys(scope, keysOf(entries), mustBeKnown, mustBeWritable, mustNotBeField, mustNotBeKey)
}

// DigitsAsNumbers converts the values of a topic's 64-bit options that are a text of digits. Clients that have read a
// duration as a number of µs send it back so, and as text it would lack a unit. An invalid block is returned as it is.
func DigitsAsNumbers(block codec.Options) codec.Options {
	entries, err := block.Entries()
	if err != nil {
		return block
	}
	for i, e := range entries {
		info, _ := FindOption(galgo.ScopeTopic, string(e.Key.Data))
		if n, err := strconv.ParseUint(string(e.Value.Data), 10, 64); err == nil && e.Value.Kind == galgo.KindString && info.Default.Kind == galgo.KindUint64 {
			entries[i].Value = galgo.Uint64Value(n)
		}
	}
	converted, err := codec.NewOptions(entries)
	if err != nil {
		return block
	}
	return converted
}

// StreamOptions returns the options that the server fills in for every stream.
func StreamOptions(encrypted bool) codec.Options {
	source := "none"
	if encrypted {
		source = "server"
	}
	return AppendOption(nil, OptionEncryptionKeySource, galgo.StringValue(source))
}
