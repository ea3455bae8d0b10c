package node

import (
	"context"
	"log/slog"
	"time"
)

const (
	// pausedCheckInterval is how often the disk is checked for topics whose retention is paused.
	pausedCheckInterval = 5 * time.Minute
	// pausedFreePercent is the free disk space below which they are reported.
	pausedFreePercent = 20
)

// watchBackups adds the metrics of backups and restores, and warns of paused retention until work ends.
func (n *Node) watchBackups(work context.Context) {
	if n.cfg.Store.URL != "" {
		n.metrics.WatchBackups(n.engine.View, n.cfg.Backup.Interval)
	}
	n.metrics.WatchRestores(n.engine.View, func() (done, total uint64) {
		p := n.backups.restore.Progress()
		return p.DoneBytes, p.TotalBytes
	})
	if n.owned == nil {
		return
	}
	go every(work, pausedCheckInterval, func() {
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
