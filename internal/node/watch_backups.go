package node

import (
	"context"
	"log/slog"
	"time"

	"galgo/internal/sys/clock"
)

const (
	// pausedCheckInterval is how often the disk is checked for topics whose retention is paused.
	pausedCheckInterval = 5 * time.Minute
	// pausedFreePercent is the free disk space below which they are reported.
	pausedFreePercent = 20
)

// addMetrics adds the metrics of backups and restores.
func (b *backups) addMetrics(n *Node) {
	if n.cfg.Store.URL != "" {
		n.metrics.WatchBackups(n.engine.View, n.cfg.Backup.Interval, b.expiryFailure)
	}
	n.metrics.WatchRestores(n.engine.View, func() (done, total uint64) {
		p := b.restore.Progress()
		return p.DoneBytes, p.TotalBytes
	})
}

// watchBackupDisks warns of a store on the device of the data, and then of paused retention until ctx ends.
func (n *Node) watchBackupDisks(ctx context.Context) {
	if n.owned == nil {
		return
	}
	// A mount that hangs must not keep the node from stopping.
	url, data := n.cfg.Store.URL, n.cfg.System.Path
	warning, _ := clock.Await(ctx, clock.System{}, time.Time{}, func(done func(string)) {
		go func() { done(SharedDeviceWarning(url, data)) }()
	})
	if warning != "" {
		n.log.Warn("store.url: " + warning)
	}
	every(ctx, pausedCheckInterval, func() {
		_, paused := n.engine.View().CountRestored()
		if free, total, err := n.owned.Free(); err == nil {
			warnOfPausedRetention(n.log, paused, free, total)
		}
	})
}

func warnOfPausedRetention(log *slog.Logger, topics int, free, total uint64) {
	if topics > 0 && free < total/100*pausedFreePercent {
		log.Warn("the disk is filling while retention is paused in restored topics, which ignore their expiry and size limits; "+
			"galgo restore resume-retention ends that", "topics", topics, "free_bytes", free)
	}
}
