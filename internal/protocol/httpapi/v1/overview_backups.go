package v1

import (
	"fmt"
	"time"

	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/metadata"
)

// A backup is overdue after this many intervals and this grace, as in the alert GalgoBackupTooOld.
const (
	backupIntervalsAlarm = 3
	backupGrace          = 30 * time.Minute
)

func (o *overview) checkBackups(b metadata.Backups, store *config.Store, interval time.Duration) {
	newest, exists := b.Newest()
	if o.BackupAt = timestamp(newest.Time); store.URL == "" {
		return
	}
	since, reason := o.StartedAt, "there is no complete backup"
	if exists {
		since = o.BackupAt
	}
	age := time.Duration(int64(o.Time)-int64(since)) * time.Microsecond
	if exists {
		reason = fmt.Sprintf("the newest backup is %v old, and backup.interval is %v", age.Round(time.Minute), interval)
	}
	const next = "galgo backup status shows the attempts, and galgo store check tests the store"
	if interval > 0 && age > backupIntervalsAlarm*interval+backupGrace {
		o.report(severityError, "backup_overdue", subject{}, reason, next)
	}
	if b.Failure.Number != 0 {
		o.report(severityWarning, "backup_failed", subject{}, "the last backup has failed: "+b.Failure.Reason, next)
	}
}

func (o *overview) checkRestore(q *broker.Query, view *metadata.View) {
	if r := view.Restore(); r.Delay != "" {
		o.report(severityWarning, "restore_delayed", subject{Node: r.DelayedNode}, "the restore waits: "+r.Delay,
			"it continues when the store is back; galgo store check tests the store, and galgo restore cancel ends the restore")
	}
	_, paused := view.CountRestored()
	if paused == 0 {
		return
	}
	var about subject
	for t := range view.PausedTopics() {
		if p, ok := view.Partition(t, 0); ok {
			about.addTopicOf(q, p.Group)
		}
	}
	o.report(severityWarning, "retention_paused", about, fmt.Sprint("restored topics that grow without a limit, because their retention is paused: ", paused),
		"check that their expiry and size limits keep what you need, then run galgo restore resume-retention")
}
