package metrics

import (
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
)

// WatchShard adds the metrics of a shard. read may block on the shard's event loop, and returns
// false when the loop has ended.
func (m *Metrics) WatchShard(name string, read func() (shard.Stats, bool)) {
	m.watch(&source{name: "shard_" + name, loop: true, read: func(s *samples) {
		if f, ok := read(); ok {
			s.addShard(name, &f)
		}
	}})
}

func (s *samples) addShard(name string, f *shard.Stats) {
	var leading, withoutPrimary, unreadable, behind, open, view float64
	full := oneIf(f.DiskFull)
	for i := range f.Groups {
		g := &f.Groups[i]
		if g.Moving { // It is behind by design, and has the metrics of the moves.
			continue
		}
		leading += oneIf(g.Primary)
		withoutPrimary += oneIf(!g.Led)
		unreadable += oneIf(!g.Readable)
		behind += float64(g.CommitMax - min(g.CommitMin, g.CommitMax))
		open += float64(g.Head - min(g.CommitMax, g.Head))
		view = max(view, float64(g.State.View))
		full = max(full, oneIf(g.DiskFull))
	}
	s.add(replicas, float64(len(f.Groups)), name)
	s.add(primaries, leading, name)
	s.add(leaderless, withoutPrimary, name)
	s.add(stale, unreadable, name)
	s.add(replicationLag, behind, name)
	s.add(uncommitted, open, name)
	s.add(highestView, view, name)
	s.add(diskFull, full, name)
	s.add(viewChanges, float64(f.ViewChanges), name)
	s.add(elections, float64(f.ElectionsWon), name)
	s.add(repairs, float64(f.Repairs), name)
	s.add(transfers, float64(f.Transfers), name)
	s.add(walBytes, float64(f.LogBytes), name)
	s.add(walLive, float64(f.LogLive), name)
	s.add(checkpointFailures, float64(f.CheckpointFailures), name)
	s.add(corruptionWaiting, float64(len(f.Findings.Unrepaired)), name)
	for i, kind := range corruption.Kinds {
		s.add(corruptionRepaired, float64(f.Findings.Repaired[i]), name, string(kind))
	}
	if f.TailsLimit > 0 {
		s.add(scrubEnded, float64(f.Scrub.Ended)/1e6, name)
		s.add(scrubBytes, float64(f.Scrub.Bytes), name)
		s.add(tailBytes, float64(f.Tails), name)
		s.add(tailMax, float64(f.TailsLimit), name)
		s.addCleaner(name, &f.Cleaner)
	}
}

func (s *samples) addCleaner(name string, c *shard.CleanerStats) {
	s.add(compactionPartitions, float64(c.Partitions), name)
	s.add(compactionPasses, float64(c.Passes), name)
	s.add(compactionFailures, float64(c.Failures), name)
	s.add(compactionRead, float64(c.BytesRead), name)
	s.add(compactionWritten, float64(c.BytesWritten), name)
	s.add(compactionRemoved, float64(c.Removed), name)
	s.add(compactionKeyless, float64(c.Keyless), name)
}

// Peer is the state of another node.
type Peer struct{ Connected, CatchingUp bool }

// WatchPeers adds the state of the other nodes. read returns it by node name.
func (m *Metrics) WatchPeers(read func() map[string]Peer) {
	m.watch(&source{name: "peers", read: func(s *samples) {
		for name, p := range read() {
			s.add(peerUp, oneIf(p.Connected), name)
			s.add(peerCatchingUp, oneIf(p.CatchingUp), name)
		}
	}})
}
