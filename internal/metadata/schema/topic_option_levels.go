package schema

import (
	"cmp"
	"strconv"

	"galgo"
	"galgo/internal/message/codec"
)

// OptionLevel returns the first feature level that has a topic option, or 0 if it needs none.
func OptionLevel(key string) Level {
	if key == galgo.OptionKeepUnread {
		return OneRetention.Level
	}
	return optionNamed(key).level
}

// CheckOptionsLevel refuses the options that a feature level does not include, with the code with which
// the release of that level refuses them. It leaves a malformed block to the other checks.
func CheckOptionsLevel(block codec.Options, level Level) error {
	entries, _ := block.Entries()
	return cmp.Or(checkKeysLevel(keysOf(entries), level), checkKeyHashLevel(entries, level))
}

// CheckLevel is CheckOptionsLevel for the options that the request sets or resets.
func (r UpdateResourceRequest) CheckLevel(level Level) error {
	return cmp.Or(CheckOptionsLevel(r.Options, level), checkKeysLevel(r.Reset, level))
}

func checkKeysLevel(keys []string, level Level) error {
	for _, key := range keys {
		needed := Capability{OptionLevel(key), "option " + strconv.Quote(key)}
		if !level.Has(needed) {
			return galgo.Errorf(galgo.CodeUnsupportedOptionKey, "%s", needed.Refusal())
		}
	}
	return nil
}
