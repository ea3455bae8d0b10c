package topics

import (
	"strconv"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/units"
	"galgo/internal/metadata/schema"
)

// CreationOptions returns what creates a topic with the same behaviour, by the names of options where those say all.
// settings has what Iggy's clients do not see, and the other arguments what they do.
func CreationOptions(explicit, derived []galgo.Header, age, size uint64, settings []adminapi.TopicSetting) map[string]string {
	all := map[string]string{}
	for i, options := range [][]galgo.Header{derived, explicit} {
		for _, o := range options {
			s := schema.SettingOf(o.Key.String())
			// An enforce_fsync that nobody has set is shown as false, which would turn syncs off.
			if s.Effect != "" && (i == 1 || s.Option != galgo.OptionEnforceFsync) {
				all[s.Option] = optionText(s, o.Value)
			}
		}
	}
	// The options repeat what an update has sent, which may be a request to leave the limit as it is.
	all[galgo.OptionMessageExpiry], all[galgo.OptionMaxTopicSize] = units.ShortAge(age), units.ShortSize(size)
	fixed, _ := strconv.ParseUint(all[galgo.OptionSegmentSize], 10, 64)
	if fixed > size { // An update may lower the limit so far. A new topic gets segments that fit it.
		delete(all, galgo.OptionSegmentSize)
	}
	declared, follows, segmentSize := false, "", units.Limit(fixed)
	for _, s := range settings {
		_, isOption := all[schema.SettingOf(s.Name).Option]
		switch {
		case s.Name == schema.ConfigFollowDefaults:
			follows = s.Value
			continue
		case s.Origin == string(OriginDefault) || !schema.IsConfigName(s.Name):
			continue
		case s.Name == schema.ConfigRetentionBytes && s.Value != "unlimited": // The option has only the sum.
			delete(all, galgo.OptionMaxTopicSize)
			if all[galgo.OptionCompaction] == "true" { // That alone would turn the config off.
				delete(all, galgo.OptionCompaction)
				all[schema.ConfigCleanupPolicy] = "compact,delete"
			}
		case s.Name == schema.ConfigCompression:
			delete(all, galgo.OptionCompressionAlgorithm)
		case s.Name == schema.ConfigCleanupPolicy && s.Value != "", isOption, s.Name == schema.ConfigSegmentBytes && s.Value == segmentSize:
			continue
		}
		all[s.Name], declared = s.Value, true
	}
	if declared && follows != "" { // A topic that is created with a config would take the defaults of the cluster.
		all[schema.ConfigFollowDefaults] = follows
	}
	return all
}

// optionText gives a time its unit, without which no request takes it.
func optionText(s *schema.Setting, value galgo.Value) string {
	µs, err := value.Uint64()
	if err != nil || s.Unit != schema.UnitAge {
		return value.String()
	}
	return units.ShortAge(µs)
}
