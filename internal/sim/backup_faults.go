package sim

import (
	"context"
	"math/rand/v2"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// backupFaults aims faults at the steps of a backup, which random ones would hit too rarely.
type backupFaults struct {
	w     *world
	rng   *rand.Rand
	every int // one request to the store in this many is slow; 0: none

	slowHolds uint32 // a bit for each node that gets the request of the current hold late
	muted     mutedReplica

	withheld     uint64 // the group whose state the next withheldCuts cuts lack
	withheldCuts int
}

// mutedReplica is a replica whose frames are dropped until a time.
type mutedReplica struct {
	replicaID
	until int64
}

func (f *backupFaults) allowed() bool { return !f.w.faultsEnded && f.w.nemesis.scenario == nil }

// beforeRequest may keep the task of a backup waiting for the store, while its node is replaced as the primary, or while
// the segments that it is about to read are purged, deleted or compacted. kind is that of a put.
func (f *backupFaults) beforeRequest(n *node, kind archive.Kind) {
	w, pinned := f.w, kind == archive.Packs && f.w.backups.cuts.hasCut(n)
	if f.allowed() && kind == archive.Owners && oneIn(f.rng, f.every/2) { // The attempt has just found the marker.
		w.backups.store.beginOutage(outageEmpty)
	}
	if !f.allowed() || !oneIn(f.rng, f.every) && !(pinned && oneIn(f.rng, f.every/4)) {
		return
	}
	wait := between(f.rng, 0, 400*millisecond)
	if len(w.nodes) > 2 && !pinned || len(w.nodes) > 2 && oneIn(f.rng, 4) {
		wait += 2 * w.plan.electionTimeout()
		f.mute(replicaID{n.id, vsr.MetadataGroup}, wait)
	} else {
		w.after(0, f.removeSegments)
		n.after(wait/2, func() {
			for _, l := range n.loops {
				l.Post(func() { l.driver.Checkpoint(func(error) {}) })
			}
		})
	}
	w.logf("a request of %v to the store takes %s s", n, seconds(wait))
	clock.Sleep(context.Background(), n.tasks, duration(wait))
}

func (f *backupFaults) removeSegments() {
	if c := pick(f.rng, f.w.clientSet.clients...); c.mayAct() && !f.w.loadEnded && (f.w.tier == nil || f.w.clientSet.copier != nil) { // An adoption uses the store before the clients begin.
		c.change(pick(f.rng, workPurge, workPurge, workSegments, workRemove))
	}
	for _, n := range f.w.nodes {
		n.retain()
	}
}

// delaysManifest reports whether the put of a manifest fails, and takes effect after later backups.
func (f *backupFaults) delaysManifest(put func()) bool {
	if !f.allowed() || !oneIn(f.rng, f.every/2) {
		return false
	}
	f.w.cover.ManifestsLate++
	delay := between(f.rng, 0, lateMax)
	f.w.backups.store.lateUntil = max(f.w.backups.store.lateUntil, f.w.now+delay)
	f.w.after(delay, put)
	return true
}

// beforeHold runs when a node begins a cut. It may keep the requests from the nodes that lead no group, or from one node,
// so that the instant comes long after the first heads were reported. Meanwhile the replica of one group at this node
// hears nothing: it stays behind, or is replaced as the primary without knowing it.
func (f *backupFaults) beforeHold(n *node) {
	w := f.w
	if f.slowHolds = 0; len(w.nodes) == 1 || !f.allowed() || !oneIn(f.rng, f.every/8) {
		return
	}
	for _, other := range w.nodes {
		if other.engine != nil && !slices.ContainsFunc(w.statuses(other), func(s replica.Status) bool { return s.Primary }) {
			f.slowHolds |= 1 << other.id
		}
	}
	if f.slowHolds == 0 || oneIn(f.rng, 3) {
		f.slowHolds = 1 << f.rng.IntN(len(w.nodes))
	}
	f.mute(replicaID{n.id, pick(f.rng, w.statuses(n)...).Group}, between(f.rng, 0, 2*w.plan.electionTimeout()))
}

// deliver passes a request of a backup to a node.
func (f *backupFaults) deliver(n *node, handle func()) {
	if f.slowHolds>>n.id&1 == 0 {
		handle()
		return
	}
	f.slowHolds &^= 1 << n.id
	f.w.cover.HoldsLate++
	n.after(between(f.rng, 0, 400*millisecond)/int64(f.w.backups.speed), handle)
}

// duringImport may take the frames of a partition from one replica. A primary is then replaced, and a backup is still
// behind when the topic opens.
func (f *backupFaults) duringImport(group vsr.GroupID) {
	if w := f.w; len(w.nodes) > 2 && f.allowed() && w.now >= f.muted.until && oneIn(f.rng, f.every/8) {
		f.mute(replicaID{pick(f.rng, w.nodes...).id, group}, between(f.rng, 0, 3*w.plan.electionTimeout()))
	}
}

func (f *backupFaults) mute(id replicaID, µs int64) {
	f.w.logf("n%d loses the frames of group %d for %s s", id.node, id.group, seconds(µs))
	f.muted = mutedReplica{id, f.w.now + µs}
}

// drops reports whether a frame is lost.
func (f *backupFaults) drops(m *membership.Frame) bool {
	r := f.muted
	return f.w.now < r.until && f.allowed() && m.Group == r.group && m.Kind != vsr.MessageShardHeartbeat && (m.From() == r.node || m.To() == r.node)
}

// withhold sometimes takes the state of one group out of so many cuts that a backup becomes partial. Few runs last long
// enough for a real fault to do that.
func (f *backupFaults) withhold(groups []uint64, states []*partition.Export, pending []bool) {
	const cuts = 10
	if f.withheldCuts == 0 && f.allowed() && f.w.backups.speed >= 10 && oneIn(f.rng, 20) {
		f.withheld, f.withheldCuts = pick(f.rng, groups...), cuts
	}
	if f.withheldCuts == 0 || slices.Contains(pending, true) {
		return
	}
	f.withheldCuts--
	if i := slices.Index(groups, f.withheld); i >= 0 {
		states[i] = nil
	}
}
