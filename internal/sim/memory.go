package sim

import (
	"os"
	"runtime/debug"
)

// A run must fit in 2 GB, so that a laptop can play a seed on each CPU. Nearly all that it keeps are the files of its nodes.
const (
	// heapLimit is where the collector stops letting garbage grow.
	heapLimit = 1500 << 20
	// storedMax limits the committed bytes of a run times its nodes. Each is in a log and in a segment at most.
	storedMax = 400 << 20
	// smallPayload is the size in bytes to which messages are cut beyond storedMax.
	smallPayload = 64
)

// TuneGC prepares a process for playing seeds. Runs allocate much and mostly keep little, so collections are
// rare until the heap is large. GOGC and GOMEMLIMIT override this.
func TuneGC() {
	preferHugePages()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(heapLimit)
	}
}

// payloadWithinMemory returns the size of a new message for which a client has drawn this one.
func (w *world) payloadWithinMemory(drawn int) int {
	if w.transfers.stored*int64(len(w.nodes)) > storedMax {
		return min(drawn, smallPayload)
	}
	return drawn
}
