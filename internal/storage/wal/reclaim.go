package wal

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// carryBatch bounds the records in one write of Reclaim.
const carryBatch = 1024

// Reclaim frees the files below the lowest unreleased op. It keeps up to FilesSpare of them as
// spares and removes the rest. It first rewrites the records that groups still need from these
// files at the end of the log. It does nothing while the oldest file is needed.
//
// After any error but ErrPoisoned, Reclaim can be retried.
func (l *Log) Reclaim() error {
	if err := l.Retire(); err != nil {
		return err
	}
	return l.Free()
}

// Retire durably notes in the log that the files below the lowest unreleased op are no longer
// needed; Free then frees them. Reclaim does both. Only the writer may call Retire.
func (l *Log) Retire() error {
	l.freeing.Lock()
	defer l.freeing.Unlock()
	if err := l.finish(); err != nil { // otherwise an old state record could be rewritten after a newer one
		return err
	}
	low := l.lowest()
	if l.oldest() >= low {
		return nil
	}
	recs, err := l.carry(low)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(recs, carryBatch) { // Staging them would revive a group that was forgotten meanwhile.
		if err := l.writeStaged(chunk, false); err != nil {
			return err
		}
	}
	if err := l.Sync(); err != nil {
		return err
	}
	// The rewritten records are synced first, so that the mark's sync marker covers them: their
	// only other copy is about to be freed. neededFrom is set before the mark is written. Nothing
	// below low is needed from here on, and if this mark fails, a later one may record that.
	l.neededFrom = low
	if err := l.writeMark(true); err != nil {
		return err
	}
	l.retiredBelow = low
	return nil
}

// Free recycles or removes the files that Retire has marked as no longer needed. It may run
// concurrently with writes.
func (l *Log) Free() error {
	l.freeing.Lock()
	defer l.freeing.Unlock()
	for l.leftover != "" || l.oldest() < l.retiredBelow {
		if err := l.poisoned(); err != nil {
			return err
		}
		if err := l.freeOldest(); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) oldest() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.files[0].sequence
}

// lowest returns the first file with an op that is not released, or the current file if
// there is no such op.
func (l *Log) lowest() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	low := l.files[len(l.files)-1].sequence
	for _, g := range l.groups {
		if len(g.entries) > 0 {
			low = min(low, g.entries[0].at.file)
		}
	}
	return low
}

// carried lists the records that a group still needs from the files that will be freed.
type carried struct {
	group vsr.GroupID
	op    vsr.Op // of the floor; 0 if none is needed
	floor entry
	kept  kept
	state location // file 0 if none is needed
}

// carry returns the records to write before the files below low are freed. They are sorted by
// group, so that equal logs have equal bytes.
func (l *Log) carry(low uint64) (recs []Record, err error) {
	l.mu.RLock() // A group that is forgotten from here on stays pending, so its carried records precede its KindForget.
	for _, id := range slices.Sorted(maps.Keys(l.pendingForgets)) {
		recs = append(recs, Record{Kind: KindForget, Group: id})
	}
	l.mu.RUnlock()
	for _, n := range l.needs(low) {
		if n.op > 0 {
			h, err := l.floorHeader(n)
			if err != nil {
				return nil, err
			}
			recs = append(recs, Record{Kind: KindFloor, Group: n.group, Header: h})
		}
		if n.state.file > 0 {
			state, err := l.readState(n)
			if err != nil {
				return nil, err
			}
			recs = append(recs, Record{Kind: KindState, Group: n.group, State: state})
		}
	}
	return recs, nil
}

// needs lists the records to rewrite, by group. It does no I/O, so that the index is not locked
// during reads.
func (l *Log) needs(low uint64) []carried {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var all []carried
	for _, id := range slices.Sorted(maps.Keys(l.groups)) {
		g := l.groups[id]
		n := carried{group: id, kept: g.kept}
		if g.needsFloor(low) {
			n.op, n.floor = g.base, entry{g.baseID, g.baseAt}
		}
		if g.state.file < low {
			n.state = g.state
		}
		if n.op > 0 || n.state.file > 0 {
			all = append(all, n)
		}
	}
	return all
}

// needsFloor reports whether the group needs a new floor record. That is so if it will not start at
// op 1 without the files below low, and no floor record for its base will remain. A floor below the
// base is not enough, because the ops between the two may be freed.
func (g *group) needsFloor(low uint64) bool {
	return g.base > 0 && g.bornFile < low && (g.floorEntry.at.file < low || g.floorOp != g.base)
}

func (l *Log) floorHeader(n carried) (*vsr.Header, error) {
	f := l.fileOf(n.floor.at)
	p, err := l.readAt(f, n.floor.at, true)
	if h := n.kept.floor; err != nil && h != nil && h.Identity == n.floor.id {
		return h, nil
	}
	if err == nil && p.Identity != n.floor.id {
		err = fmt.Errorf("%w: op %d is %v, want %v", errPayload, p.Op, p.Identity, n.floor.id)
	}
	if err != nil {
		return nil, readError(f, n.floor.at, n.group, n.op, err)
	}
	return &p.Header, nil
}

func (l *Log) readState(n carried) ([]byte, error) {
	f := l.fileOf(n.state)
	r, b, err := readFrame(f, n.state, n.state.size)
	if err != nil && n.kept.state != nil {
		return n.kept.state, nil
	}
	if err == nil && (r.kind != KindState || r.group != n.group) {
		err = fmt.Errorf("%w: %v of group %d, want the state of group %d", errPayload, r.kind, r.group, n.group)
	}
	if err != nil {
		return nil, readError(f, n.state, n.group, 0, err)
	}
	return b[frameSize:], nil
}

// withForgets returns the records, preceded by a KindForget for each forgotten group that they begin again.
func (l *Log) withForgets(recs []Record) []Record {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var forgets []Record
	for i := 0; i < len(recs) && len(l.pendingForgets) > 0; i++ {
		if _, pending := l.pendingForgets[recs[i].Group]; pending && recs[i].Kind == KindState {
			forgets = append(forgets, Record{Kind: KindForget, Group: recs[i].Group})
		}
	}
	if forgets == nil {
		return recs
	}
	return append(forgets, recs...)
}

// freeOldest recycles or removes the first file. That is durable before the next file is freed, so
// that a crash never leaves a gap.
func (l *Log) freeOldest() error {
	if l.leftover != "" {
		return l.remove(l.leftover)
	}
	l.mu.Lock()
	f := l.files[0]
	l.files = l.files[1:]
	l.mu.Unlock()
	f.readers.Lock() // waits for readers; new ones no longer find the file
	defer f.readers.Unlock()
	l.removeHeads(f.sequence)
	if l.spareCount() < l.o.FilesSpare && f.size == l.o.FileSize && !l.isExpired(f) {
		return l.recycle(f)
	}
	if err := f.f.Close(); err != nil {
		return l.poison(err)
	}
	return l.remove(f.name)
}

// remove durably removes a freed file. On btrfs even that can fail on a full disk; the next Free
// then retries it first.
func (l *Log) remove(name string) error {
	l.leftover = name
	if err := l.d.Remove(name); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return l.poisonUnlessFull(err)
	}
	l.leftover = ""
	if err := l.d.SyncDir(l.dir); err != nil {
		return l.poison(err)
	}
	return nil
}

// recycle makes a freed file the last spare. Its old records stay in it, but they carry the old
// sequence number, so recovery cannot mistake them for new ones. If the disk is too full to recycle
// the file, it is removed.
func (l *Log) recycle(f *file) error {
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	temp := l.fileName(f.sequence, tempSuffix) // the name is unique, so the file can wait under it for its removal
	raw, err := l.renameToTemp(f, temp)
	if Full(err) {
		return l.remove(f.name)
	}
	if err != nil {
		return l.poison(err)
	}
	s, err := l.adopt(raw, temp, l.nextSequence, f.size)
	if Full(err) {
		return l.remove(temp) // adopt may have failed to remove it
	}
	if err != nil {
		return err
	}
	s.generation = f.generation
	l.spares = append(l.spares, s)
	l.nextSequence++
	return nil
}
