package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// faultFull has other programs take most or all of the free space of some disks. Unlike with faultSpace, the nodes can
// measure that, and get back what they free. Only in these runs do they keep a reserve and erase their logs.
const faultFull fault = "full"

const partFullDisks part = 1 << 57

// diskSize is what the disks of faultFull report. It decides the watermark, and limits the reserve.
const diskSize = 32 << 20

// fullDisks implements faultFull.
type fullDisks struct {
	w   *world
	rng *rand.Rand
}

// manageSpace returns the disk of a new process, and its engine.Options.EraseAfter.
func (n *node) manageSpace() (d disk.Disk, eraseAfter int) {
	w := n.w
	if !w.plan.faults[faultFull] {
		n.space = space.New(space.Options{Free: n.free})
		return n.tap, 0
	}
	files, _ := n.disk.Clone().List(layout.Reserve) // The clone has no injected faults.
	reserve := int64(0)
	for _, f := range files {
		reserve += f.Size
	}
	n.lackedReserve = reserve < diskSize/16
	n.space = space.New(space.Options{
		Disk: n.tap, Free: n.free, LogFile: int64(w.plan.config.WAL.FileSize), Unwritten: w.plan.tails,
		Note: func(msg string, args ...any) { w.logf("n%d notes: %s %v", n.id, msg, args) },
	})
	n.after(0, n.tendDisk)
	return n.space.Disk(), 3
}

func (n *node) tendDisk() {
	if n.engine == nil {
		return
	}
	if n.engine.Replicas().TendDisk(); !n.diedOfDisk() {
		n.after(100*millisecond, n.tendDisk)
	}
}

// isCramped reports whether faultFull limits the node's disk now.
func (n *node) isCramped() bool {
	_, total, err := n.disk.Free()
	return err == nil && total < 1<<60
}

// mayLackSpace reports whether a full disk explains the error of a start. A change of the shards copies their logs, for which
// the reserve is not meant. It is refused, and only quotes its cause, so that the server does not wait for space.
func (n *node) mayLackSpace(err error) bool {
	reshards := errors.Is(err, datadir.ErrShardsChanged) && strings.Contains(err.Error(), disk.ErrNoSpace.Error())
	return n.isCramped() && !n.w.faultsEnded && (reshards || n.lackedReserve && errors.Is(err, disk.ErrNoSpace))
}

// next fills one disk or all for a while.
func (f fullDisks) next() {
	w := f.w
	w.after(between(f.rng, 100*millisecond, 2*second), func() {
		if w.faultsEnded {
			return
		}
		f.free()
		for _, n := range pick(f.rng, nil, w.nodes, []*node{pick(f.rng, w.nodes...)}) {
			if !w.nemesis.mustNotDisturb() {
				f.fill(n, pick(f.rng, 0, f.rng.Int64N(int64(space.Watermark(diskSize))*9/8)))
			}
		}
		f.next()
	})
}

func (f fullDisks) fill(n *node, left int64) {
	f.w.cover.countFault(faultFull)
	f.w.logf("the disk of n%d has %d bytes left", n.id, left)
	n.disk.LeaveFree(left)
	n.wasFull = true
}

func (f fullDisks) free() {
	for _, n := range f.w.nodes {
		n.disk.Unlimit()
		n.keptFull = false
	}
}

// checkWayOut runs on the idle cluster, when all other faults have ended.
func (f fullDisks) checkWayOut() {
	if !f.w.plan.faults[faultFull] {
		return
	}
	for _, phase := range []func(){f.checkOneFull, f.checkAllFull} {
		if f.w.failure == nil {
			f.w.checkpointAll() // The simulated reserve is smaller than the batches that a shard may have in memory.
			f.wait()
			phase()
			f.free()
			f.await("the disks have space again", func() bool { return f.w.waitsFor() == "" })
		}
	}
}

// wait lets the nodes measure their disks, and tell each other.
func (f fullDisks) wait() {
	f.w.runFor(200*millisecond + 2*f.w.plan.electionTimeout())
}

func (f fullDisks) await(when string, holds func() bool) {
	if !f.w.runUntil(convergeTimeout, holds) {
		f.w.fail("space", "no progress although %s: %s", when, f.w.waitsFor())
	}
}

// send starts a send to a partition with at least so many members. It returns nil if there is none.
func (f fullDisks) send(members int, before func(vsr.GroupID)) *sendRecord {
	view := f.w.model.metadata.View()
	for p := range view.AllPartitions() {
		if group := vsr.GroupID(p.Group); len(f.w.membersOf(group)) >= members && !view.IsRestoringGroup(p.Group) {
			before(group)
			f.wait()
			c := f.w.clientSet.clients[0]
			c.sendTo(group, true)
			return c.sending[len(c.sending)-1]
		}
	}
	return nil
}

// checkOneFull checks that a partition goes on without a primary whose disk is full, and that this takes no messages.
func (f fullDisks) checkOneFull() {
	// A full node rightly takes messages while another member lags or does not respond.
	defer func(stall int) { f.w.plan.nodes.stall = stall }(f.w.plan.nodes.stall)
	f.w.plan.nodes.stall = 0
	f.wait()
	f.await("no link is cut", f.w.allAreHealthy)
	var full *node
	s := f.send(3, func(group vsr.GroupID) {
		if full = f.w.primaryOf(group); full == nil {
			full = f.w.membersOf(group)[0]
		}
		f.fill(full, 0)
		full.keptFull = true
	})
	if s == nil {
		return
	}
	f.await("a quorum has disk space", func() bool { return s.over })
	if status, _ := full.status(s.group); len(s.stored) > 0 && status.Head >= s.stored[0].op {
		f.w.fail("space", "%v spends its reserve on batch %d, for which the others have a quorum", full, s.serial)
	}
	f.checkPurgeFrees(full, s.group)
}

// checkPurgeFrees checks that a purge reaches a node that has room neither for the messages before it nor for those after it.
func (f fullDisks) checkPurgeFrees(full *node, group vsr.GroupID) {
	w, c := f.w, f.w.clientSet.clients[0]
	generation := w.model.group(group).generation()
	f.await("a quorum has disk space", func() bool {
		purged := w.model.group(group).generation() > generation
		if c.aim = group; !purged {
			c.change(workPurge)
		}
		c.aim = 0
		return purged
	})
	c.sendTo(group, true)
	f.wait()
	w.checkpointAll()
	isStored := func(name string) bool {
		return strings.HasPrefix(name, segment.Dir(uint64(group))) && isSegment(name) && len(full.disk.Bytes(name)) > 0
	}
	f.await("the others have purged what fills "+full.String(), func() bool { return !w.retainsLog() && !slices.ContainsFunc(full.disk.Names(), isStored) })
}

// checkAllFull checks that a cluster without a free byte starts, logs in, commits, deletes and takes checkpoints, and
// that it stores no message.
func (f fullDisks) checkAllFull() {
	w, c := f.w, f.w.clientSet.clients[0]
	for _, n := range w.nodes {
		f.fill(n, 0)
		n.keptFull = true
		n.crash(endKill)
		n.start()
	}
	for _, kind := range []work{workLogin, workStore, workPurge, workRemove} {
		c.do(kind)
		f.await("each node has a reserve", func() bool { return w.waitsFor() == "" })
	}
	if w.failure != nil || slices.ContainsFunc(w.nodes, func(n *node) bool { return n.engine == nil }) {
		return
	}
	w.checkpointAll()
	s := f.send(1, func(vsr.GroupID) {})
	if f.wait(); s != nil && len(s.stored) > 0 {
		w.fail("space", "batch %d is stored although all disks are full", s.serial)
	}
}
