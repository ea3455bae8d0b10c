package wal

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Sizes of files in bytes.
const (
	FileSizeDefault = 64 << 20
	FileSizeMin     = 8 << 10
	FileSizeMax     = 16 << 30
	// fileSizeCeiling bounds a file that was made for one large record.
	fileSizeCeiling = FileSizeMax + payloadMax + 2*blockSize
)

// Does not compile unless offsets fit into 32 bits, in units of alignment.
const _ = uint64((1<<32)*alignment - fileSizeCeiling)

// Options of a log.
type Options struct {
	// FileSize in bytes, FileSizeMin..FileSizeMax, rounded up to sectors; 0 means
	// FileSizeDefault. A larger record gets a file of its own. It applies to new files,
	// and may differ at each Open.
	FileSize int64
	// FilesSpare is how many freed files Reclaim keeps for reuse; it removes the rest. A Write that
	// needs a new file and finds no spare creates one; see EnsureSpare.
	FilesSpare int
	// Salt is a number that clients cannot guess. It may differ at each Open.
	Salt uint64
	// Vault encrypts the records that hold a prepare header. It is nil for an unencrypted log. A
	// log cannot be switched between the two.
	Vault *cipher.Vault
	// Bodies reads the body of a prepare from its segment, and verifies it against the
	// header. Read calls it for records of KindDirect; Open does not.
	Bodies func(*vsr.Header, BodyRef) ([]byte, error)
	// Repairable says that other replicas can supply the bodies of prepares. The log then keeps a
	// second copy of everything else (heads.go), and Open tolerates corruption that only leaves
	// holes (holes.go).
	Repairable bool
	// TrustBodies makes Write take the bodies of prepares as they are. They were hashed when they were proposed or
	// received, and each read verifies them. Without it, Write hashes them again, which finds the bugs that change one.
	TrustBodies bool

	// Cluster, Replica and Shard identify the log's owner, and must be the same at each Open.
	Cluster [16]byte
	Replica uint8
	Shard   uint32
}

func (o Options) complete() (Options, error) {
	if o.FileSize == 0 {
		o.FileSize = FileSizeDefault
	}
	if o.FileSize < FileSizeMin || o.FileSize > FileSizeMax {
		return o, fmt.Errorf("wal: file size of %d bytes, must be %d to %d", o.FileSize, FileSizeMin, int64(FileSizeMax))
	}
	if o.FilesSpare < 0 {
		return o, fmt.Errorf("wal: %d spare files, must not be negative", o.FilesSpare)
	}
	o.FileSize = roundUp(o.FileSize, disk.Sector)
	return o, nil
}

// Record is a record for Write. The kind determines which fields are used.
type Record struct {
	Kind    Kind
	Group   vsr.GroupID
	Header  *vsr.Header // KindPrepare, KindDirect, KindReset; must be finalized
	BodyRef *BodyRef    // KindDirect
	Body    []byte      // KindPrepare; the log neither modifies it nor retains it after the write
	Op      vsr.Op      // KindTruncate: the last op that stays; KindDirectSynced: the last op that it covers
	State   []byte      // KindState; the log neither modifies it nor retains it after the write
}

// Log is an open write-ahead log. It has a single writer: Write, Mark, WriteSyncMarker, Repair,
// Leave, Reclaim, Retire and Close must not run concurrently. All other methods may run at any
// time, except during or after Close.
type Log struct {
	d   disk.Disk
	dir string
	o   Options

	// mu guards what readers see.
	mu             sync.RWMutex
	groups         map[vsr.GroupID]*group
	pendingForgets map[vsr.GroupID]struct{} // deleted groups without a KindForget record so far
	files          []*file                  // in order; the last is being written
	stats          Stats                    // only Records, Writes and Syncs; Stats fills in the rest

	// making is held while a spare is created. spareMu guards nextSequence and spares, the files
	// that follow the current one, in order. Lock order: making before spareMu.
	making       sync.Mutex
	spareMu      sync.Mutex
	spares       []*file
	nextSequence uint64

	freeing      sync.Mutex // held by Retire and Free; lock order: before syncing
	retiredBelow uint64     // a durable mark says that no file below it is needed
	leftover     string     // name of a freed file that is not removed yet

	generation atomic.Uint64 // counts the calls of ExpireFiles

	failure atomic.Pointer[poisonError]

	// The fields up to batch are used by the writer only.
	cur        *file
	end        int64    // where the next record goes in cur
	chain      uint64   // checksum of the last record
	dataEnd    Position // end of the last record that is not a mark
	neededFrom uint64   // lowest file that is needed, as recorded in the last mark
	unfinished unfinished
	leaving    bool // the next record must start a new file; see Leave
	uncached   bool // the last write of records has bypassed the page cache, and so do the log's own records
	batch      batch
	heads      headsWriter

	syncing  sync.Mutex // held during a sync; lock order: before all but freeing
	progress progress
}

type poisonError struct{ cause error }

// poison makes the log refuse all further writes, and returns the error for the caller.
func (l *Log) poison(cause error) error {
	l.failure.CompareAndSwap(nil, &poisonError{cause})
	return l.poisoned()
}

// poisonUnlessFull poisons the log unless the error is a full disk. It is for calls that are safe
// to retry: a write, a rename or a removal, and never an fsync.
func (l *Log) poisonUnlessFull(err error) error {
	if Full(err) {
		return err
	}
	return l.poison(err)
}

// poisoned returns nil while the log may be written.
func (l *Log) poisoned() error {
	if p := l.failure.Load(); p != nil {
		return fmt.Errorf("%w: %s: %w; restart to recover what is durable", ErrPoisoned, l.dir, p.cause)
	}
	return nil
}

// Close writes a final mark record (KindMark), so that the next Open finds a sync marker for every
// record, and closes the files. A log whose write or fsync has failed (ErrPoisoned) is closed
// without a mark. If the disk is too full for the mark, the log is only synced, and the next Open
// recovers it as after a crash.
func (l *Log) Close() error {
	var err error
	if l.poisoned() == nil {
		err = l.Mark()
	}
	if Full(err) {
		err = l.Sync()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	l.heads.close()
	for _, f := range append(l.files, l.spares...) {
		f.readers.Lock()
		err = errors.Join(err, f.f.Close())
		f.readers.Unlock()
	}
	l.failure.CompareAndSwap(nil, &poisonError{errClosed})
	return err
}

var errClosed = errors.New("the log is closed")

// Last returns the last op of a group and its identity. If all of the group's ops were released,
// that is the last released op. It is 0 if the log does not know the group.
func (l *Log) Last(g vsr.GroupID) (vsr.Op, vsr.Identity) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if gr := l.groups[g]; gr != nil {
		return gr.last(), gr.lastID()
	}
	return 0, vsr.Identity{}
}

// First returns the lowest op of a group that Read can return, or Last+1 if Read can return no op.
func (l *Log) First(g vsr.GroupID) vsr.Op {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if gr := l.groups[g]; gr != nil {
		return gr.base + 1
	}
	return 1
}

// Identity returns the identity of an op, from the last released op on.
func (l *Log) Identity(g vsr.GroupID, op vsr.Op) (vsr.Identity, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if gr := l.groups[g]; gr != nil {
		return gr.identity(op)
	}
	return vsr.Identity{}, false
}

// Release reports that a checkpoint covers the group's ops up to and including op, so that they may
// be freed. The header of op itself stays readable. Release does nothing if op is already released
// or the log does not know the group. It panics if op is above Last.
func (l *Log) Release(g vsr.GroupID, op vsr.Op) {
	l.mu.Lock()
	defer l.mu.Unlock()
	gr := l.groups[g]
	if gr == nil {
		return
	}
	if op > gr.last() {
		panic(fmt.Sprintf("wal: bug: release group %d up to op %d, last is %d", g, op, gr.last()))
	}
	gr.release(op)
}

// Forget drops a group that was deleted. That becomes durable with the next Reclaim that frees a
// file; after a crash before then, Open finds the group again.
//
// A state record begins the group again, with an empty log. Once that record is durable, so is the deletion.
func (l *Log) Forget(g vsr.GroupID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups[g] != nil {
		delete(l.groups, g)
		if l.pendingForgets == nil {
			l.pendingForgets = map[vsr.GroupID]struct{}{}
		}
		l.pendingForgets[g] = struct{}{}
	}
}

// Stats of a log.
type Stats struct {
	Records uint64 // written since Open
	Writes  uint64 // vectored writes since Open
	Syncs   uint64 // fsyncs of records since Open
	Files   int    // in use, the current one included
	Spares  int    // preallocated files
	Bytes   int64  // total size of both
	Live    int64  // bytes of prepares that are neither released nor truncated
	Groups  int
}

// Stats returns the current statistics. It takes time proportional to the number of groups.
func (l *Log) Stats() Stats {
	l.mu.RLock()
	defer l.mu.RUnlock()
	s := l.stats
	s.Files, s.Groups = len(l.files), len(l.groups)
	s.Bytes, s.Live = l.usage()
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	s.Spares = len(l.spares)
	for _, f := range l.spares {
		s.Bytes += f.size
	}
	return s
}

// Size returns the bytes of all files, in use and spare.
func (l *Log) Size() int64 { return l.Stats().Bytes }
