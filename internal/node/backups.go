package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"galgo/internal/backup"
	"galgo/internal/backup/archive"
	"galgo/internal/backup/restore"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/layout"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// seriesWatchInterval is backup.Options.WatchInterval. Each look costs one request to the store.
const seriesWatchInterval = 20 * time.Second

// backups is this node's part in backups and restores.
type backups struct {
	holder    *backup.Holder
	scheduler *backup.Scheduler // nil without store.url
	restore   *restore.Service
}

// newBackups needs the open engine. It makes no request to the store, so that a node starts while the store is away.
func newBackups(n *Node) *backups {
	c, system, keys := &n.cfg, clock.System{}, n.tier.keys
	var peers backup.Cluster
	if n.cluster != nil {
		peers = n.cluster.services.Load().BackupPeers()
	}
	self, _ := c.Cluster.Self()
	b := &backups{holder: backup.NewHolder(n.engine.Cutter(), system)}
	b.holder.WatchDisk(n.space, n.log)
	var ownSeries func(context.Context) (archive.SeriesID, error)
	if c.Store.URL != "" && c.Backup.Interval > 0 {
		ownSeries = func(ctx context.Context) (archive.SeriesID, error) { return b.scheduler.OwnSeries(ctx) }
	}
	b.restore = restore.NewService(restore.Options{
		Node: self.Name, URL: c.Store.URL, OpenStore: (&lastStore{extras: n.extras, settings: c.Store}).open, Keys: keys, Rate: uint64(c.Store.Rate), Memory: c.JobMemory(),
		OwnSeries: ownSeries, ReadOnly: c.Store.ReadOnly, PartitionsMax: c.Metadata.PartitionsMax, Metadata: n.backend, Local: n.engine, Clock: system, Random: randomUint64, Log: n.log,
		LeadsMetadata: func() bool {
			leader, known := n.engine.MetadataLeader()
			return known && leader == peers.Self
		},
		Responsive: func(name string) bool {
			return n.cluster != nil && slices.ContainsFunc(n.cluster.nodes(), func(other config.Node) bool {
				return other.Name == name && peers.Responsive(membership.NodeID(other.ReplicaID))
			})
		},
	})
	if c.Store.URL == "" {
		return b
	}
	o := backup.Options{
		Store: n.tier.store, Keys: keys, Rate: uint64(c.Store.Rate), Memory: c.JobMemory(),
		Interval: c.Backup.Interval, Expiry: metadata.Expiry{KeepLast: uint32(c.Backup.KeepLast), KeepDaily: uint32(c.Backup.KeepDaily)},
		ClusterName: func() string { return n.resolved().ClusterName }, Release: n.version, Spend: n.engine.Replicas().Background().Spend, WatchInterval: seriesWatchInterval,
		ColdHold: c.Store.ColdDeletionDelay, ReadOnly: c.Store.ReadOnly,
		Metadata: n.engine, Forwarder: n.backend, Holder: b.holder, Cluster: peers, Clock: system, Random: randomUint64, Log: n.log,
	}
	o.Tier = func() backup.Tier { return n.tier.service }
	o.Host, _ = os.Hostname() // A manifest does without it.
	if n.owned != nil {
		o.Fingerprint = fingerprintOf(n.engine.Replicas().DiskID(), o.Host, c.System.Path)
	}
	b.scheduler = backup.NewScheduler(o)
	return b
}

// fingerprintOf takes the inode of a subdirectory, because the roots of all volumes have the same.
func fingerprintOf(id topology.DiskID, host, dir string) *backup.Fingerprint {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	inode := inodeOf(filepath.Join(dir, layout.Metadata))
	return &backup.Fingerprint{Disk: xxh3.Hash(id[:]), Files: uint32(inode ^ inode>>32), Location: uint32(xxh3.HashString(host + ":" + dir))}
}

// expiryFailure is backup.Scheduler.ExpiryFailure, also for a node without a store.
func (b *backups) expiryFailure() string {
	if b.scheduler == nil {
		return ""
	}
	return b.scheduler.ExpiryFailure()
}

// findSeries implements broker.Options.FindSeries. A node without a store evicts nothing.
func (b *backups) findSeries(series uint64, timeout time.Duration) error {
	if b.scheduler == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return b.scheduler.FindSeries(ctx, archive.SeriesID(series))
}

// confirmMount implements broker.Options.ConfirmMount.
func (b *backups) confirmMount() error {
	const timeout = 5 * time.Second // A client waits for it.
	if b.scheduler == nil {
		return errors.New("store.url is not set on this node")
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return b.scheduler.ConfirmMount(ctx)
}
