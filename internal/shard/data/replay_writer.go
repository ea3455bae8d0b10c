package data

import (
	"errors"

	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
)

// replayWriter writes segments while a start replays the WAL, so that the start keeps to the limits of a running shard:
// unwrittenMax for a group, and that of the tail cache for all. Otherwise all batches since the checkpoint would be in
// memory at once, including the direct writes behind an unwritten batch. Its methods block.
type replayWriter struct {
	segments *segmentWriter
	memory   *tailCache
	cfg      *Config

	// err ends the writes. Unless a sync has failed, the batches stay in memory, and the running shard retries and reports.
	err error
}

func (w *replayWriter) afterOp(g *dataGroup) {
	if int64(g.machine.Store().Unwritten()) > min(unwrittenMax, w.memory.all.limit) {
		w.write(g)
	}
}

// afterGroup returns an error if a sync has failed.
func (w *replayWriter) afterGroup(g *dataGroup) error {
	if w.memory.measure(g); w.memory.all.bytes > w.memory.all.limit {
		w.write(g)
		g.machine.Store().Evict(0)
		w.memory.measure(g)
	}
	if errors.Is(w.err, segment.ErrSync) {
		return w.err
	}
	return nil
}

// write need not wait as segmentWriter.runAnchored does, because replayed ops are durable in the WAL.
func (w *replayWriter) write(g *dataGroup) {
	if w.cfg.offline || w.segments.host.LoadedVerdict(g.spec.ID).NeedsReplacement() {
		return
	}
	store := g.machine.Store()
	for w.err == nil && store.Unwritten() > 0 && store.WriteDue(true) && w.leavesSpace(store.Unwritten()) {
		job, done := w.segments.beginWrite(g, true)
		w.err = job()
		done(w.err)
	}
}

// leavesSpace reports whether the shards that start later can still create a file for their WAL after a write.
func (w *replayWriter) leavesSpace(bytes uint64) bool {
	return w.cfg.Space.Check(space.Replay, bytes+uint64(w.cfg.Shards+1)*uint64(w.cfg.WALFileSize)) == nil || w.cfg.Space.CoversStart()
}
