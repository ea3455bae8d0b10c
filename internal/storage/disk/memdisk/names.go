package memdisk

import "slices"

type nameKind uint8

const (
	nameCreated nameKind = iota
	nameRemoved
	nameRenamed
)

// nameChange is a creation, removal or rename that a power loss may undo. It is
// durable once each directory it touches was synced after it.
type nameChange struct {
	kind    nameKind
	node    *node
	dir     *node  // directory of name
	name    string // the name that is created or removed
	oldDir  *node  // rename: where the node was,
	oldName string // and under which name
	synced  [2]bool
	stuck   bool // a SyncDir failed after it: no later one makes it durable
}

func (c *nameChange) durable() bool {
	return c.synced[0] && (c.kind != nameRenamed || c.synced[1])
}

// recordName adds a change to the journal. The caller has changed the live tree.
func (d *Disk) recordName(c nameChange) { d.names = append(d.names, &c) }

// syncNames makes the changes of one directory durable. Then it applies the durable changes that depend on no pending one to
// the base tree, and drops them. A directory that is never synced must not make the journal grow, because each clone copies it.
func (d *Disk) syncNames(dir *node) {
	for _, c := range d.names {
		if c.stuck {
			continue
		}
		c.synced[0] = c.synced[0] || c.dir == dir
		c.synced[1] = c.synced[1] || c.oldDir == dir
	}
	pending := d.names[:0]
	for _, c := range d.names {
		if c.durable() && (len(pending) == 0 || c.dir == dir && !slices.ContainsFunc(pending, c.dependsOn)) {
			applyName(d.root, c)
		} else {
			pending = append(pending, c)
		}
	}
	clear(d.names[len(pending):])
	d.names = pending
}

// dependsOn reports whether the order of two changes may matter. That of a directory decides which files can be reached.
func (c *nameChange) dependsOn(earlier *nameChange) bool {
	return c.node.isDir || c.node == earlier.node || earlier.touches(c.dir, c.name) || c.kind == nameRenamed && earlier.touches(c.oldDir, c.oldName)
}

func (c *nameChange) touches(dir *node, name string) bool {
	return c.dir == dir && c.name == name || c.oldDir == dir && c.oldName == name
}

// dropNames is a SyncDir that failed: a power loss may undo the pending changes in dir
// however often it is synced later.
func (d *Disk) dropNames(dir *node) {
	for _, c := range d.names {
		if !c.durable() && (c.dir == dir || c.oldDir == dir) {
			c.stuck = true
		}
	}
}

// applyName applies a change to the base tree below root. Earlier changes may have been
// lost, so the node may have another name there than it had when the change was made, or
// none.
func applyName(root *node, c *nameChange) {
	switch c.kind {
	case nameCreated:
	case nameRemoved:
		c.vacate(root, c.dir, c.name)
		return
	case nameRenamed:
		c.vacate(root, c.oldDir, c.oldName)
	}
	c.dir.base[c.name] = c.node
}

// vacate removes the node's name. If that change was synced the name is gone, even if an earlier
// rename over it was lost and the base tree still has the replaced file there.
func (c *nameChange) vacate(root, dir *node, name string) {
	unlink(root, c.node, dir, name)
	if c.durable() {
		delete(dir.base, name)
	}
}

// unlink removes the one name that n has in the base tree. It looks for name in dir
// first, and then everywhere below root.
func unlink(root, n, dir *node, name string) {
	if dir.base[name] == n {
		delete(dir.base, name)
		return
	}
	unlinkBelow(root, n)
}

func unlinkBelow(dir, n *node) bool {
	for name, child := range dir.base {
		if child == n {
			delete(dir.base, name)
			return true
		}
		if child.isDir && unlinkBelow(child, n) {
			return true
		}
	}
	return false
}
