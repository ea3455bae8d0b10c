//go:build linux

package test

import (
	"os"
	"path/filepath"
	"testing"

	"galgo/internal/storage/layout"
	"galgo/internal/testutil/testenv"
)

// A directory of 0.3.0 or before has no reserve, and may be full to the last byte. Nothing but a topic can be deleted from it.
func TestFullDirectoryWithoutAReserveFreesItself(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newSmallCluster(t, "tmpfs", 1, 64<<20, quickRemedies...)
	s := r.fleet[0]
	sendBulk(t.Context(), r.c, 50)
	r.dial(0) // If the log of the metadata ends with a login, the start has to copy its file.
	s.kill()
	check(t, os.RemoveAll(filepath.Join(s.dir, layout.Reserve)))
	r.disks[0].fill()
	s.launch()
	r.eventually(0, "topic delete s.t --yes", "")
	r.eventually(0, "topic create s.t", "")
	r.awaitSends()
}
