package segment

import (
	"errors"
	"io"
	"slices"

	"galgo/internal/message/compression"
	"galgo/internal/sys/buffer"
)

// timeSearch narrows Plan.Times within one segment. If it cannot read a file, it leaves the range as it is: the read of those
// messages then meets the fault, and has it repaired.
type timeSearch struct {
	plan      *Plan
	notBefore int64
	span      span       // Unlike in a read, its memIndex also has the entries of unwritten records.
	end       indexEntry // stands for the entry after the last
	isSettled bool       // the segment is sealed and synced
	expander  compression.Expander
}

func (st *Store) newTimeSearch(s *segment, notBefore int64, p *Plan) *timeSearch {
	t := &timeSearch{plan: p, notBefore: notBefore, span: s.span(st.tail.fileEnd(s), st.tail.hiddenUnwritten(), st.rewriter.tail.unwritten())}
	t.span.memIndex = slices.Clip(s.memIndex)
	if !s.salvageable { // Its file is read instead, also while the object store is away.
		t.span.cold = p.cold.add(s)
	}
	t.end = indexEntry{offset: s.next(), pos: s.size, newest: boundOf(s.times.interval)}
	t.isSettled = s.sealed && len(s.memIndex) == 0 && t.span.end == s.size
	return t
}

func (t *timeSearch) entries() uint32 { return t.span.onDisk + uint32(len(t.span.memIndex)) }

// pass records that the messages below an offset are too old.
func (t *timeSearch) pass(below uint64, newest int64) {
	r := &t.plan.Times
	r.From, r.Passed = max(r.From, below), max(r.Passed, newest)
}

// run fails only with a *Pending or an error of the object store.
func (t *timeSearch) run() error {
	if t.span.cold > 0 {
		return t.searchCold()
	}
	times, pages := &t.span.seg.times, pagesOf(t.entries())
	for page := uint32(0); ; page++ {
		var passed int64
		page, passed = times.passPages(page, pages, t.notBefore)
		t.pass(0, passed)
		if page == pages {
			t.pass(t.end.offset, passed)
			return nil
		}
		if t.searchPage(page) {
			return nil
		}
	}
}

// searchPage reports whether the search has to stop at a page.
func (t *timeSearch) searchPage(page uint32) (stop bool) {
	entries, err := t.readPage(page)
	if err != nil {
		return true
	}
	r, end := &t.plan.Times, entries[len(entries)-1].offset
	if end <= r.From {
		return false
	}
	hasRead := t.learn(page, entries)
	if end < t.end.offset || t.isSettled {
		newest := int64(compression.NoTime)
		for _, e := range entries[1:] {
			newest = max(newest, e.newest.ms())
		}
		t.span.seg.times.setPage(page, newest)
	}
	t.pass(entries[0].offset, compression.NoTime)
	for _, e := range entries[1:] {
		switch {
		case e.offset <= r.From:
		case e.newest.ms() >= t.notBefore:
			r.To = e.offset
			return true
		default:
			t.pass(e.offset, e.newest.ms())
		}
	}
	if hasRead { // The caller looks at its deadline, and asks again.
		r.To = r.From
	}
	return hasRead
}

// readPage returns the entries that begin the intervals of a page, and the one that ends the last. It rebuilds a corrupt index.
func (t *timeSearch) readPage(page uint32) ([]indexEntry, error) {
	s := &t.span
	from, to := page*pageIntervals, min((page+1)*pageIntervals+1, t.entries())
	entries, err := t.readEntries(min(from, s.onDisk), min(to, s.onDisk))
	if errors.Is(err, errIndex) {
		entries, err = t.rebuildEntries(from, min(to, s.onDisk))
	}
	entries = append(entries, s.memIndex[max(from, s.onDisk)-s.onDisk:max(to, s.onDisk)-s.onDisk]...)
	if to-from <= pageIntervals {
		entries = append(entries, t.end)
	}
	return entries, err
}

func (t *timeSearch) seed() uint32 { return t.span.seg.indexIdentity(t.plan.cfg.IndexInterval).seed() }

func (t *timeSearch) readEntries(from, to uint32) ([]indexEntry, error) {
	entries := make([]indexEntry, 0, pageIntervals+1)
	if from == to {
		return entries, nil
	}
	f, err := t.plan.open(t.span.seg, t.span.seg.indexName)
	if errors.Is(err, ErrStale) {
		return nil, err
	}
	if err != nil {
		return nil, errIndex
	}
	defer f.Close()
	b, seed := make([]byte, indexPos(to)-indexPos(from)), t.seed()
	_, _ = f.ReadAt(b, indexPos(from)) // Bytes that are not read stay zero, and fail their checksum.
	for stored := range slices.Chunk(b, indexEntrySize) {
		e, err := decodeIndexEntry(stored, seed, from+uint32(len(entries)))
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// rebuildEntries is readEntries after Plan.rebuildIndex.
func (t *timeSearch) rebuildEntries(from, to uint32) ([]indexEntry, error) {
	s := &t.span
	log, err := t.plan.open(s.seg, s.seg.logName)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	s.seg.indexMu.Lock()
	defer s.seg.indexMu.Unlock()
	entries, err := t.readEntries(from, to)
	if !errors.Is(err, errIndex) {
		return entries, err
	}
	entries, err = t.plan.replaceIndex(s, log)
	if err != nil || len(entries) < int(to) {
		return nil, errors.Join(errIndex, err)
	}
	return entries[from:to], nil
}

// learn reads the synced intervals of a page whose times are unknown, and reports whether there were any.
func (t *timeSearch) learn(page uint32, entries []indexEntry) (hasRead bool) {
	s, first := &t.span, page*pageIntervals
	synced := entries[:min(uint32(len(entries)), s.onDisk-min(s.onDisk, first))]
	unknown := synced
	if t.isSettled { // The last interval has no entry, so its time stays in memory.
		unknown = entries
	}
	if len(unknown) == 0 || !slices.ContainsFunc(unknown[1:], func(e indexEntry) bool { return e.newest == unknownBound }) {
		return false
	}
	log, err := t.plan.open(s.seg, s.seg.logName)
	if err != nil {
		return false
	}
	defer log.Close()
	window, changed := reusedWindow{use: buffer.Serve, wait: turnWait}, false
	for i := 1; i < len(unknown); i++ {
		if unknown[i].newest == unknownBound {
			unknown[i].newest = t.readInterval(log, unknown[i-1], unknown[i].pos, &window)
			changed = changed || i < len(synced) && unknown[i].newest != unknownBound
		}
	}
	if changed && t.plan.cfg.indexesTimes() {
		t.writeEntries(first+1, synced[1:])
	}
	return true
}

func (t *timeSearch) readInterval(log io.ReaderAt, from indexEntry, end uint64, window *reusedWindow) timeBound {
	cfg, s := t.plan.cfg, t.span.seg
	w := walker{
		seg: s, file: log, partition: uint64(cfg.Partition), pos: from.pos, end: end, next: from.offset, time: from.time - 1,
		encryptor: cfg.encryptor(s.generation), readSize: windowMax, buffer: window.take,
	}
	t.plan.Times.Scanned += end - from.pos
	newest := int64(compression.NoTime)
	for from.pos < end {
		b, _, err := w.record()
		if err == nil && b == nil {
			return boundOf(newest)
		}
		if err == nil {
			b, err = w.decrypt(b)
		}
		if err != nil {
			break
		}
		newest = max(newest, t.expander.NewestTime(b))
	}
	return unknownBound
}

// writeEntries overwrites entries with others that differ only in their times. Either form is right, and an entry that a crash has
// torn is rebuilt, so this needs no sync. After an error the next process reads the intervals again.
func (t *timeSearch) writeEntries(number uint32, entries []indexEntry) {
	s, cfg := t.span.seg, t.plan.cfg
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	if s.filesAreStale() {
		return
	}
	f, err := cfg.Files.acquire(s.indexName)
	if err != nil {
		return
	}
	defer f.release()
	_ = f.WriteAt(cfg.appendEntries(nil, t.seed(), number, entries), indexPos(number))
}

// searchCold passes over the blocks of an evicted segment. Their notes let the search go on after each wait for the object store.
func (t *timeSearch) searchCold() error {
	p, s := t.plan, &t.span
	if p.Cold == nil {
		return new(Pending)
	}
	for r := &p.Times; r.From < t.end.offset; {
		step := coldStep{sum: p.cold.segments[s.cold-1].Upload.Sum, offset: r.From, isOfTimes: true}
		note, isNoted := p.Cold.Notes().get(step)
		if !isNoted {
			err := p.takeBlock(s, r.From, 0, false)
			if err != nil {
				return err
			}
			r.Scanned += uint64(len(p.cold.block.Batches))
			note = coldNote{offset: p.cold.block.Next, newest: t.newestIn(&p.cold.block)}
			if note.offset <= r.From {
				return nil
			}
			p.Cold.Notes().put(step, note)
		}
		if note.newest >= t.notBefore {
			r.To = note.offset
			return nil
		}
		t.pass(note.offset, note.newest)
		if !isNoted {
			p.Cold.Advance(p.cold.block, note.offset, p.cold.segments[s.cold-1:])
		}
	}
	return nil
}

func (t *timeSearch) newestIn(block *ColdBlock) int64 {
	newest := int64(compression.NoTime)
	for rest, offset := block.Batches, block.First; offset < block.Next; {
		b, head, err := cutCold(rest, offset)
		if err != nil || b.ValidateStored() != nil {
			return compression.AnyTime
		}
		newest, rest, offset = max(newest, t.expander.NewestTime(b)), rest[len(b):], head.end()
	}
	return newest
}
