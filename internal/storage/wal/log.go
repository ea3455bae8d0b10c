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
	// FilesSpare is how many freed files Reclaim keeps to be written again; it removes the
	// rest. A Write that needs the next file and finds no spare makes one: see EnsureSpare.
	FilesSpare int
	// Salt is a number that clients cannot guess. It may differ at each Open.
	Salt uint64
	// Vault encrypts prepares, and the records that hold a prepare header; nil: the log
	// is in the clear. A log that was made without a vault is never opened with one, or
	// the reverse.
	Vault *cipher.Vault
	// Bodies reads the body of a prepare from its segment, and verifies it against the
	// header. Read calls it for records of KindDirect; Open does not.
	Bodies func(*vsr.Header, BodyRef) ([]byte, error)
	// Repairable says that others can supply the bodies of prepares. The log then keeps a copy of all
	// else (heads.go), and Open goes on behind damage that leaves only holes (holes.go).
	Repairable bool

	// Whose log this is. All must be equal at each Open.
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

// Record is what Write appends. Which fields count depends on the kind.
type Record struct {
	Kind    Kind
	Group   vsr.GroupID
	Header  *vsr.Header // KindPrepare, KindDirect, KindReset: sealed
	BodyRef *BodyRef    // KindDirect
	Body    []byte      // KindPrepare; not changed, and not kept once it is written
	Op      vsr.Op      // KindTruncate: the last op that stays; KindDirectSynced: the last op that it covers
	State   []byte      // KindState: not changed, and not kept once it is written
}

// Log is an open log. Write, Mark, Witness, Reclaim, Retire and Close belong to the writer: one
// of them runs at a time. All other methods may run at any time, except during or after Close.
type Log struct {
	d   disk.Disk
	dir string
	o   Options

	// mu guards what readers see.
	mu             sync.RWMutex
	groups         map[vsr.GroupID]*group
	pendingForgets []vsr.GroupID // deleted groups without a KindForget record so far
	files          []*file       // in order; the last is being written
	stats          Stats         // only Records, Writes and Syncs; Stats fills in the rest

	// making is held while a spare is made. spareMu guards spares, which are the files
	// behind the current one in order, and nextSequence. Lock order: making before spareMu.
	making       sync.Mutex
	spareMu      sync.Mutex
	spares       []*file
	nextSequence uint64

	freeing      sync.Mutex // held by Retire and Free; lock order: before syncing
	retiredBelow uint64     // a durable mark says that no file below it is needed
	leftover     string     // name of a freed file that is not removed yet

	failure atomic.Pointer[poisonError]

	// The fields up to batch are used by the writer only.
	cur        *file
	end        int64    // where the next record goes in cur
	chain      uint64   // checksum of the last record
	dataEnd    Position // end of the last record that is not a mark
	neededFrom uint64   // lowest file that is needed, as the last mark said
	unfinished unfinished
	leaving    bool // the next record begins a file: see Leave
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

// poisonUnlessFull takes the error of a call that can be made again when there is room: a write, a rename or a
// removal, and never a sync.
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

// Close marks the log, so that the next Open has a witness for all of it, and
// closes its files. A poisoned log takes no mark: it is closed as it is. Without room for the
// mark it is only synced, and the next Open finds it as after a crash.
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

// Last returns the last op of a group and its identity: the commit-point op if
// the log holds none above it, and 0 if the log knows nothing of the group.
func (l *Log) Last(g vsr.GroupID) (vsr.Op, vsr.Identity) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if gr := l.groups[g]; gr != nil {
		return gr.last(), gr.lastID()
	}
	return 0, vsr.Identity{}
}

// First returns the lowest op of a group that Read finds, which is Last+1 when
// there is none.
func (l *Log) First(g vsr.GroupID) vsr.Op {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if gr := l.groups[g]; gr != nil {
		return gr.base + 1
	}
	return 1
}

// Identity returns the identity of an op, from the commit point on.
func (l *Log) Identity(g vsr.GroupID, op vsr.Op) (vsr.Identity, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if gr := l.groups[g]; gr != nil {
		return gr.identity(op)
	}
	return vsr.Identity{}, false
}

// Release says that the ops up to op are in a checkpoint and need not be kept. The header
// of op itself stays readable. Nothing happens if op was released already or the log does
// not know the group. An op above Last is a bug, and panics.
func (l *Log) Release(g vsr.GroupID, op vsr.Op) {
	l.mu.Lock()
	defer l.mu.Unlock()
	gr := l.groups[g]
	if gr == nil {
		return
	}
	if op > gr.last() {
		panic(fmt.Sprintf("wal: release group %d up to op %d, last is %d", g, op, gr.last()))
	}
	gr.release(op)
}

// Forget says that the group was deleted for ever. The log says so on disk with the next
// Reclaim that frees a file: after a crash before that, Open finds the group again.
func (l *Log) Forget(g vsr.GroupID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups[g] != nil {
		delete(l.groups, g)
		l.pendingForgets = append(l.pendingForgets, g)
	}
}

// Stats of a log.
type Stats struct {
	Records uint64 // written since Open
	Writes  uint64 // vectored writes since Open
	Syncs   uint64 // of records, since Open
	Files   int    // in use, the current one included
	Spares  int    // ready behind them
	Bytes   int64  // size of both
	Live    int64  // bytes of prepares that are neither released nor truncated
	Groups  int
}

// Stats returns the present statistics. It visits every group.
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
