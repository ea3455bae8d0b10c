package data

import (
	"errors"

	"galgo/internal/storage/segment"
)

// replayWriter writes segments while a start replays the WAL, so that the start keeps to the memory of a running shard; see
// unwrittenMax. Otherwise all batches since the checkpoint would be in memory at once, including the direct writes behind
// an unwritten batch. Its methods block.
type replayWriter struct {
	segments *segmentWriter
	cfg      *Config

	resident int64 // bytes in the tails of the groups that have been replayed
	// err ends the writes. Unless a sync has failed, the batches stay in memory, and the running shard retries and reports.
	err error
}

func (w *replayWriter) afterOp(g *dataGroup) {
	if g.machine.Store().Unwritten() > unwrittenMax {
		w.write(g)
	}
}

// afterGroup returns an error if a sync has failed.
func (w *replayWriter) afterGroup(g *dataGroup) error {
	if w.resident+residentBytes(g) > w.cfg.TailsBytes+unwrittenMax {
		w.write(g)
		g.machine.Store().Evict(0)
	}
	w.resident += residentBytes(g)
	if errors.Is(w.err, segment.ErrSync) {
		return w.err
	}
	return nil
}

func residentBytes(g *dataGroup) int64 {
	resident, _, _ := g.machine.Store().Usage().Load()
	return int64(resident)
}

// write need not wait as segmentWriter.runAnchored does, because replayed ops are durable in the WAL.
func (w *replayWriter) write(g *dataGroup) {
	store := g.machine.Store()
	if w.cfg.offline || w.segments.atFileLimit() || w.segments.host.LoadedVerdict(g.spec.ID).NeedsReplacement() {
		return
	}
	for w.err == nil && store.Unwritten() > 0 && w.leavesSpace(store.Unwritten()) {
		j := store.NextWrite(true)
		if j == nil {
			break
		}
		w.err = j.Run()
		store.WriteDone(j, w.err)
	}
	w.segments.countUnsynced(g, max(g.unsynced, store.Usage().Unsynced()))
}

// leavesSpace reports whether the shards that start later can still create a file for their WAL after a write.
func (w *replayWriter) leavesSpace(bytes uint64) bool {
	if w.cfg.Free == nil {
		return true
	}
	free, total, err := w.cfg.Free()
	return err != nil || total == 0 || free >= bytes+uint64(w.cfg.Shards+1)*uint64(w.cfg.WALFileSize)
}
