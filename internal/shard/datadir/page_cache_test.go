package datadir

import (
	"encoding/hex"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
)

func TestPageCacheKeepsItsIDUnlessWritesMayBeLost(t *testing.T) {
	for _, c := range []struct {
		name                        string
		fails, stops, reboots, kept bool
	}{
		{name: "a killed process", kept: true},
		{name: "a stop and a reboot", stops: true, reboots: true, kept: true},
		{name: "a power loss", reboots: true},
		{name: "a failed sync", fails: true, stops: true},
	} {
		d, machine := memdisk.New(memdisk.Options{}), uint64(2)
		cache := ReadPageCache(d, machine, 1)
		err := cache.Begin()
		const golden = "47414c474f504331" + "0100000000000000" + "0200000000000000"
		if got := hex.EncodeToString(d.Bytes(layout.PageCache)); err != nil || got[:len(golden)] != golden {
			t.Fatalf("the file has %s, %v; want %s and a checksum", got, err, golden)
		}
		if c.fails {
			cache.Distrust()
		}
		if c.stops {
			err = cache.End()
		}
		if c.reboots {
			d, machine = d.PowerLoss(nil), 3
		}
		if kept := ReadPageCache(d, machine, 9).ID() == cache.ID(); err != nil || kept != c.kept {
			t.Errorf("after %s, kept is %v, %v; want %v", c.name, kept, err, c.kept)
		}
	}
}

func TestPageCacheChangesItsIDWhenWritesAreFoundMissing(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	if err := ReadPageCache(d, 2, 1).Begin(); err != nil {
		t.Fatal(err)
	}
	next := ReadPageCache(d, 2, 5)
	if next.NoteLoss(); ReadPageCache(d, 2, 9).ID() == 1 {
		t.Error("a crash during the recovery keeps the id")
	}
	if err := next.Begin(); err != nil || next.ID() == 1 {
		t.Errorf("the id is %d, %v", next.ID(), err)
	}
}
