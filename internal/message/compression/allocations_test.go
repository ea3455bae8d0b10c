//go:build !race

// The race detector empties pools at random, so encoders would be allocated again.

package compression

import (
	"math/rand/v2"
	"runtime"
	"testing"
)

func TestALargeBlockIsAllocatedOnce(t *testing.T) {
	noise := make([]byte, 24<<20)
	rand.NewChaCha8([32]byte{}).Read(noise)
	u, _ := Unpack(kafkaBatch(None, noise, []byte("v")), nil)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := u.IntoBlock(func(index uint32) bool { return index == 0 })
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; err != nil || got >= 2*uint64(len(noise)) {
		t.Errorf("a message of %d bytes takes %d: %v", len(noise), got, err)
	}
}
