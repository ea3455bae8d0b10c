package disk_test

import (
	"math/rand/v2"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

// The disk fails from each call on, and then power is lost.
func TestReplaceWithCopies(t *testing.T) {
	for _, old := range []string{"", "old"} {
		for call, done := 1, false; !done; call++ {
			d := memdisk.New(memdisk.Options{})
			if old != "" {
				d.Put("a", []byte(old))
				d.Put("a.copy", []byte(old))
			}
			d.Inject(memdisk.Fault{Class: memdisk.Fail, At: call, Times: memdisk.Forever})
			done = disk.Replace(disk.WithCopies(d), "a", [][]byte{[]byte("new")}) == nil
			allowed := map[string]bool{"new": true, old: !done}
			for seed := range uint64(100) {
				after := d.PowerLoss(rand.New(rand.NewPCG(seed, 1)))
				file, second := string(after.Bytes("a")), string(after.Bytes("a.copy"))
				if !allowed[file] || !allowed[second] || file != "" && second == "" {
					t.Fatalf("over %q, call %d, success %v: file %q, copy %q", old, call, done, file, second)
				}
			}
		}
	}
}
