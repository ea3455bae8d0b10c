package peer

import (
	"errors"
	"testing"
)

// A lost node is told so by its name, unless the disk is one that may have been admitted since.
func TestLostNodeIsKnownByName(t *testing.T) {
	current := member(1, 5, "")
	table := tableOf(10, current)
	table.Lost = func(string) error { return errors.New("lost") }
	for name, tc := range map[string]struct {
		introduction
		lost bool
	}{
		"a founder that was never stored": {introduction{disk: DiskID{0xff}}, true},
		"admitted by a lost op":           {introduction{disk: DiskID{0xff}, admitted: 9}, true},
		"its successor":                   {introduction{disk: current.Disk, admitted: 5}, false},
		"admitted after the table":        {introduction{disk: DiskID{0xff}, admitted: 11}, false},
		"an empty directory":              {introduction{}, false},
	} {
		if err := table.removal(&tc.introduction); (err != nil) != tc.lost {
			t.Errorf("%s: %v", name, err)
		}
	}
}
