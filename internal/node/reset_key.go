package node

import (
	"crypto/rand"
	"os"
	"path/filepath"
)

// resetKeyName is the file in system.runtime.path with the key of QUIC's stateless resets.
const resetKeyName = "quic_reset.key"

// loadResetKey returns the key that is stored in a directory, or else stores a new one. The file is not synced, because
// without it clients only reconnect later.
func loadResetKey(dir string) (*[32]byte, error) {
	path, key := filepath.Join(dir, resetKeyName), new([32]byte)
	// A crash can leave a file of zeros, which anybody could guess.
	if stored, err := os.ReadFile(path); err == nil && len(stored) == len(key) && [32]byte(stored) != *key {
		return (*[32]byte)(stored), nil
	}
	rand.Read(key[:]) // never fails: the runtime ends the process instead
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return key, os.WriteFile(path, key[:], 0o600)
}
