package importer

import (
	"strings"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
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
