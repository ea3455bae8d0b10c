package engine

import (
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/superblock"
)

// A start applies what the metadata log names as committed, and makes groups of it. A later view
// may drop the prepare that named it, so the start records the commit point in the superblock.
// Otherwise the next start would find groups that the metadata does not have.
func TestWhatAStartAppliesIsKnownToTheNext(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, _ := c.begin()
	for _, name := range []string{"a", "b", "d", "e"} { // no groups, so nothing else writes the superblock
		c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: name}.Append(nil))
	}
	for i := range c.nodes {
		c.kill(i)
		c.start(i, false)
		c.wantKnown(i, c.disks[i])
	}
}

// wantKnown checks that after a power loss the superblock still has the commit point up to which a
// node applied its log at the start.
func (c *cluster) wantKnown(i int, d *memdisk.Disk) {
	c.t.Helper()
	applied := uint64(c.nodes[i].engine.Statuses(0)[0].CommitMin)
	store, err := superblock.Open(d.Clone().PowerLoss(nil), "metadata")
	if err != nil {
		c.t.Fatal(err)
	}
	state, err := superblock.DecodeState(store.Latest().Payload)
	if err != nil {
		c.t.Fatal(err)
	}
	if applied == 0 || state.CommitMax < applied {
		c.t.Errorf("node %d has applied op %d at its start, its superblock knows op %d", i, applied, state.CommitMax)
	}
}

// An earlier start wrote the superblock and ended because the sync of the directory failed. The
// new superblock can be read, but the next power loss may take it away.
//
// It fails if a start does not write the superblock anew.
func TestWhatAStartAppliesIsKnownThroughAFailedSync(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, _ := c.begin()
	for _, name := range []string{"a", "b", "d", "e"} {
		c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: name}.Append(nil))
	}
	c.kill(0)
	failed := 0
	for at := 1; at <= 8; at++ {
		d := c.disks[0].Clone()
		d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: memdisk.Named("metadata"), At: at})
		if c.startOn(0, d, false) == nil {
			continue
		}
		failed++
		d = d.Kill()
		if err := c.startOn(0, d, false); err != nil {
			t.Fatal(err)
		}
		c.wantKnown(0, d)
		c.nodes[0] = nil
	}
	if failed < 2 {
		t.Errorf("%d starts ended by a failed sync, want also one behind the superblock", failed)
	}
}
