package buffer

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

// LargeSize is the size from which an allocation costs far more than a look at the runtime's statistics.
const LargeSize = 1 << 20

var ceiling atomic.Int64

// SetCeiling tells how many bytes the runtime of this process can have. With 0, which is the default, nothing makes room.
func SetCeiling(bytes int64) { ceiling.Store(bytes) }

// Make is make for a large size that the budget or a Turn covers.
func Make(size int) []byte {
	MakeRoom(size)
	return make([]byte, size)
}

// MakeRoom collects the garbage if that many more bytes would exceed the ceiling. The runtime allocates first and collects
// afterwards, so a few large messages that are long done would end a small node.
func MakeRoom(size int) {
	if size >= LargeSize && int64(size) > room(size) {
		collect(size)
	}
}

func collect(size int) {
	if size > sizeMax {
		debug.FreeOSMemory()
	} else {
		runtime.GC()
	}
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
