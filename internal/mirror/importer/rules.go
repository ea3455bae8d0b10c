package importer

import (
	"strings"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
)

// topicRules is what the partitions of a topic need from the metadata.
type topicRules struct {
	following, repartition bool
	tombstoneRetention     uint64 // µs; galgo.Never without compaction
}

func rulesOf(mirrored *mirrors.Topic, t *metadata.Topic) *topicRules {
	r := &topicRules{mirrored.Phase == mirrors.Following && mirrored.Gone == 0, IsRepartitionTopic(mirrored.Name, t), galgo.Never}
	if compaction, ok := t.Options.Configs.CompactionRules(); ok {
		r.tombstoneRetention = compaction.TombstoneRetention
	}
	return r
}

// LacksKeyNotes reports whether the source knows more about hidden keys than the topic of a copy, whose configs are read only now
// and then. An ordered queue could then not tell the order of the records.
func LacksKeyNotes(view *metadata.View, group uint64, there source.KeyNotes) bool {
	if !there.MayHide || !view.Level().Has(schema.SettledKeys) {
		return false
	}
	p, exists := view.PartitionOf(group)
	if !exists {
		return false
	}
	t, exists := view.TopicOf(p)
	return exists && (!t.Options.Configs.MayHideKeys() || t.Options.HiddenKeysMovedAt() < there.MovedAt)
}

// IsRepartitionTopic recognises the topics from which Kafka Streams deletes what it has processed, every 30 s. They have no
// retention or compaction, so no other record can vanish from them (M8).
func IsRepartitionTopic(name string, t *metadata.Topic) bool {
	if t.Options.Limits(t.Partitions, false).Any() || t.Options.Configs.Compacted() {
		return false
	}
	if name = strings.ToLower(name); strings.HasSuffix(name, "-topic") { // of a join by a foreign key
		return strings.Contains(name, "-subscription-registration-") || strings.Contains(name, "-subscription-response-")
	}
	return strings.HasSuffix(name, "-repartition")
}
