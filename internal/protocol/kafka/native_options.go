package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// nativeOptions are galgo's options in the declaration of a topic. Kafka's clients give none.
type nativeOptions struct {
	initial codec.Options
	// cleanup has those of retention, compaction and schema validation, which overlap with configs. They apply like an update.
	cleanup codec.Options
	compact bool
}

func parseNativeOptions(block codec.Options, level schema.Level) (n nativeOptions, _ error) {
	entries, err := block.Entries()
	if err != nil {
		return n, err
	}
	for _, e := range entries {
		key, to := e.Key.String(), &n.initial
		if schema.IsConfigOption(key) || key == galgo.OptionMessageExpiry || key == galgo.OptionMaxTopicSize {
			to = &n.cleanup
		}
		*to = schema.AppendOption(*to, key, e.Value)
		if key == galgo.OptionCompaction {
			alone, _ := schema.ParseTopicOptions(schema.AppendOption(nil, key, e.Value), 0) // applyCleanup reports a wrong value.
			n.compact = alone.Configs.Compacted()
		}
	}
	return n, schema.CheckOptionsLevel(block, level)
}

// applyCleanup refuses options that would undo a declared config.
func (n nativeOptions) applyCleanup(plan *topicPlan, declared []kmsg.CreateTopicsRequestTopicConfig, level schema.Level) apiError {
	if len(n.cleanup) == 0 {
		return apiError{}
	}
	updated, err := plan.options.UpdateAtLevel(n.cleanup, level)
	if err != nil {
		return newAPIError(kerr.InvalidConfig, "%s", detailOf(err))
	}
	before, after := shownConfigs(&plan.options, plan.partitions), shownConfigs(&updated, plan.partitions)
	for _, c := range declared {
		if before[c.Name] != after[c.Name] {
			return newAPIError(kerr.InvalidConfig, "%s=%s contradicts the other options, which make it %q; leave out one of them", c.Name, before[c.Name], after[c.Name])
		}
	}
	plan.options = updated
	return apiError{}
}
