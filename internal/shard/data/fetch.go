package data

import (
	"errors"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// firstChunk is the size of the first request of a fetch. It covers the table of most checkpoints.
const firstChunk = 4 << 10

// comparingMax is the number of runs that may wait for the hashes of other replicas before a fetch
// verifies more. All running fetches together must stay below servingMax.
const comparingMax = 2

// fetch stages what a group lacks of one offered checkpoint; see "Checkpoint transfer" in
// docs/internals/transfer.md. It first gets the table, which lists the segments. The missing bytes of those then
// pass through four stages, in order and concurrently: they are requested in chunks, verified,
// compared with the other replicas, and written. So nothing corrupt reaches the disk.
type fetch struct {
	fr          *fetcher
	g           *dataGroup
	source      membership.NodeID
	offer       vsr.Offer
	checkpoints int // that it has waited for; see fetcher.enqueueWhenSaved
	ended       bool

	table    []byte // as far as it has arrived
	ckpt     peerCheckpoint
	transfer *segment.Transfer // nil until the table has arrived and the transfer is planned

	todo               []fetchRange // not requested yet
	chunks             []*chunk     // requested and not verified yet
	runs               []*run       // verified and not written yet
	verifying, writing bool
	left               uint64 // bytes that are not written yet
	buffered           int    // its part of fetcher.buffered
	silent             int    // ticks for which requests have had no response

	// plan sets these.
	use   space.Use
	claim *space.Claim // of the bytes that are left
}

// fetchRange is a part of a segment or, if segment is nil, of the table.
type fetchRange struct {
	segment *segment.Incoming
	from    segment.Position
	size    uint64
}

type chunk struct {
	segment   *segment.Incoming
	at        uint64 // in the offered bytes
	size      int
	requested uint64 // tick
	data      []byte // nil until it has arrived
}

type run struct {
	*segment.Run
	segment  *segment.Incoming
	compared bool
}

func (f *fetch) buffer(n int) {
	f.buffered, f.fr.buffered, f.fr.due = f.buffered+n, f.fr.buffered+n, true
}

// requestNext requests the next chunk, and reports whether it has.
func (f *fetch) requestNext() bool {
	if len(f.todo) == 0 {
		return false
	}
	r := &f.todo[0]
	c := &chunk{segment: r.segment, at: r.from.Pos, size: int(min(r.size, vsr.ChunkMax)), requested: f.fr.host.Now()}
	if r.segment != nil {
		if !f.fr.allow(c.size, f.g.catchUp.isOld(r.from)) {
			return false
		}
		c.at += f.ckpt.files + r.segment.At
	}
	if r.from.Pos, r.size = r.from.Pos+uint64(c.size), r.size-uint64(c.size); r.size == 0 {
		f.todo = f.todo[1:]
	}
	f.chunks = append(f.chunks, c)
	f.buffer(c.size)
	f.request(c)
	return true
}

func (f *fetch) request(c *chunk) {
	f.g.replica.Core().Send(vsr.Message{Kind: vsr.MessageRequestChunk, To: uint8(f.source), Length: uint32(c.size), Rest: &vsr.Rest{Offset: c.at, Offer: f.offer}})
	f.g.replica.Touch()
}

// tick repeats the requests that have had no response, and finally gives the source up.
func (f *fetch) tick() {
	if f.ended || !slices.ContainsFunc(f.chunks, func(c *chunk) bool { return c.data == nil }) {
		f.silent = 0
		return
	}
	f.silent++
	switch timing := f.fr.cfg.Timing; {
	case f.silent >= timing.Transfer():
		f.fr.sourceLost(f.source)
	case f.silent%timing.Repair() == 0:
		f.fr.window = vsr.ChunkMax
		for _, c := range f.chunks {
			if c.data == nil {
				f.request(c)
			}
		}
	}
}

// onChunk handles a response. One without data means that the source no longer has the checkpoint.
func (f *fetch) onChunk(m *membership.Frame) {
	i := slices.IndexFunc(f.chunks, func(c *chunk) bool { return c.at == m.Offset && c.data == nil })
	switch {
	case i < 0 || m.From() != f.source || m.Offer != f.offer:
	case len(m.Data) == 0:
		f.fr.abandon(f)
	case len(m.Data) == f.chunks[i].size:
		f.chunks[i].data, f.silent = m.Data, 0
		f.fr.adjustWindow(len(m.Data), f.fr.host.Now()-f.chunks[i].requested)
		f.advance()
	}
}

// advance starts the stages that have work.
func (f *fetch) advance() {
	f.fr.due = true
	switch {
	case f.ended:
	case f.transfer == nil:
		f.readTable()
	default:
		f.verify()
		f.write()
	}
}

// takeArrived removes the chunks that are next in order, have arrived, and belong to one segment.
func (f *fetch) takeArrived() (in *segment.Incoming, data [][]byte, size int) {
	for len(f.chunks) > 0 && f.chunks[0].data != nil && (data == nil || f.chunks[0].segment == in) {
		c := f.chunks[0]
		in, data, size = c.segment, append(data, c.data), size+c.size
		f.chunks[0], f.chunks = nil, f.chunks[1:]
	}
	return in, data, size
}

func (f *fetch) readTable() {
	_, data, size := f.takeArrived()
	f.buffer(-size)
	for _, b := range data {
		f.table = append(f.table, b...)
	}
	if len(f.chunks) > 0 || len(f.todo) > 0 {
		return
	}
	files, err := filesAt(f.table, f.offer.Size)
	if have := uint64(len(f.table)); err == nil && have < files {
		f.todo = []fetchRange{{from: segment.Position{Pos: have}, size: files - have}}
		return
	}
	if err == nil {
		f.ckpt, err = decodeOffered(f.table, f.g.spec)
	}
	if err == nil {
		err = f.ckpt.check(f.offer)
	}
	if err != nil {
		f.fr.reject(f, nil, err)
		return
	}
	f.plan()
}

// plan finds out which bytes are missing.
func (f *fetch) plan() {
	fr, g, want := f.fr, f.g, &f.ckpt.Manifest
	cfg, saved := fr.cfg.machineConfig(g.spec).Config, g.saved.outline
	g.catchUp.distrusts = g.catchUp.distrusts || !g.replica.Verdict().Sound() // a wrong state may have misplaced batches
	extend, old := !g.catchUp.distrusts, g.transfer.Staging()
	g.install.leftovers, g.repair.droppedBelow, g.repair.wanted = true, want.DroppedBelow(), want
	if g.catchUp.newFrom == nil {
		g.catchUp.newFrom, g.catchUp.newAbove = endOf(want), f.offer.Op
	}
	f.use = fr.cfg.transferUse(g)
	f.claim = fr.cfg.Space.NewClaim(f.use)
	var t *segment.Transfer
	var local segment.Manifest
	var invalid error
	unoffered, tiered := f.ckpt.row.leftOut, g.spec.Tiered
	full := fr.cfg.Space.Level() >= space.Full || g.catchUp.counted.NoSpace > 0 // Above the watermark, the last fetch may not have fitted.
	covered := g.saved.head.Op == g.replica.Core().Head()
	room := &fetchRoom{f: f, cfg: cfg, local: &local, unoffered: unoffered, tiered: tiered, emptiesActive: full && covered}
	if s := g.shortageAt(fr.host.Now()); s != nil {
		room.released, s.released = s.released, nil
	}
	if full && g.saved.head.Op < g.head.Op { // Only the segments of a checkpoint are removed.
		fr.ckpt.request()
	}
	if room.emptiesActive {
		g.install.emptying++
	}
	g.stage(fr.env, func() (err error) {
		if invalid = f.ckpt.Validate(); invalid != nil { // The event loop has only skimmed it.
			return nil
		}
		if c, err := partition.SkimCheckpoint(saved); err == nil {
			local = c.Manifest
		}
		if err := old.Discard(); err != nil { // what an earlier release has fetched may take the room that is needed
			return err
		}
		if room.leftOut, room.own, err = segment.LeaveOut(cfg, &local, want, unoffered, room.spare()); err != nil {
			return err
		}
		if t, err = segment.PlanTransfer(cfg, &local, want.Without(room.leftOut.Union(unoffered)), extend); err != nil {
			return err
		}
		if err := t.Locate(f.ckpt.Without(unoffered)); err != nil {
			return err
		}
		_, needed := t.Left()
		if f.claim.Take(needed) == nil {
			return nil
		}
		err = room.makeFor(needed)
		return errors.Join(err, f.claim.Take(needed))
	}, func(err error) {
		if room.emptiesActive {
			g.install.emptying--
		}
		room.apply(extend)
		switch {
		case f.ended:
		case invalid != nil:
			fr.reject(f, nil, badOffer("%v", invalid))
		default:
			f.planned(t, err)
		}
	})
}

func (f *fetch) planned(t *segment.Transfer, err error) {
	counted := &f.g.catchUp.counted
	if t != nil {
		f.left, _ = t.Left()
		f.fr.count(f.g, shard.TransferCounts{Left: int64(f.left) - counted.Left})
	}
	if err != nil {
		f.fr.diskFailed(f, err)
		return
	}
	f.fr.count(f.g, shard.TransferCounts{NoSpace: -counted.NoSpace})
	f.transfer, f.g.install.transfer = t, t
	if c := f.g.catchUp; !c.planned {
		c.planned = true
		for _, in := range t.Staged {
			if in.Resumed() {
				c.noteUncompared(in.First())
			}
		}
	}
	for _, in := range t.Missing {
		f.todo = append(f.todo, fetchRange{in, in.Next(), in.Left()})
	}
	f.advance()
}

// endOf returns the position after the last batch of a manifest.
func endOf(m *segment.Manifest) *segment.Position {
	if n := len(m.Segments); n > 0 {
		return &segment.Position{Generation: m.Generation, Base: m.Segments[n-1].Base, Pos: m.Segments[n-1].Size}
	}
	return &segment.Position{Generation: m.Generation}
}

func (f *fetch) verify() {
	comparing := 0
	for _, r := range f.runs {
		if !r.compared {
			comparing++
		}
	}
	if f.verifying || comparing >= comparingMax {
		return
	}
	in, data, size := f.takeArrived()
	if size == 0 {
		return
	}
	f.verifying = true
	var runs []*segment.Run
	f.fr.exec.Go(sched.QueueTransfer, func() (err error) {
		runs, err = in.Verify(data)
		return err
	}, func(err error) {
		switch {
		case f.ended:
		case errors.Is(err, segment.ErrNoMemory):
			f.fr.diskFailed(f, err)
		case err != nil:
			at := in.Next()
			f.fr.peers.sendRange(f.g, f.source, vsr.MessageRequestSum, rangeOf(at, at.Pos+1)) // the source then finds the corruption, and repairs it
			f.fr.reject(f, in, err)
		default:
			f.buffer(-size)
			for _, r := range runs {
				f.compare(&run{Run: r, segment: in})
			}
			f.verifying = false
			f.advance()
		}
	})
}

// compare lets a run be written unless a replica other than the source contradicts it.
func (f *fetch) compare(r *run) {
	f.runs = append(f.runs, r)
	f.buffer(len(r.Batches))
	f.requestSums(r.Run, r.segment, membership.SetOf(f.source), func(confirmed bool) {
		if !confirmed {
			f.g.catchUp.noteUncompared(r.From)
		}
		r.compared = true
		f.advance()
	})
}

// write writes the runs that are next in order and compared. After the last one it ends the fetch.
func (f *fetch) write() {
	if f.writing {
		return
	}
	var in *segment.Incoming
	var runs []*segment.Run
	size := 0
	for len(f.runs) > 0 && f.runs[0].compared && (in == nil || f.runs[0].segment == in) {
		r := f.runs[0]
		in, runs, size = r.segment, append(runs, r.Run), size+len(r.Batches)
		f.runs[0], f.runs = nil, f.runs[1:]
	}
	if in == nil && f.left > 0 {
		return
	}
	f.writing = true
	t, cfg, last := f.transfer, f.fr.cfg, f.left == uint64(size)
	f.g.stage(f.fr.env, func() error {
		err := cfg.checkSpace(f.use, uint64(size))
		if err == nil && in != nil {
			err = in.Write(runs)
			f.claim.Wrote(uint64(size))
		}
		if err == nil && last {
			err = t.Finish()
		}
		return err
	}, func(err error) {
		if c := f.g.catchUp; err == nil && c != nil { // the bytes stay staged even if the fetch has ended
			f.fr.count(f.g, shard.TransferCounts{Done: int64(size), Left: -min(int64(size), c.counted.Left)})
		}
		switch {
		case f.ended:
		case err != nil:
			f.fr.diskFailed(f, err)
		default:
			if c := f.g.catchUp; in != nil && runs[0].From.SameSegment(c.rejected) {
				c.rejections = 0
			}
			f.writing, f.left = last, f.left-uint64(size) // nothing follows the last write
			f.buffer(-size)
			if last {
				f.compareAgain(t.Staged)
			}
			f.advance()
		}
	})
}
