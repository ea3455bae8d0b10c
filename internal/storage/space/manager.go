// Package space owns the disk space of a node, so that a node whose disk is full can still free it.
//
// Freeing space needs space: a login, a vote and a deletion are written to a log, and retention removes files only after
// a checkpoint. Two things keep that possible. Messages are refused at a watermark, before the disk is full. And because
// other programs can fill the disk too, the node holds a reserve in files of its own, which shrink when a write finds no
// free block.
package space

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"sync"
	"sync/atomic"

	"galgo/internal/storage/disk"
)

// Level says how short of space a node is.
type Level int32

const (
	Ample Level = iota
	// Low is a warning. Segments are no longer allocated ahead, and compaction runs at full speed.
	Low
	// Full means that the free space is below the watermark. The node proposes no messages.
	Full
	// Critical means that half of that is gone too, or that the reserve is in use. The node takes messages from other
	// nodes only if they need it for a quorum.
	Critical
)

// Watermark returns the free bytes below which a disk of the given size is Full.
func Watermark(total uint64) uint64 { return min(total/20, 1<<30) }

// LowMark returns the free bytes below which such a disk is Low.
func LowMark(total uint64) uint64 { return min(total/10, 10*Watermark(total)) }

// Options configure a Manager.
type Options struct {
	Disk disk.Disk
	// Free returns the free and the total bytes of the disk. A total of 0 means that they are unknown.
	Free func() (free, total uint64, err error)
	// LogFile is the size of a file of a write-ahead log. Unwritten is the most bytes of messages that a checkpoint may
	// have to write to segments. The size of the reserve follows from both.
	LogFile, Unwritten int64
	// IsSparse reports whether a file lacks the blocks for its length. It may be nil.
	IsSparse func(name string) bool
	// Note logs an event for the operator.
	Note func(msg string, args ...any)
}

// Manager measures the free space, and decides who may use it. It is safe for concurrent use. A nil Manager stands for
// a disk without a limit, in the methods that shards call.
type Manager struct {
	o       Options
	reserve reserve

	level       atomic.Int32
	free, total atomic.Int64 // at the last measurement
	written     atomic.Int64 // bytes that partitions have written since the start
	measureAt   atomic.Int64 // the value of written at which the next measurement is due
	promised    atomic.Int64 // an estimate of the bytes that were admitted, but are not in segments yet
	unwritten   atomic.Int64 // see AddUnwritten
	oversized   atomic.Int64 // the size of the last batch that would not have fitted even alone
	lacked      atomic.Bool  // see HasLacked
	started     atomic.Bool  // Tend has run
	sparse      atomic.Bool  // see AllowSparseFiles

	advice atomic.Pointer[func() string] // see Advise

	measuring sync.Mutex

	claiming sync.Mutex
	claimed  [Replay + 1]uint64 // the sum of the claims of each use

	// Only Tend uses these.
	noted       Level
	notedSparse bool
}

// New returns a manager. It does no I/O.
func New(o Options) *Manager {
	return &Manager{o: o, reserve: reserve{disk: o.Disk, isSparse: o.IsSparse}}
}

// Level returns the result of the last measurement. It does not block.
func (m *Manager) Level() Level {
	if m == nil {
		return Ample
	}
	return Level(m.level.Load())
}

// Headroom returns the free bytes above the watermark at the last measurement, or 0 if there was none. It does not block.
func (m *Manager) Headroom() uint64 {
	if m == nil {
		return 0
	}
	return uint64(max(m.free.Load()-m.watermark(), 0))
}

// Admit reports whether a primary may propose a batch of n bytes. It does not block.
//
// The level alone would not do, because on a small disk the batches in flight can be larger than the watermark. Each
// counts twice, for the log and for its segment.
func (m *Manager) Admit(n int) bool {
	if m == nil || m.total.Load() == 0 {
		return true
	}
	size, free, promised := int64(n), m.free.Load(), m.promised.Load()
	switch {
	case m.Level() >= Full, promised > 0 && 2*(promised+size) > free-m.watermark()/2:
		return false
	case 2*size > free:
		m.oversized.Store(size)
		return false
	}
	m.promised.Add(size)
	return true
}

// Holds reports whether a backup has room for a batch of n bytes, beside those in flight. It does not block.
//
// Each counts twice, as in Admit. They may take half of the partitions' part of the reserve. The rest is for the checkpoint
// that must precede the removal of any file.
//
// Tend forgets the batches in flight, although on a slow node they may still lack their segment. So a full disk also counts what
// AddUnwritten has been told. Any other may have allocated the room for that ahead.
func (m *Manager) Holds(n int) bool {
	if m == nil || m.total.Load() == 0 {
		return true
	}
	needed := 2 * (m.promised.Load() + int64(n))
	if m.Level() >= Full {
		needed += m.unwritten.Load()
	}
	holds := needed <= m.free.Load()+m.spendable()
	if !holds {
		m.lacked.Store(true)
	}
	return holds
}

// HasLacked reports whether Holds has been false since the last call.
func (m *Manager) HasLacked() bool { return m.lacked.Swap(false) }

// AddUnwritten changes the bytes of the batches that are in a log, and not in segments yet.
func (m *Manager) AddUnwritten(n int64) {
	if m != nil {
		m.unwritten.Add(n)
	}
}

// Promise counts a batch that a backup has taken, until it is in its segment.
func (m *Manager) Promise(n int) {
	if m != nil {
		m.promised.Add(int64(n))
	}
}

// Use is a kind of work that can wait for space. The more urgent ones come later.
type Use int

const (
	// Copying is a transfer from another node, or a restore.
	Copying Use = iota
	// Freeing may be the way out of a full disk: compaction, or the transfer of a replica that the next deletion may need
	// for its quorum. It goes below the watermark, and counts on half of the partitions' part of the reserve.
	Freeing
	// Replay writes the messages of the log to segments during a start.
	Replay
)

// Check returns an error that wraps disk.ErrNoSpace unless the disk has room for n more bytes. It asks the filesystem.
func (m *Manager) Check(use Use, n uint64) error {
	free, kept, limited := m.roomFor(use)
	if !limited || free >= n+kept {
		return nil
	}
	return noSpace(n, kept, free)
}

func noSpace(needed, kept, free uint64) error {
	return fmt.Errorf("%w: it needs %s, and %s must stay free, but the disk has %s", disk.ErrNoSpace, megabytes(needed), megabytes(kept), megabytes(free))
}

func (m *Manager) roomFor(use Use) (free, kept uint64, limited bool) {
	if m == nil {
		return 0, 0, false
	}
	free, total, err := m.o.Free()
	if use == Freeing {
		free += uint64(m.spendable())
	}
	return free, [...]uint64{Copying: Watermark(total), Freeing: Watermark(total) / 5, Replay: 0}[use], err == nil && total > 0
}

// CoversStart reports whether the reserve holds the log files that a start may have to create, whatever segments take. It blocks.
func (m *Manager) CoversStart() bool {
	if m == nil || m.o.Disk == nil {
		return false
	}
	m.measure()
	floor, _ := m.reserveSize()
	return min(floor, m.reserve.size()) >= 2*m.o.LogFile
}

// AllowSparseFiles lets the rest of the start create log files without their blocks, if there is no room for those. The copy
// that a start makes of a log file then takes only the space of its records. Later writes to it may need the reserve.
func (m *Manager) AllowSparseFiles() { m.sparse.Store(true) }

// Free returns the free and the total bytes of the disk, or zeros if they are unknown. It asks the filesystem.
func (m *Manager) Free() (free, total uint64) {
	if m != nil {
		if free, total, err := m.o.Free(); err == nil {
			return free, total
		}
	}
	return 0, 0
}

// Total returns the second result of Free.
func (m *Manager) Total() uint64 {
	_, total := m.Free()
	return total
}

// Tend notices what other programs have written or removed, fills the reserve, and logs a change of the level. Call it when
// the node has recovered, and then about once a second, from one goroutine at a time.
func (m *Manager) Tend() {
	m.measure()
	if m.total.Load() == 0 {
		return
	}
	if !m.started.Swap(true) {
		m.reserve.renew(m.free.Load() - m.watermark())
		m.measure()
	}
	// Batches that were dropped, or that wait long for their segment, must not be counted for ever.
	m.promised.Store(0)
	floor, size := m.reserveSize()
	if m.reserve.fill(floor, size, m.free.Load(), m.watermark()) {
		m.measure()
	}
	m.report()
}

// smallFiles is the room for superblocks, snapshots and checkpoint tables in each part of the reserve.
const smallFiles = 2 << 20

// reserveSize returns the wanted size of the reserve, and the floor below which partitions may not shrink it. The floor has
// room for the next file of the metadata's log, and for the copy of a log file that a start makes after a crash. The rest
// grows with what the partitions have written, so that a node which is hardly used stays small.
func (m *Manager) reserveSize() (floor, size int64) {
	most := m.total.Load() / 8
	floor = min(2*m.o.LogFile+smallFiles, most/2)
	written := int64(1) << bits.Len64(uint64(m.written.Load()+smallFiles))
	return floor, min(floor+min(written, m.o.Unwritten+2*m.o.LogFile+smallFiles), most)
}

func (m *Manager) watermark() int64 { return int64(Watermark(uint64(m.total.Load()))) }

// measuresPerWatermark is how often the disk is measured while partitions write as much as the watermark.
const measuresPerWatermark = 16

// measure updates the level. If the filesystem does not respond with its size, the level stays.
func (m *Manager) measure() {
	m.measuring.Lock()
	defer m.measuring.Unlock()
	free, total, err := m.o.Free()
	if err != nil || total == 0 {
		m.measureAt.Store(math.MaxInt64) // Tend tries again.
		return
	}
	m.free.Store(int64(min(free, math.MaxInt64)))
	m.total.Store(int64(min(total, math.MaxInt64)))
	m.measureAt.Store(m.written.Load() + m.watermark()/measuresPerWatermark)
	m.level.Store(int32(m.levelOf(free, total)))
}

// spendable returns how much the reserve may shrink before half of the partitions' part is gone.
func (m *Manager) spendable() int64 {
	floor, _ := m.reserveSize()
	return max(m.reserve.held.Load()-(floor+m.reserve.peak.Load())/2, 0)
}

func (m *Manager) levelOf(free, total uint64) Level {
	switch mark := Watermark(total); {
	case free < mark/2, m.reserve.held.Load() < m.reserve.peak.Load(): // Under a quota, only the second tells.
		return Critical
	case free < mark:
		return Full
	case free < LowMark(total):
		return Low
	}
	return Ample
}

// wrote counts the bytes of a partition or of its log. Producers can fill a disk between two calls of Tend.
func (m *Manager) wrote(n int64, toSegment bool) {
	if toSegment {
		m.promised.Add(-min(n, m.promised.Load()))
	}
	if m.written.Add(n) >= m.measureAt.Load() {
		m.measure()
	}
}

// Remedy is the next step for the operator of a node that is short of space.
const Remedy = "delete or purge a topic, lower its retention or set its local_retention, remove other files or enlarge the disk"

// Advise sets a function that knows better than Remedy, unless it returns "". It must be safe for concurrent use.
func (m *Manager) Advise(advice func() string) {
	if m != nil {
		m.advice.Store(&advice)
	}
}

// Remedy returns the next step for the operator of this node.
func (m *Manager) Remedy() string {
	if advice := m.advice.Load(); advice != nil {
		return cmp.Or((*advice)(), Remedy)
	}
	return Remedy
}

func (m *Manager) report() {
	note := func(msg string) {
		m.o.Note(msg, "free", megabytes(m.free.Load()), "watermark", megabytes(m.watermark()))
	}
	was := m.noted
	switch m.noted = min(m.Level(), Full); {
	case m.noted == was:
	case m.noted == Full:
		note("the disk is full, and the node takes no messages until it has space: " + m.Remedy())
	case was == Full:
		note("the disk has space again, and the node takes messages")
	case m.noted == Low:
		note("the disk is nearly full; below the watermark the node takes no messages: " + m.Remedy())
	}
	if !m.notedSparse && m.reserve.useless.Load() {
		m.notedSparse = true
		m.o.Note("the filesystem allocates no blocks in advance, so the reserve has no effect; keep other programs from filling the disk, for example with a reservation of ZFS")
	}
	if size := m.oversized.Swap(0); size > 0 {
		m.o.Note("refused a batch that is too large for the free disk space; send smaller ones, or make room: "+m.Remedy(), "batch", megabytes(size), "free", megabytes(m.free.Load()))
	}
}

func megabytes[N int64 | uint64](n N) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
