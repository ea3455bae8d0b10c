package mirror

import (
	"fmt"
	"maps"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/mirror/source"
)

// omissionsOfUngrouped names the topics in which a galgo source has offsets of consumers without a group. Only the logs of its
// partitions have those, so no round can read them with the commits.
func omissionsOfUngrouped(partitions []source.Partition, ends []source.End) (omissions []adminapi.MirrorOmission) {
	byTopic := map[string]uint64{}
	for i, e := range ends {
		if e.Ungrouped > 0 {
			byTopic[partitions[i].Topic] += uint64(e.Ungrouped)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		reason := fmt.Sprintf("Iggy's consumers without a group have stored %d in this topic, and would begin again at the first message; "+
			"note those offsets, remove them at the source with galgo offset delete, and store them here after the promotion", byTopic[topic])
		omissions = append(omissions, adminapi.MirrorOmission{Kind: omittedOffsets, Name: topic, Reason: reason})
	}
	return omissions
}
