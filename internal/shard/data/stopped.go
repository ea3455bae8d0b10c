package data

import (
	"errors"
	"fmt"

	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/overlay"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Stopped is the data directory of a stopped node.
type Stopped struct {
	Disk     disk.Disk
	Vault    *cipher.Vault
	Identity superblock.Identity
	Shards   int
}

// RepairLogs repairs the logs of a stopped node from the directories of other stopped nodes, as a
// running cluster would. It returns the repairs. It changes only corrupt logs, and skips logs that
// startup would refuse.
func RepairLogs(s Stopped, others []Stopped) (repaired []corruption.Finding, err error) {
	sources := logSources{replicas: others, open: map[[2]uint32]*stoppedLog{}}
	defer sources.close()
	for i := -1; i < s.Shards && err == nil; i++ {
		var more []corruption.Finding
		more, err = s.repairLog(uint32(i), &sources) // -1 converts to datadir.MetadataShard
		repaired = append(repaired, more...)
	}
	return repaired, err
}

// stoppedLog is an opened log of a stopped node, with access to its direct writes.
type stoppedLog struct {
	*bodyStore
	found *wal.Recovered
}

func (s Stopped) openLog(d disk.Disk, shard uint32) (*stoppedLog, error) {
	cfg := &Config{Disk: d, Vault: s.Vault, Files: segment.NewFileCache(d, 1)}
	bodies, found, err := openBodyStore(cfg, datadir.LogDir(shard), wal.Options{
		Vault: s.Vault, Cluster: s.Identity.Cluster, Replica: s.Identity.Replica, Shard: shard, Repairable: true,
	})
	if err != nil {
		return nil, err
	}
	return &stoppedLog{bodies, found}, nil
}

// peekLog opens a WAL without changing its directory. It returns nil if the WAL cannot be opened.
func (s Stopped) peekLog(shard uint32) *stoppedLog {
	l, _ := s.openLog(overlay.New(s.Disk), shard)
	return l
}

func (l *stoppedLog) close() error {
	l.cfg.Files.Close()
	return l.log.Close()
}

// holes lists the corrupt bodies in the WAL and in direct writes. It skips direct writes whose file
// is missing, because the segment may have been deleted.
func (l *stoppedLog) holes() []wal.Hole {
	holes := l.found.Holes
	for _, g := range l.found.Groups {
		for _, p := range l.log.DirectOpsAbove(g.Group, 0) {
			if _, err := l.log.Read(g.Group, p.Op); errors.Is(err, segment.ErrCorrupt) {
				id, _ := l.log.Identity(g.Group, p.Op)
				holes = append(holes, wal.Hole{File: corruptFile(err), Group: g.Group, Op: p.Op, Identity: id})
			}
		}
	}
	return holes
}

func (s Stopped) repairLog(shard uint32, sources *logSources) (repaired []corruption.Finding, err error) {
	l := s.peekLog(shard)
	if l == nil {
		return nil, nil
	}
	holes := l.holes()
	if err := l.close(); err != nil || len(holes)+len(l.found.Restored) == 0 {
		return nil, err
	}
	if l, err = s.openLog(s.Disk, shard); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.close()) }()
	repaired = replica.RestoredHeaders(l.found)
	for _, h := range holes {
		p := sources.find(h)
		if id, _ := l.log.Identity(h.Group, h.Op); p == nil || id != h.Identity || h.Op < l.log.First(h.Group) {
			continue
		}
		if err := l.rewrite(p); err != nil {
			return repaired, err
		}
		repaired = append(repaired, corruption.Finding{Kind: corruption.InLog, Group: h.Group, File: h.File, Detail: fmt.Sprintf("op %d was copied from another directory", h.Op)})
	}
	return repaired, nil
}

// logSources opens the logs of other replicas on demand.
type logSources struct {
	replicas []Stopped
	open     map[[2]uint32]*stoppedLog // by replica and shard; nil if the WAL cannot be opened
}

func (s *logSources) find(h wal.Hole) *vsr.Prepare {
	for i, r := range s.replicas {
		key := [2]uint32{uint32(i), datadir.MetadataShard}
		if h.Group != vsr.MetadataGroup {
			key[1] = uint32(uint64(h.Group) % uint64(max(r.Shards, 1)))
		}
		if _, tried := s.open[key]; !tried {
			s.open[key] = r.peekLog(key[1])
		}
		if l := s.open[key]; l != nil {
			if p, err := l.log.Read(h.Group, h.Op); err == nil && p.Identity == h.Identity {
				return &p
			}
		}
	}
	return nil
}

func (s *logSources) close() {
	for _, l := range s.open { // order-free: nothing is written
		if l != nil {
			_ = l.close()
		}
	}
}
