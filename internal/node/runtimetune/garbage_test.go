package runtimetune

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func TestGCPercentFollowsTheScannableHeap(t *testing.T) {
	for _, c := range []struct {
		liveMiB, scannableMiB uint64
		want                  int
	}{{0, 0, 300}, {20, 5, 300}, {100, 10, 74}, {140, 15, 56}, {100, 40, 120}, {2000, 10, 30}, {2000, 1000, 150}, {2000, 2000, 300}} {
		if got := gcPercentFor(c.liveMiB<<20, c.scannableMiB<<20); got != c.want {
			t.Errorf("%d MiB, of which %d are scannable: %d %%, want %d", c.liveMiB, c.scannableMiB, got, c.want)
		}
	}
}

func TestBatchesLowerGCPercentWhileTheyLive(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(GCPercent))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	paceCollections(ctx)
	await := func(percent uint64) {
		for now := []metrics.Sample{{Name: "/gc/gogc:percent"}}; ; runtime.GC() {
			if metrics.Read(now); now[0].Value.Uint64() == percent {
				return
			}
		}
	}
	batches := make([]byte, 512<<20)
	await(gcPercentMin)
	runtime.KeepAlive(batches)
	await(GCPercent)
}
