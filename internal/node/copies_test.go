package node

import (
	"errors"
	"testing"

	"galgo/internal/storage/superblock"
)

// FORMAT and LIFE are read before the engine opens. With both rotten on all nodes, no life goes
// back, and a disk of the past stays one.
func TestRottenLivesAreMended(t *testing.T) {
	c := members(t, 3)
	const future = 1 << 61
	var all []*running
	for i, d := range together(t, c) {
		if err := superblock.WriteBoot(d, superblock.Boot{Number: future, Outdated: i == 2}); err != nil {
			t.Fatal(err)
		}
		d.FlipBit(superblock.BootName, int64(8+i), 1)
		d.FlipBit(superblock.IdentityName, 20, 0)
		all = append(all, begin(t, c[i], d))
	}
	for _, p := range all[:2] {
		p.serves(t)
		if l, _, err := superblock.ReadBoot(p.disk); p.node.cluster.boot <= future || l.Number <= future || err != nil {
			t.Errorf("life %d, %v", l.Number, err)
		}
	}
	if _, err := all[2].ends(t); !errors.Is(err, ErrOutdatedDisk) {
		t.Errorf("a disk of the past ends with %v", err)
	}
}
