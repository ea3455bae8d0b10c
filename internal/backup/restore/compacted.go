package restore

import (
	"fmt"
	"strconv"
	"strings"

	"galgo/internal/api/topicname"
)

// compactedNamedMax bounds the topics that get a warning of their own, and the partitions that each names.
const compactedNamedMax = 10

// intactUntil reports whether compaction has rewritten messages that a point in time takes from the later backup. It may
// have removed values that were the newest then. The result is the time of the last batch before those, or 0.
func (t *Task) intactUntil() (µs uint64, compacted bool) {
	if t.Until == 0 {
		return 0, false
	}
	for e := range t.extents(0) {
		if e.source == t.From && e.segment.Edition > 0 {
			return µs, true
		}
		µs = e.Last.Time
	}
	return 0, false
}

// warnOfCompaction names the partitions that may not reach the point in time, and the time that they do reach.
func (p *plan) warnOfCompaction(c choice) (warnings []string) {
	for _, topic := range p.topics {
		var ids []string
		reached := uint64(c.until.UnixMicro())
		for id, task := range topic.tasks {
			if µs, compacted := task.intactUntil(); compacted {
				if task.Earlier != nil {
					µs = max(µs, uint64(c.earlier.Time.UnixMicro()))
				}
				ids, reached = append(ids, strconv.Itoa(id)), min(reached, µs)
			}
		}
		if len(ids) == 0 {
			continue
		}
		effect := "may lack keys that were written again after the requested time"
		if reached > 0 {
			effect = fmt.Sprintf("is complete only up to %s, and may have older values than at the requested time", formatMicros(reached))
		}
		warnings = append(warnings, fmt.Sprintf("topic %q %s, because partition %s was compacted before backup %v",
			topicname.Join(topic.Stream, topic.Name), effect, strings.Join(shortened(ids, "and %d more"), ", "), c.from.ID))
	}
	return shortened(warnings, "%d more compacted topics may have older values too")
}

func shortened(list []string, more string) []string {
	if len(list) <= compactedNamedMax {
		return list
	}
	return append(list[:compactedNamedMax], fmt.Sprintf(more, len(list)-compactedNamedMax))
}
