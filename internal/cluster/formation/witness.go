package formation

// Witness is what a process remembers of another node.
type Witness struct {
	Boot uint64 // the highest with which that node has taken part
	Mark uint64 // the highest that it has told of its disk
	disk [16]byte
}

// NoteMark records a mark that a node has made durable on a disk.
func (w *Witness) NoteMark(disk [16]byte, mark uint64) {
	w.disk, w.Mark = disk, max(mark, w.MarkOf(disk))
}

// MarkOf returns the highest mark that is known to be on a disk, or 0.
func (w *Witness) MarkOf(disk [16]byte) uint64 {
	if disk != w.disk {
		return 0
	}
	return w.Mark
}

// Verdict is a witness's opinion of a process that connects.
type Verdict uint8

// The verdicts.
const (
	Current      Verdict = iota
	OutdatedBoot         // The node runs twice, or its clock has gone back.
	OutdatedDisk         // The disk lacks something that it has had.
)

// Judge compares a process that takes part, with the boot number and the last mark of its Step, to the earlier ones of
// its node. A node tells only durable numbers, so no crash can make its disk look outdated.
func (w *Witness) Judge(disk [16]byte, boot, last uint64) Verdict {
	switch {
	case boot == w.Boot:
		return Current
	case boot < w.Boot:
		return OutdatedBoot
	case last < max(w.Boot, w.MarkOf(disk)):
		return OutdatedDisk
	}
	return Current
}

// Yields reports whether a running node stops when an admitted node of another cluster with the same name and secret
// dials it as a member. nodes is the size of its own cluster. A node that has lost its volume founds a cluster of one. A
// larger one was built on purpose, as after a restore, and a survivor of its predecessor must not stop it.
func Yields(nodes int) bool { return nodes == 1 }
