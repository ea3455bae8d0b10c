package data

import (
	"errors"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
)

// fetchRoom decides which files a fetch keeps (T7, O8). It belongs to the job that plans the fetch, until apply.
type fetchRoom struct {
	f                     *fetch
	cfg                   segment.Config
	local                 *segment.Manifest
	unoffered             segment.LeftOut
	tiered, emptiesActive bool
	released              map[partition.Upload]bool // see shortage

	leftOut  segment.LeftOut
	own      []int // see segment.LeaveOut
	removed  int
	absent   []segment.Position
	shortage shortage
}

// spare returns nil if the fetch must take all that its source offers.
func (r *fetchRoom) spare() *int64 {
	if !r.tiered {
		return nil
	}
	free, total := r.f.fr.cfg.Space.Free()
	if total == 0 {
		return nil
	}
	return new(int64(free) - int64(2*space.LowMark(total)+r.f.claim.Others()))
}

// makeFor removes files, so that needed bytes fit.
func (r *fetchRoom) makeFor(needed uint64) error {
	err := r.remove()
	if lacking := r.f.claim.Lacking(needed); err == nil && r.tiered && lacking > 0 {
		r.giveUp(lacking)
		err = r.remove()
	}
	var unlisted error
	r.absent, unlisted = r.leftOut.Absent(r.cfg, r.local, &r.f.ckpt.Manifest)
	return errors.Join(err, unlisted)
}

// remove removes the files that are dropped or left out.
func (r *fetchRoom) remove() error {
	want := r.f.ckpt.Without(r.leftOut)
	n, err := segment.RemoveDropped(r.cfg, r.local, want)
	if r.removed += n; err == nil && r.emptiesActive {
		err = segment.EmptyDroppedActive(r.cfg, r.local, want)
	}
	return err
}

// giveUp leaves out the replica's oldest uploaded files that are known not to be the last copies. If those are too few, it lists
// the others as a shortage.
func (r *fetchRoom) giveUp(lacking uint64) {
	want := &r.f.ckpt.Manifest
	free, _ := r.f.fr.cfg.Space.Free()
	short := shortage{generation: want.Generation, wantsFree: free + lacking}
	for _, i := range r.own {
		switch s, last := want.Segments[i], r.local.Segments[len(r.local.Segments)-1]; {
		case lacking == 0, s.Base == last.Base && !last.Sealed && !r.emptiesActive:
		case !r.unoffered[i], r.released[s.Upload]:
			r.leftOut[i], lacking = true, lacking-min(lacking, s.Size)
		default:
			short.files = append(short.files, s)
		}
	}
	if n := len(want.Segments); n > 0 && !want.Segments[n-1].Sealed {
		short.active = want.Segments[n-1]
	}
	if lacking > 0 {
		r.shortage = short
	}
}

// apply tells the group on the event loop, even if the fetch has failed or ended.
func (r *fetchRoom) apply(trusted bool) {
	fr, g, c := r.f.fr, r.f.g, &r.f.ckpt
	if c.row.leftOut = r.leftOut; len(r.leftOut) > 0 { // The installation goes by this replica's choice.
		g.repair.droppedBelow, g.repair.wanted = r.leftOut.DroppedBelow(&c.Manifest), c.Without(r.leftOut)
	}
	for _, i := range r.own {
		if !trusted && r.unoffered[i] {
			c.doubted = append(c.doubted, c.Segments[i].Start(c.Generation))
		}
	}
	for _, at := range r.absent {
		g.tier().NoteAbsent(at)
	}
	if r.removed > 0 {
		fr.note("removed segments that the other replicas have dropped or uploaded, to make room for a checkpoint from a peer", "group", g.spec.ID, "segments", r.removed)
	}
	if s := g.shortageAt(fr.host.Now()); s != nil {
		r.shortage.released = s.released // during the job
	}
	if r.shortage.since = fr.host.Now(); g.catchUp != nil {
		g.catchUp.shortage = r.shortage
	}
}

// shortage asks the cold tier for the room that a fetch lacks. A full replica takes no ops, so its own state may never get the
// uploads that would let it evict. The tier verifies them as for any eviction (O4, O12), and the next fetch removes the files.
type shortage struct {
	generation uint64
	files      []segment.Info // as the peer's checkpoint has them
	active     segment.Info   // of that checkpoint; once it is sealed and uploaded, the fetch can leave it out
	wantsFree  uint64         // see partition.TierState
	since      uint64         // tick
	released   map[partition.Upload]bool
}

// shortageTicks is how long a shortage waits for the next fetch, and so bounds the age of a verification: five minutes.
const shortageTicks = 30_000

// shortageAt returns nil if there is none at a tick. g may be nil.
func (g *dataGroup) shortageAt(now uint64) *shortage {
	if g == nil || g.catchUp == nil || g.catchUp.shortage.wantsFree == 0 || now-g.catchUp.shortage.since >= shortageTicks {
		return nil
	}
	return &g.catchUp.shortage
}

func (s *shortage) stateOf(g *dataGroup) partition.TierState {
	state := partition.TierState{Group: uint64(g.spec.ID), Generation: s.generation, WantsFree: s.wantsFree, Active: s.active}
	for _, info := range s.files {
		own, _ := g.tier().At(info.Start(s.generation))
		if s.released[info.Upload] {
			own.Residence = segment.Leaving
		}
		state.Sealed = append(state.Sealed, segment.SealedSegment{Info: info, Residence: own.Residence, Packed: own.Packed})
	}
	return state
}

// release reports whether a verified upload is that of one of the files. s may be nil.
func (s *shortage) release(u partition.Upload) bool {
	if s == nil || !slices.ContainsFunc(s.files, func(f segment.Info) bool { return f.Upload == u }) {
		return false
	}
	if s.released == nil {
		s.released = map[partition.Upload]bool{}
	}
	s.released[u] = true
	return true
}
