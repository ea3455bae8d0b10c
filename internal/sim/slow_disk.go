package sim

import "galgo/internal/vsr"

// faultSlowDisk gives one backup a disk with a part of the throughput that a producer needs.
const faultSlowDisk fault = "slow-disk"

const partSlowDisk part = 1 << 59

// bandwidth limits the bytes that a disk writes in a second.
type bandwidth struct {
	rate      int64 // 0: no limit
	written   int64
	busyUntil int64
}

func (b *bandwidth) write(now int64, bytes int) {
	b.written += int64(bytes)
	if b.rate > 0 {
		b.busyUntil = max(b.busyUntil, now) + int64(bytes)*second/b.rate
	}
}

// slowReplicaCatchesUp checks that a replica which is slower than a producer does not stay behind. It runs on the idle cluster.
func (w *world) slowReplicaCatchesUp() {
	if !w.plan.faults[faultSlowDisk] {
		return
	}
	view := w.model.metadata.View()
	for p := range view.AllPartitions() {
		group := vsr.GroupID(p.Group)
		if members := w.membersOf(group); len(members) >= 3 && !view.IsRestoringGroup(p.Group) {
			slow := members[0]
			if slow == w.primaryOf(group) {
				slow = members[1]
			}
			w.outrun(slow, group)
			return
		}
	}
}

func (w *world) outrun(slow *node, group vsr.GroupID) {
	plan, c := w.plan, w.clientSet.clients[0]
	w.plan.nodes.stall, w.plan.nodes.jobMax = 0, min(plan.nodes.jobMax, millisecond) // The bandwidth alone decides how fast a disk is.
	w.plan.work.window, w.plan.work.batchMax, w.plan.work.payloadMax, w.plan.work.big = 2, 1, 256, 0
	w.net.keepPreparesInOrder()
	// produce sends until a condition holds.
	produce := func(timeout int64, done func() bool) bool {
		for until := w.now + timeout; w.now < until && !done() && w.runFor(millisecond); {
			if primary := w.primaryOf(group); primary != nil && primary != c.node {
				c.moveTo(primary)
			}
			c.sendTo(group, false)
		}
		return done()
	}
	lag := func() vsr.Op { return w.model.group(group).head() - slow.commitMin(group) }

	// A job that began to hang earlier can stop the sends for most of a measurement. The disk would then get far less than a
	// third of the load, and flow control does not wait for such a replica.
	for try, hung := 0, true; try < 10 && hung; try++ {
		slow.bandwidth, hung = bandwidth{}, false
		head, at := vsr.Op(0), w.now
		produce(second/2, func() bool {
			if now := w.model.group(group).head(); now > head {
				head, at = now, w.now
			}
			hung = hung || w.now-at > second/4
			return false
		})
	}
	slow.bandwidth.rate = max(slow.bandwidth.written*2/3, 1)
	w.logf("the disk of %v writes %d bytes a second", slow, slow.bandwidth.rate)
	if produce(5*second, func() bool { return lag() > vsr.PipelineCeiling*3/2 }) { // Otherwise it has become the primary.
		w.cover.countFault(faultSlowDisk)
		if !produce(progressTimeout, func() bool { return lag() <= vsr.PipelineCeiling }) {
			w.fail("progress", "%v has a third of the disk throughput that group %d needs, and is still %d ops behind after %d s", slow, group, lag(), progressTimeout/second)
		}
	}
	w.plan, slow.bandwidth = plan, bandwidth{}
	if !w.runUntil(convergeTimeout, func() bool { return w.waitsFor() == "" }) {
		w.fail("liveness", "the cluster has not converged after a slow disk: %s", w.waitsFor())
	}
}
