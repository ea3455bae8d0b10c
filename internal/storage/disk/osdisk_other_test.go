//go:build !linux && !darwin

package disk_test

import (
	"strings"
	"testing"

	"galgo/internal/storage/disk"
)

// Who starts a server here is told where it runs.
func TestOSIsRefused(t *testing.T) {
	_, err := disk.OpenOS(t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "run it in WSL") {
		t.Fatalf("open: %v, want what to do instead", err)
	}
}
