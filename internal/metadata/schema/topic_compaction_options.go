package schema

import (
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/message/codec"
)

// Compaction has two spellings. A topic stores only Kafka's configs, and the options of the other
// protocols are converted in requests and responses:
//
//	compaction=true, with neither message_expiry nor max_topic_size   cleanup.policy=compact
//	compaction=true, with one of them                                 cleanup.policy=compact,delete
//	the other options                                                 see tuningOptions

// tuningOptions are the options of a compacted topic that stand for one Kafka config each.
var tuningOptions = settingsWith(func(s *Setting) bool { return s.tune != nil })

// tunes reports whether one of them has an effect on a topic. Only sealed segments are uploaded, so their age matters there too.
func (s *Setting) tunes(compacted, tiered bool) bool {
	return compacted || tiered && s.Option == galgo.OptionSegmentAge
}

func readCompaction(o *TopicOptions) (galgo.Value, bool) {
	return galgo.BoolValue(o.Configs.Compacted()), o.Configs.Compacted()
}

// IsCompactionOption reports whether an option is one of compaction.
func IsCompactionOption(key string) bool {
	return key == galgo.OptionCompaction || optionNamed(key).tune != nil
}

// compactionChange holds the compaction options of one request.
type compactionChange struct {
	on, off bool
	configs map[string]string // an empty value restores the default
}

// cutCompaction parses the compaction options of a request, and returns the other options.
func cutCompaction(entries []galgo.Header) (c compactionChange, others []galgo.Header, err error) {
	c.configs = map[string]string{}
	for _, e := range entries {
		switch t := optionNamed(string(e.Key.Data)); {
		case string(e.Key.Data) == galgo.OptionCompaction:
			_, err = setBool(&c.on, e.Value)
			c.off = !c.on
		case t.tune == nil:
			others = append(others, e)
		case e.Value.Kind == galgo.KindString && strings.EqualFold(string(e.Value.Data), "server_default"):
			c.configs[t.Config] = ""
		default:
			c.configs[t.Config], err = t.tune(e.Value)
		}
		if err != nil {
			return c, nil, invalidValue(e, err)
		}
	}
	return c, others, nil
}

// apply updates the configs of o, which has the other options of the request already. old is the topic before
// the request.
func (c *compactionChange) apply(o, old *TopicOptions) error {
	configs := maps.Collect(o.Configs.All)
	compacted := c.on || !c.off && old.Configs.Compacted()
	for _, t := range tuningOptions {
		switch value, given := c.configs[t.Config]; {
		case !given:
		case value == "":
			delete(configs, t.Config)
		case t.tunes(compacted, o.Configs.Tiered()):
			configs[t.Config] = value
		case t.tunes(false, true):
			return galgo.Errorf(galgo.CodeInvalidOptionValue, "option %q applies only with %s=true or %s", t.Option, galgo.OptionCompaction, galgo.OptionLocalRetention)
		default:
			return galgo.Errorf(galgo.CodeInvalidOptionValue, "option %q applies only with %s=true", t.Option, galgo.OptionCompaction)
		}
	}
	// A policy that a Kafka client has chosen stays unless the request concerns it.
	if compacted != old.Configs.Compacted() || compacted && (o.expiry != old.expiry || o.topicSize != old.topicSize) {
		setPolicy(configs, compacted, o.expiry != galgo.Never || o.topicSize != galgo.Never)
	}
	o.Configs = NewTopicConfigs(configs)
	if old.Configs.DeletesNothing() && !o.Configs.DeletesNothing() {
		// The old policy has turned these configs off. They would now delete messages, though the request has not asked for it.
		delete(configs, ConfigRetentionMs)
		delete(configs, ConfigRetentionBytes)
		o.Configs = NewTopicConfigs(configs)
	}
	switch {
	case o.Configs.LagsConflict(old.Configs):
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s is above %s", galgo.OptionCompactionMinLag, galgo.OptionCompactionMaxLag)
	case o.Configs.CheckSize() != nil:
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "the Kafka configs of the topic would take %d bytes together, want at most %d", len(o.Configs), o.Configs.sizeMax())
	}
	return nil
}

func setPolicy(configs map[string]string, compacted, limited bool) {
	switch {
	case !compacted:
		delete(configs, ConfigCleanupPolicy)
	case limited:
		configs[ConfigCleanupPolicy] = "compact,delete"
	default:
		configs[ConfigCleanupPolicy] = "compact"
	}
}

var configOptions = settingsWith(func(s *Setting) bool { return IsConfigOption(s.Option) })

// ShownExplicit returns the first options block of a response: the options that clients have set, sorted by key. Only a
// compacted or tiered topic has tuningOptions there, so the responses about all others have the bytes that earlier releases
// give them. The state machine caches such responses, and replicas compare their states.
func (o *TopicOptions) ShownExplicit() codec.Options {
	block := codec.Options(o.AppendExplicit(nil))
	var shown []galgo.Header
	for _, s := range configOptions {
		if value, isSet := s.OptionIn(o); isSet {
			shown = append(shown, galgo.Header{Key: galgo.StringValue(s.Option), Value: value})
		}
	}
	if shown == nil {
		return block
	}
	entries, _ := block.Entries() // AppendExplicit writes a well-formed block.
	return encodeSorted(append(entries, shown...))
}

// millisecondsFrom returns the parser of a duration of at least so many ms. Unlike for message_expiry, 0 does not
// stand for the default, because it is a valid lag.
func millisecondsFrom(least uint64) func(galgo.Value) (string, error) {
	return func(v galgo.Value) (string, error) {
		µs, err := sized(v, parseAge)
		switch {
		case err != nil:
			return "", err
		case µs == galgo.Never:
			return strconv.FormatInt(math.MaxInt64, 10), nil
		case µs%1000 != 0 || µs/1000 < least:
			return "", fmt.Errorf("%d µs, want whole milliseconds, at least %d", µs, least)
		}
		return strconv.FormatUint(µs/1000, 10), nil
	}
}

func parseAge(text string) (µs uint64, err error) {
	switch strings.ToLower(text) {
	case "0":
		return 0, nil
	case "never", "unlimited":
		return galgo.Never, nil
	}
	return galgo.ParseDuration(text)
}

func parseRatio(v galgo.Value) (string, error) {
	isFloat := (v.Kind == galgo.KindFloat32 || v.Kind == galgo.KindFloat64) && len(v.Data) == v.Kind.Width()
	if v.Kind != galgo.KindString && !isFloat {
		return "", wrongKind(v, "a float or text")
	}
	ratio, err := strconv.ParseFloat(v.String(), 64)
	if err != nil || !(ratio >= 0 && ratio <= 1) { // also refuses NaN
		return "", fmt.Errorf("%q, want a number from 0 to 1, such as 0.5", v)
	}
	return formatRatio(ratio), nil
}

// showRatio formats the number again, because a Kafka client may have sent more digits than a value holds.
func showRatio(k TopicConfigs, config string) galgo.Value {
	ratio, _ := strconv.ParseFloat(k.Get(config), 64) // It was validated when it was set.
	return galgo.StringValue(formatRatio(ratio))
}

func formatRatio(ratio float64) string { return strconv.FormatFloat(ratio, 'g', -1, 64) }
