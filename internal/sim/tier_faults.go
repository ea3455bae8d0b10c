package sim

import (
	"context"
	"math/rand/v2"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// pressedDisk is the size in bytes that a disk under pressure reports to the tier.
const pressedDisk = 64 << 10

// tierFaults aims faults at the steps of uploads and evictions.
type tierFaults struct {
	w       *world
	rng     *rand.Rand
	every   int                         // one upload in this many meets each; 0: none
	pressed [membership.NodesMax]uint64 // the free bytes of a disk under pressure, or 0
}

func (f *tierFaults) strikes(rarity int) bool {
	return f.w.backups.faults.allowed() && oneIn(f.rng, rarity*f.every)
}

// starves reports whether the faults of nodes and links must pause, because they leave the tier nothing to do. t may be nil.
func (t *coldTier) starves() bool {
	return t != nil && !t.w.faultsEnded && (t.w.cover.TierUploaded == 0 || t.w.now-t.storedAt > second)
}

// inject may begin or end the pressure on a disk, or have the operator start a new series.
func (f *tierFaults) inject() {
	if f.strikes(2) {
		f.pressed[f.rng.IntN(len(f.w.nodes))] = pick(f.rng, 0, f.rng.Uint64N(pressedDisk/3))
	}
	if b := f.w.backups; f.strikes(24) && !b.store.out { // Nothing can tell an empty mount from a new store.
		b.abandoned = b.records().Series
	}
}

// free implements tier.Options.Free.
func (f *tierFaults) free(n *node) (free, total uint64) {
	if left := f.pressed[n.id]; left > 0 && !f.w.faultsEnded {
		return left, pressedDisk
	}
	return n.space.Free()
}

// stall may keep the task of an upload waiting, while its node is replaced as the primary, or its segment is purged, deleted or rewritten.
func (f *tierFaults) stall(n *node, group vsr.GroupID, rarity int) {
	if !f.strikes(rarity) {
		return
	}
	w, wait := f.w, between(f.rng, 0, 600*millisecond)
	switch {
	case len(w.nodes) > 1 && oneIn(f.rng, 3):
		wait += w.plan.electionTimeout()
		w.backups.faults.mute(replicaID{n.id, group}, wait)
		wait = pick(f.rng, 0, wait, 2*wait)
	case oneIn(f.rng, 3) && w.clientSet.copier != nil: // The clients of a second cluster wait for its restore.
		w.after(0, func() {
			w.clientSet.clients[0].changeAt(group, pick(f.rng, workPurge, workPurge, workSegments, workSegments, workRemove))
		})
	default:
		n.after(0, n.retain)
	}
	w.logf("an upload of %v in group %d stalls for %s s", n, group, seconds(wait))
	clock.Sleep(context.Background(), n.tasks, duration(wait))
}

// repeat may have the op of an upload come again much later, at whichever node leads then. It has another value, as if its writer
// had another release, so that it shows if it replaces the first.
func (f *tierFaults) repeat(u partition.Uploaded) {
	w := f.w
	if u.Upload.Newest++; f.strikes(1) {
		w.after(between(f.rng, 0, second), func() {
			s, n := w.model.uploaded(archive.NameOf(u.Upload)), w.primaryOf(vsr.GroupID(u.Upload.Group))
			if s != nil && s.upload.Series != u.Replaces && n != nil && !w.loadEnded {
				n.engine.Tier().RecordUpload(u, func(bool) {})
			}
		})
	}
}

// takeFiles are the faults by which a replica may be left without a file that it has not evicted.
var takeFiles = []fault{faultRot, faultDecay, faultAstray, faultHoles, faultSpace, faultFull}

// loseObject may take an object from an upload that has just been verified for the first time. All replicas still have its
// file, so none may evict that before it has repaired the upload.
func (f *tierFaults) loseObject(u partition.Upload) {
	w := f.w
	if !f.strikes(1) || slices.ContainsFunc(takeFiles, func(other fault) bool { return w.plan.faults[other] }) {
		return
	}
	if content, err := w.tier.uploads.read(u); err == nil {
		name := pick(f.rng, content.objects...)
		w.logf("the store loses %s", name)
		w.backups.store.Remove(name)
		content.lost = true
	}
}

// losePower may cut the power of a node in a moment, and then counts that.
func (f *tierFaults) losePower(n *node, counter *int) {
	if w := f.w; w.plan.faults[faultPower] && f.strikes(2*len(w.nodes)) {
		n.after(between(f.rng, 0, 4*w.plan.nodes.jobMax), func() {
			if w.backups.faults.allowed() {
				*counter++
				n.crash(endPower)
				w.nemesis.revive(n)
			}
		})
	}
}
