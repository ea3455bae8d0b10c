//go:build linux

package test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// Only the binary of these tests has cheap hashes.
func TestCostOfStoredPasswords(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for program, want := range map[string]string{shippedBinary(t): "$m=19456,t=2,p=1$", binary: "$m=8,t=1,p=1$"} {
		s := newServer(t)
		s.binary = program
		s.start()
		_, err := s.dial().CreateUser(t.Context(), client.UserSpec{Name: "ada", Password: "a password"})
		check(t, err)
		s.kill()
		files, _ := filepath.Glob(filepath.Join(s.dir, "metadata/wal/*"))
		hashes := 0
		for _, name := range files {
			log, err := os.ReadFile(name)
			check(t, err)
			hashes += bytes.Count(log, []byte(want))
		}
		if hashes < 2 {
			t.Errorf("%s has stored %d hashes with %s, want those of root and ada", program, hashes, want)
		}
	}
}
