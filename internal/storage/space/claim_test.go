package space

import (
	"errors"
	"testing"

	"galgo/internal/storage/disk"
)

func TestClaimsShareTheFreeSpace(t *testing.T) {
	free := uint64(mark + 1000)
	m := New(Options{Free: func() (uint64, uint64, error) { return free, total, nil }})
	first, second := m.NewClaim(Copying), m.NewClaim(Copying)
	want := func(when string, c *Claim, n, lacking uint64) {
		t.Helper()
		got, err := c.Lacking(n), c.Take(n)
		if got != lacking || errors.Is(err, disk.ErrNoSpace) != (lacking > 0) {
			t.Errorf("%s: %d bytes lack %d, want %d; %v", when, n, got, lacking, err)
		}
	}
	want("alone", first, 600, 0)
	want("beside another", second, 600, 200)
	free -= 500
	first.Wrote(500)
	want("when the other has written", second, 401, 1)
	urgent := m.NewClaim(Freeing)
	want("work that frees space", urgent, free-mark/5, 0)
	want("beside claims that cannot be met", second, 1, 0)
	urgent.Wrote(free - mark/5 - 50)
	want("beside work that frees space", second, 351, 1)
	urgent.End()
	first.End()
	want("after its end", first, 499, 0)
	want("when the others have ended", second, 500, 0)
}
