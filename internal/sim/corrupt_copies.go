package sim

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
)

// hasCopy reports whether a file is one that a cluster node stores twice, or is the second copy of
// one.
func hasCopy(name string) bool {
	name = strings.TrimSuffix(name, disk.CopySuffix)
	if strings.HasPrefix(name, layout.OldShards) || strings.HasPrefix(name, layout.NewShards) { // They may be incomplete.
		return false
	}
	return name == layout.Identity || snapshot.IsName(path.Base(name)) || slices.Contains(superblock.Names(layout.Metadata), name)
}

// copiedFiles lists the files of a disk that must have copies.
func copiedFiles(d *memdisk.Disk) []string {
	return slices.DeleteFunc(d.Names(), func(name string) bool { return !hasCopy(name) || strings.HasSuffix(name, disk.CopySuffix) })
}

// outdated reports whether a snapshot in the list from copiedFiles has two later generations. An
// interrupted removal may have left it without its copy.
func outdated(names []string, i int) bool {
	return snapshot.IsName(path.Base(names[i])) && i+2 < len(names) && path.Dir(names[i+2]) == path.Dir(names[i])
}

// failsVerification reports whether a file of copiedFiles, or its copy, exists and is corrupt.
func failsVerification(d *memdisk.Disk, name string) bool {
	original, verify := strings.TrimSuffix(name, disk.CopySuffix), superblock.Verify
	if snapshot.IsName(path.Base(original)) {
		verify = snapshot.Verify
	}
	_, err := verify(original, d.Bytes(name))
	return err != nil && slices.Contains(d.Names(), name)
}

// corruptCopies crashes one, two or all nodes, and corrupts files that peers cannot repair and that
// are therefore stored twice. The disks do not count as corrupt: each node must start, and none is
// replaced.
func (s *nemesis) corruptCopies() (done bool) {
	nodes := s.w.nodes
	for _, i := range s.rng.Perm(len(nodes))[:pick(s.rng, 1, 2, len(nodes))] {
		n := nodes[i]
		if n.engine != nil {
			n.crash(s.ending())
			s.revive(n)
		}
		done = s.corruptCopiesOf(n) || done
	}
	return done
}

// corruptCopiesOf corrupts at most one of the two copies of each file. The other copy stays valid,
// even after a power loss that undoes a repair.
func (s *nemesis) corruptCopiesOf(n *node) (done bool) {
	durable := n.disk.Durable()
	if n.corrupt || n.disk.Bytes(layout.CopiesValid) == nil || durable.Bytes(layout.CopiesValid) == nil {
		return false // Without the "copies valid" marker, the node's first start has not completed.
	}
	names := copiedFiles(n.disk)
	for i, name := range names {
		other := name + disk.CopySuffix
		if oneIn(s.rng, 4) {
			name, other = other, name
		}
		if outdated(names, i) || oneIn(s.rng, 2) || len(n.disk.Bytes(name)) == 0 || failsVerification(n.disk, name) || failsVerification(n.disk, other) || failsVerification(durable, other) {
			continue
		}
		s.corruptFile(n, name)
		done = true
	}
	return done
}

func (s *nemesis) corruptFile(n *node, name string) {
	b := n.disk.Bytes(name)
	at, how := s.rng.IntN(len(b)), pick(s.rng, "has a flipped bit", "is zeroed", "is cut")
	if oneIn(s.rng, 3) {
		at %= 12 // magic and version
	}
	switch how {
	case "is zeroed":
		clear(b[at:])
	case "is cut":
		b = b[:at]
	default:
		b[at] ^= 1 << s.rng.IntN(8)
	}
	n.disk.Put(name, b)
	s.w.logf("%s of n%d %s at byte %d", name, n.id, how, at)
}

// copiesBeforeStart checks that the previous process has left no file without its copy, however it
// ended.
func (k *checks) copiesBeforeStart(n *node) {
	if n.disk.Bytes(layout.CopiesValid) == nil {
		return
	}
	all, names := n.disk.Names(), copiedFiles(n.disk)
	for i, name := range names {
		if !outdated(names, i) && !slices.Contains(all, name+disk.CopySuffix) {
			k.w.fail("copies", "node %d has left %s without its second copy", n.id, name)
		}
	}
}

// copiesAfterStart checks that a start on a healthy disk leaves two valid and equal copies of each
// file.
func (k *checks) copiesAfterStart(n *node) {
	if k.w.plan.replicas == 1 || n.corrupt || n.faulted {
		return
	}
	if n.disk.Bytes(layout.CopiesValid) == nil {
		k.w.fail("copies", "node %d has started without %s", n.id, layout.CopiesValid)
	}
	for _, name := range copiedFiles(n.disk) {
		if failsVerification(n.disk, name) || !bytes.Equal(n.disk.Bytes(name), n.disk.Bytes(name+disk.CopySuffix)) {
			k.w.fail("copies", "node %d has started, and %s is corrupt or differs from its copy", n.id, name)
		}
	}
}
