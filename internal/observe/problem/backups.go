package problem

import (
	"time"

	"galgo/internal/metadata"
)

// A backup is overdue after this many intervals and this grace.
const (
	backupIntervalsAlarm = 3
	BackupGrace          = 30 * time.Minute
)

// CheckBackups is for a node that has a store. An interval of 0 means that backups are made only on request. idle is the
// last time at which the cluster had nothing to back up.
func (l *List) CheckBackups(b metadata.Backups, interval time.Duration, started, idle, now time.Time) {
	newest, exists := b.Newest()
	age, allowed := now.Sub(time.UnixMicro(int64(newest.Time))), backupIntervalsAlarm*interval+BackupGrace
	switch {
	case interval == 0, now.Sub(idle) < BackupGrace: // The first backup after that needs its time.
	case exists && age > allowed:
		l.Add(BackupOverdue, "", "the newest backup is %v old, and backup.interval is %v", age.Round(time.Minute), interval)
	case !exists && now.Sub(started) > allowed:
		l.Add(BackupOverdue, "", "there is no complete backup")
	}
	if b.Failure.Number != 0 {
		l.Add(BackupFailed, "", "the last backup has failed: %s", b.Failure.Reason)
	}
}

// seriesLeftNotice is how long a series that was given up is reported. It outlasts a weekend.
const seriesLeftNotice = 72 * time.Hour

// CheckLeftSeries is for the node that has given up a series of backups some time ago.
func (l *List) CheckLeftSeries(reason string, ago time.Duration) {
	if ago < seriesLeftNotice {
		l.Add(SeriesLeft, "", "the backups continue in a new series, because %s", reason)
	}
}
