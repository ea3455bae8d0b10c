package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// optionOf returns a topic option that somebody has typed.
func optionOf(key, text string) (galgo.Header, error) {
	value, err := schema.PlainOption(key, text)
	return galgo.Header{Key: galgo.StringValue(key), Value: value}, err
}

func isDuration(key string) bool { return schema.SettingOf(key).Unit == schema.UnitAge }

// plainOption returns the value of an option for scripts.
func plainOption(key string, value galgo.Value) string {
	switch n, err := value.Uint64(); {
	case err == nil && key == galgo.OptionMessageExpiry:
		return human.PlainDuration(n)
	case err == nil && key == galgo.OptionMaxTopicSize:
		return human.PlainLimit(n)
	}
	return value.String()
}

// shownOption returns the human-readable value of an option, in a form that commands accept.
func shownOption(o galgo.Header) string {
	n, err := o.Value.Uint64()
	switch key := o.Key.String(); {
	case err == nil && n == galgo.ServerDefault && (key == galgo.OptionMessageExpiry || key == galgo.OptionMaxTopicSize):
		return "server_default"
	case err == nil && isDuration(key):
		return human.Duration(n)
	case err == nil && schema.SettingOf(key).Unit == schema.UnitSize:
		return human.Limit(n)
	case isLocalRetention(o):
		return inYears(o.Value.String())
	}
	return o.Value.String()
}

// explainOptions adds to the server's error which topic option is invalid, and which values it
// accepts. check is the server's validation of the options.
func explainOptions(err error, options []galgo.Header, check func(codec.Options) error) error {
	switch code, _ := galgo.CodeOf(err); code {
	case galgo.CodeInvalidOptionValue, galgo.CodeUnsupportedOptionKey, galgo.CodeInvalidTopicSize:
	case galgo.CodeInvalidReplicationFactor:
		return withHint(err, "A topic has 1, 3 or 5 replicas: at most as many as galgo node list shows active nodes, at least cluster.min_replicas, and enough for its min.insync.replicas.")
	default:
		return err
	}
	// Some options are invalid only in combination with others, and some only alone. Name the
	// option that, alone, gives the same error as all options together.
	together := checkOptions(options, check)
	for _, o := range options {
		alone := check
		if schema.IsCompactionOption(o.Key.String()) { // Alone at creation, each would lack compaction=true.
			alone = schema.CheckTopicUpdate
		}
		if wrong := checkOptions([]galgo.Header{o}, alone); wrong != nil && errors.Is(together, wrong) {
			code, _ := galgo.CodeOf(wrong)
			return fmt.Errorf("%w: %s=%s: %s", err, escape.Text(o.Key.String()), escape.Text(shownOption(o)), whyRefused(o.Key.String(), code))
		}
	}
	if wrong, ok := errors.AsType[*galgo.Error](together); ok {
		return fmt.Errorf("%w: %s", err, wrong.Detail)
	}
	return explainByState(err, options)
}

// explainByState explains the refusal of options that are valid, but not for this topic.
func explainByState(err error, options []galgo.Header) error {
	code, _ := galgo.CodeOf(err)
	compaction := slices.IndexFunc(options, func(o galgo.Header) bool { return schema.IsCompactionOption(o.Key.String()) })
	tier := slices.IndexFunc(options, isLocalRetention)
	switch {
	case code == galgo.CodeInvalidTopicSize:
		return fmt.Errorf("%w: %s: %s", err, galgo.OptionMaxTopicSize, whyRefused(galgo.OptionMaxTopicSize, code))
	case tier >= 0:
		return tierRefusal{err, strings.EqualFold(options[tier].Value.String(), galgo.LocalRetentionOff)}
	case compaction < 0:
		return err
	case len(options) == 1 && options[0].Key.String() == galgo.OptionSegmentAge:
		return fmt.Errorf("%w: %s: want a topic with %s=true or %s; see galgo topic get", err, galgo.OptionSegmentAge, galgo.OptionCompaction, galgo.OptionLocalRetention)
	case options[compaction].Key.String() == galgo.OptionCompaction && options[compaction].Value.String() == "true":
		return fmt.Errorf("%w: only a topic without %s can be compacted, so set --local-retention off first. If galgo topic get shows none, its %s is above its %s", err,
			galgo.OptionLocalRetention, galgo.OptionCompactionMinLag, galgo.OptionCompactionMaxLag)
	}
	return fmt.Errorf("%w: %s: want a topic with %s=true, whose %s is not above its %s, and without %s; see galgo topic get", err, options[compaction].Key,
		galgo.OptionCompaction, galgo.OptionCompactionMinLag, galgo.OptionCompactionMaxLag, galgo.OptionLocalRetention)
}

func checkOptions(options []galgo.Header, check func(codec.Options) error) error {
	block, err := codec.NewOptions(options)
	if err != nil {
		return err
	}
	return check(block)
}

// whyRefused describes the values that an option accepts, or why it cannot be set. code is the
// result of its validation.
func whyRefused(key string, code galgo.Code) string {
	s := schema.SettingOf(key)
	switch {
	case s.Option != key:
		return "there is no such option; galgo options topic lists them"
	case code == galgo.CodeUnsupportedOptionKey:
		return "it can only be set when a topic is created"
	}
	return "want " + s.Forms
}
