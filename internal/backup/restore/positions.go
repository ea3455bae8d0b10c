package restore

import (
	"fmt"

	"galgo/internal/metadata"
)

// clusterPast is what a cluster knows of the offsets that it may have given out since a backup.
type clusterPast struct {
	last      metadata.Restore
	series    uint64 // of its own backups
	recovered bool   // from a lost majority, perhaps after the backup
	now       uint64 // µs
}

func pastOf(view *metadata.View, source *metadata.RestoreSource, now uint64) clusterPast {
	// A recovery starts a new series if the old one has more than the survivors.
	return clusterPast{view.Restore(), view.Backups().Series, view.HasLostNodes() && view.Backups().Series != source.Series, now}
}

// warnOfSkips returns a warning if the gap after a restore may not pass all offsets that consumers have read. The gap grows
// with the age of the last message, so an older state has led to a larger one; see partition.GapSize.
func (c clusterPast) warnOfSkips(source *metadata.RestoreSource) []string {
	var cause string
	switch {
	case source.AsStream != source.Stream || source.AsTopic != source.Topic: // No consumer has a position under the new name.
		return nil
	case c.now < source.Time:
		cause = fmt.Sprintf("the clock shows %s, which is before the time of the backup", formatMicros(c.now))
	case c.mayHaveRestoredOlder(source):
		cause = "an earlier restore may have taken the same topics further back"
	case c.recovered:
		cause = "galgo cluster recover may have taken the same topics further back"
	default:
		return nil
	}
	return []string{"new messages may get offsets that consumers have passed, because " + cause + ". Reset the positions that are kept outside galgo, or those consumers skip messages"}
}

func (c clusterPast) mayHaveRestoredOlder(source *metadata.RestoreSource) bool {
	overlap := func(a, b string) bool { return a == "" || b == "" || a == b }
	switch last := &c.last; {
	case source.Series == c.series && last.Ended <= source.Time: // The backup has the offsets of that restore.
		return false
	case last.Number > 1: // The metadata has only the last restore.
		return true
	default:
		return last.Phase == metadata.RestoreDone && last.Time < source.Time && overlap(last.AsStream, source.AsStream) && overlap(last.AsTopic, source.AsTopic)
	}
}
