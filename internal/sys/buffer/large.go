package buffer

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// LargeSize is the size from which an allocation costs far more than a look at the runtime's statistics.
const LargeSize = 1 << 20

var ceiling atomic.Int64

// SetCeiling tells how many bytes the runtime of this process can have. With 0, which is the default, nothing makes room.
func SetCeiling(bytes int64) { ceiling.Store(bytes) }

// Make is make for a size that a client can choose.
func Make(size int) []byte {
	b := TryMake(size)
	if b == nil {
		return make([]byte, size)
	}
	return b
}

// allocating keeps two callers who have waited for the same collection from counting on the same room.
var allocating sync.Mutex

// TryMake returns nil if there is no room, even after a collection.
func TryMake(size int) []byte {
	if isAmple(size) {
		return make([]byte, size)
	}
	allocating.Lock()
	defer allocating.Unlock()
	if !MakeRoom(size) {
		return nil
	}
	return make([]byte, size)
}

// isAmple reports whether there is so much room that callers may allocate in parallel.
func isAmple(size int) bool { return size < LargeSize || int64(size) <= room(size)/4 }

// MakeRoom collects the garbage if that many more bytes would exceed the ceiling, and reports whether they fit then. The
// runtime allocates first and collects afterwards, so a few large messages that are long done would end a small node.
func MakeRoom(size int) bool {
	if size < LargeSize || int64(size) <= room(size) {
		return true
	}
	if size > sizeMax {
		debug.FreeOSMemory()
	} else {
		runtime.GC()
	}
	return int64(size) <= room(size)
}

// patient keeps two callers of WhenFree from counting on the same room.
var patient sync.Mutex

// waitMax is longer for a size that does more harm, and below the time that clients and other nodes allow for that size.
func waitMax(size int) time.Duration { return time.Second + time.Duration(size>>20)*time.Second/5 }

// WhenFree calls allocate once there is room for size bytes, and must not run on an event loop. It is for what a budget cannot
// hold back: a single message that exceeds the budget, and the frames of other nodes, which may be what frees it. The holders
// of memory may wait for the caller, so after waitMax it goes on without room.
func WhenFree(size int, allocate func()) {
	const pause = 50 * time.Millisecond
	if isAmple(size) {
		allocate()
		return
	}
	deadline := time.Now().Add(waitMax(size))
	patient.Lock()
	defer patient.Unlock()
	for !MakeRoom(size) && time.Now().Before(deadline) {
		patient.Unlock()
		time.Sleep(pause)
		patient.Lock()
	}
	allocate()
}

// room returns how far the memory in use, garbage included, is below the ceiling. For a very large size the free parts of the heap
// count as used: it may fit into none of them, and a runtime that is short of CPU does not give them back in time.
func room(size int) int64 {
	most := ceiling.Load()
	if most == 0 {
		return math.MaxInt64
	}
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	used := s[0].Value.Uint64() - s[2].Value.Uint64()
	if size <= sizeMax {
		used -= s[1].Value.Uint64()
	}
	return most - int64(used)
}
