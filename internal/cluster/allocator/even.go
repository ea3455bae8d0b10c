package allocator

import (
	"iter"
	"slices"
)

// evenMargin is the fraction of a disk below Limits.Full that evening leaves free, so that what it brings does not soon
// have to leave again.
const evenMargin = 0.05

// evenLimit has a smaller margin close to the whole disk, because nothing has to leave one whose limit is that.
func (l Limits) evenLimit() float64 { return l.Full - min(evenMargin, 1-l.Full) }

func (r *round) isFull(n *node) bool {
	return n.Capacity > 0 && float64(n.Used) > r.Limits.Full*float64(n.Capacity)
}

// relieveFullDisks moves partitions off each full disk until what remains fits.
func (r *round) relieveFullDisks() {
	for _, source := range filter(r.nodes, r.isFull) {
		r.relieve(source, func(g *group, target *node) bool { return g.Bytes > 0 && target.fits(g.Bytes, r.Limits.Full) })
		// Small partitions are reported as empty. They free next to nothing, but a disk that stays full will refuse their sends.
		if source.leaving == 0 {
			r.relieve(source, func(g *group, target *node) bool { return g.Bytes == 0 && target.fits(0, r.Limits.evenLimit()) })
		}
	}
}

func (r *round) relieve(source *node, helps func(*group, *node) bool) {
	next := source.candidates(r.view.Op())
	for source.ready() && float64(source.Used)-float64(source.leaving) > r.Limits.Full*float64(source.Capacity) {
		if !r.moveOne(source, next, r.targets(), CauseFull, helps) {
			return
		}
	}
}

// even moves partitions from the nodes with the highest load to those with the lowest.
func (r *round) even() {
	sources := filter(r.nodes, (*node).ready)
	next := map[*node]iter.Seq[*group]{}
	for _, n := range sources {
		next[n] = n.candidates(r.view.Op())
	}
	for len(sources) > 0 {
		source := slices.MaxFunc(sources, r.byLevel)
		targets := filter(r.targets(), func(n *node) bool { return r.exceeds(source, n, bytes) || r.exceeds(source, n, replicas) })
		helps := func(g *group, target *node) bool {
			rested := !g.MovedTo.Has(source.ID) || r.Now.Sub(g.Moved) >= r.Limits.Rest
			return rested && !r.view.IsPinned(g.Group) && target.fits(g.Bytes, r.Limits.evenLimit()) && r.evens(g, source, target)
		}
		if !r.moveOne(source, next[source], targets, CauseUneven, helps) {
			sources = filter(sources, func(n *node) bool { return n != source })
		}
	}
}

func (r *round) exceeds(source, target *node, of int) bool {
	return source.load[of]/source.weight-target.load[of]/target.weight > r.Limits.Uneven*r.mean[of]
}

// evens reports whether a move narrows a difference that is not tolerated, and lowers the sum of the squares of all loads.
// That sum cannot fall for ever, so bytes and replicas never undo each other's moves.
func (r *round) evens(g *group, source, target *node) bool {
	narrows, gain := false, 0.0
	for of, size := range (load{float64(g.Bytes), 1}) {
		saved := size * ((2*source.load[of]-size)/source.weight - (2*target.load[of]+size)/target.weight) / (r.mean[of] * r.mean[of])
		narrows = narrows || saved > 0 && r.exceeds(source, target, of)
		gain += saved
	}
	return narrows && gain > 1e-12 // A rounding error is no gain.
}

// targets returns the nodes to which a copy may begin, from the lowest load up.
func (r *round) targets() []*node {
	targets := filter(r.nodes, func(n *node) bool { return n.ready() && r.mayReceive(n) })
	slices.SortStableFunc(targets, r.byLevel)
	return targets
}

// candidates yields each partition of the node once, and continues where the last loop has ended. The order is scattered,
// because a new node would otherwise get all partitions of the first topics.
func (n *node) candidates(seed uint64) iter.Seq[*group] {
	const stride = 1<<31 - 1 // a prime above any number of partitions
	count, visited := uint64(len(n.partitions)), uint64(0)
	start := scatter(seed, n) >> 32
	return func(yield func(*group) bool) {
		for visited < count {
			visited++
			if !yield(n.partitions[(start+visited*stride)%count]) {
				return
			}
		}
	}
}

// moveOne requests the first move of a candidate to a target that keeps the guards and helps.
func (r *round) moveOne(source *node, candidates iter.Seq[*group], targets []*node, cause Cause, helps func(*group, *node) bool) bool {
	if len(targets) == 0 || r.opIsFull() || r.isSaturated(source) {
		return false
	}
	var buffer [5]*node
	for g := range candidates {
		size := g.Recorded.Len()
		others := slices.DeleteFunc(r.appendHolders(buffer[:0], g.Recorded), func(n *node) bool { return n == source })
		if g.requested || g.Disputed || size != roundSize(size) || len(others) != size-1 ||
			slices.ContainsFunc(others, func(n *node) bool { return !n.Up || r.isSaturated(n) }) {
			continue
		}
		for _, target := range targets {
			if target != source && !slices.Contains(others, target) && inZone(others, target.Zone) < r.zoneMax[size] && helps(g, target) {
				r.request(g, append(others, target), cause)
				return true
			}
		}
	}
	return false
}
