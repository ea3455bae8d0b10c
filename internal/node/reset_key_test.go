package node

import (
	"os"
	"path/filepath"
	"testing"
)

func TestResetKeyOutlivesARestartUnlessItIsCorrupt(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "runtime")
	load := func() [32]byte {
		key, err := loadResetKey(dir)
		if err != nil || *key == [32]byte{} {
			t.Fatalf("key %x, %v", key, err)
		}
		return *key
	}
	for _, corrupt := range [][]byte{nil, {1}, make([]byte, 32)} {
		first := load()
		if load() != first {
			t.Error("the key changes")
		}
		if err := os.WriteFile(filepath.Join(dir, resetKeyName), corrupt, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	load()
}
