package memdisk

import (
	"fmt"

	"galgo/internal/storage/disk"
)

// Class is a type of fault.
type Class uint8

// The classes of faults. Each applies to the calls named here unless Fault.Ops says
// otherwise.
const (
	// Fail makes a call fail with ErrIO and without any effect. All calls.
	Fail Class = iota + 1
	// NoSpace makes a create, write, truncate or mkdirall fail with
	// disk.ErrNoSpace; of a write the first Keep bytes are written.
	NoSpace
	// ShortWrite writes the first Keep bytes and fails with ErrIO.
	ShortWrite
	// SyncFailure makes a Sync or SyncDir fail with ErrIO and lose what it
	// should have made durable: the next one succeeds without it. See KeepCache.
	SyncFailure
	// LostWrite reports success, but the bytes never reach the device, even after a sync; the new
	// file length does. Readers see the bytes in the cache until EvictCaches or a power loss.
	LostWrite
	// MisdirectedWrite reports success, but the bytes are written at once to ToOffset of file To
	// (the same file if empty), without extending it. Readers see them at the intended position, as
	// with LostWrite.
	MisdirectedWrite
	// FullCopyOnWrite simulates a full btrfs, or XFS with shared blocks: every written byte needs
	// space, even when it overwrites, and Keep bytes are free. The write that does not fit is
	// partly done and fails with disk.ErrNoSpace. So do create, truncate, mkdirall, rename and
	// remove.
	FullCopyOnWrite
)

// Forever as Fault.Times: every matching call from At on.
const Forever = -1

// Fault is one injected failure.
type Fault struct {
	Class Class
	// Ops narrows or widens the calls that match; 0 means those of the class.
	Ops Op
	// Match selects by the name that the file was opened with; nil means all.
	Match func(name string) bool
	// At is the number of the first matching call that fails, counted from 1
	// from the moment of Inject on. 0 means 1.
	At int
	// Times is how many matching calls fail from At on. 0 means 1.
	Times int
	// Keep is the number of bytes that a failing write still writes.
	Keep int64
	// KeepCache: after a failed Sync readers still see the data until power is lost. Linux
	// does this: it marks such pages clean. Without KeepCache the data are gone at once.
	KeepCache bool
	To        string
	ToOffset  int64
}

type armed struct {
	Fault
	seen, fired int
}

// Named is a Match for one exact name.
func Named(name string) func(string) bool { return func(n string) bool { return n == name } }

// Inject arms a fault. If several are due for a call, the one that was armed first applies.
func (d *Disk) Inject(f Fault) {
	if f.Ops == 0 {
		f.Ops = f.Class.ops()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = append(d.faults, &armed{Fault: f})
}

// ClearFaults disarms all faults.
func (d *Disk) ClearFaults() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = nil
}

// Fired returns how many calls the armed faults have hit.
func (d *Disk) Fired() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := 0
	for _, a := range d.faults {
		n += a.fired
	}
	return n
}

func (c Class) ops() Op {
	switch c {
	case NoSpace:
		return OpCreate | OpWrite | OpTruncate | OpMkdirAll
	case FullCopyOnWrite:
		return NoSpace.ops() | OpRename | OpRemove
	case ShortWrite, LostWrite, MisdirectedWrite:
		return OpWrite
	case SyncFailure:
		return OpSync | OpSyncDir
	}
	return ^Op(0)
}

func (d *Disk) meetFault(op Op, name string) verdict {
	var met *armed
	for _, a := range d.faults {
		if a.Ops&op == 0 || a.Match != nil && !a.Match(name) {
			continue
		}
		a.seen++
		if met == nil && a.due() {
			met = a
		}
	}
	if met == nil {
		return verdict{}
	}
	met.fired++
	v := verdict{fault: &met.Fault}
	switch met.Class {
	case LostWrite, MisdirectedWrite:
	case NoSpace, FullCopyOnWrite:
		v.err = wrap(op, name, disk.ErrNoSpace)
	default:
		v.err = wrap(op, name, ErrIO)
	}
	return v
}

func (a *armed) due() bool {
	first := max(1, a.At)
	return a.seen >= first && (a.Times == Forever || a.seen < first+max(1, a.Times))
}

// strayWrite performs a lost or misdirected write: readers see it where it should be, but
// the device has it elsewhere or nowhere.
func (d *Disk) strayWrite(n *node, f *Fault, p []byte, off int64) error {
	change{off: off, data: p}.apply(n.cache)
	if n.cache.size > n.deviceSize() {
		n.pending = append(n.pending, change{truncate: true, off: n.cache.size})
	}
	if f.Class == LostWrite {
		return nil
	}
	if f.To != "" {
		to, err := d.find(f.To)
		if err != nil || to.isDir {
			panic(fmt.Sprintf("memdisk: a write is to be misdirected to %s, which is no file: %v", f.To, err))
		}
		n = to
	}
	space := min(int64(len(p)), max(0, n.platter.size-f.ToOffset))
	n.platter.write(p[:space], f.ToOffset)
	return nil
}

// FlipBit inverts bit (0..7) of the byte at off of a file, in the cache and on
// the device. It panics when there is no such byte: the test is wrong.
func (d *Disk) FlipBit(name string, off int64, bit uint) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, err := d.find(name)
	if err != nil || n.isDir || off < 0 || off >= n.cache.size {
		panic(fmt.Sprintf("memdisk: flip bit %d at %d of %s: no such byte (%v)", bit, off, name, err))
	}
	n.flip(off, 1<<(bit%8))
}
