package runtimetune

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// GCPercent is the highest GOGC of a server. Most garbage is received batches of about 1 MB. While the heap
// is small, collecting them costs more than it saves. At 100, durable produce requests are 20 % slower;
// at 200 the server uses 5 % more CPU; 400 uses 20 % more memory and is no faster.
const GCPercent = 300

const (
	gcPercentMin = 30
	// garbageBytes is the least garbage that pays for the part of a collection that does not depend on the heap.
	garbageBytes = 64 << 20
)

// gcPercentFor returns the GOGC for a live heap, of which scannable bytes may have pointers. The runtime allows garbage in
// proportion to the whole heap, but a collection takes time only for the scannable part. Batches have no pointers, so
// garbage in proportion to them would multiply the memory of a busy server, and save nothing. The scan comes on top of the
// fixed part, so it adds its own size to garbageBytes until it is the larger cost.
func gcPercentFor(live, scannable uint64) int {
	percent := max(100*(garbageBytes+scannable), GCPercent*scannable) / max(live, 1)
	const step = 2 // Each change stops all goroutines for a moment. A coarse step would round much of the allowance away.
	return int(min(max(percent, gcPercentMin), GCPercent)) / step * step
}

// pacer sets GOGC after each collection, until its context ends.
type pacer struct {
	ctx     context.Context
	percent int
	heap    []metrics.Sample
}

func paceCollections(ctx context.Context) {
	p := &pacer{ctx, GCPercent, []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}}
	p.awaitCollection()
}

func (p *pacer) awaitCollection() {
	runtime.AddCleanup(new(*byte), (*pacer).collected, p) // The runtime may batch small objects that have no pointer.
}

func (p *pacer) collected() {
	if p.ctx.Err() != nil {
		return
	}
	metrics.Read(p.heap)
	if percent := gcPercentFor(p.heap[0].Value.Uint64(), p.heap[1].Value.Uint64()); percent != p.percent {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
	p.awaitCollection()
}
