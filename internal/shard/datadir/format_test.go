package datadir

import (
	"errors"
	"strings"
	"testing"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/superblock"
)

// A start is refused before anything is changed if the directory needs a key that is not
// configured, or another one, or if a key is configured for a directory in the clear. The
// error names the setting to change.
func TestFormatRefusesKeys(t *testing.T) {
	format := func(d *memdisk.Disk, ring *cipher.Ring) error {
		return Format(d, Config{
			Identity: superblock.Identity{Cluster: [16]byte{1}, Node: [16]byte{7}, ReplicaCount: 1}, Shards: 1, WALFileSize: 64 << 10, Ring: ring,
		})
	}
	for _, c := range []struct {
		name       string
		made, with *cipher.Ring
		want       error
		says       string
	}{
		{"no key", ciphertest.Ring(1), nil, cipher.ErrKeyMissing, "set system.encryption.enabled to true"},
		{"another key", ciphertest.Ring(1), ciphertest.Ring(2), cipher.ErrKeyUnknown, "add it to system.encryption.older_keys"},
		{"a key for what is clear", nil, ciphertest.Ring(1), cipher.ErrNotEncrypted, "set system.encryption.enabled to false"},
		{"the same", ciphertest.Ring(1), ciphertest.Ring(1), nil, ""},
		{"never a key", nil, nil, nil, ""},
	} {
		d := memdisk.New(memdisk.Options{})
		if err := format(d, c.made); err != nil {
			t.Fatal(err)
		}
		before := d.Clone()
		err := format(d, c.with)
		if !errors.Is(err, c.want) || err != nil && (!strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), superblock.IdentityName)) {
			t.Errorf("%s: %v", c.name, err)
		}
		if diff := memdisk.Diff(before, d); diff != "" {
			t.Errorf("%s: the disk changed: %s", c.name, diff)
		}
	}
}

// FORMAT names the current key, so that an older key can be dropped once nothing is encrypted with
// it. On a full disk the node still starts, and the next start writes FORMAT.
func TestFormatFollowsTheKey(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	format := func(fills ...byte) error {
		return Format(d, Config{Identity: superblock.Identity{Cluster: [16]byte{1}, ReplicaCount: 1}, Shards: 1, WALFileSize: 64 << 10, Ring: ciphertest.Ring(fills...)})
	}
	if err := format(1); err != nil {
		t.Fatal(err)
	}
	d.Put("groups/used", nil)
	d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate | memdisk.OpWrite, Times: memdisk.Forever})
	if err := format(2, 1); err != nil {
		t.Fatalf("on a full disk: %v", err)
	}
	if err := format(2); !errors.Is(err, cipher.ErrKeyUnknown) {
		t.Errorf("FORMAT was not written, and opens without the key it names: %v", err)
	}
	d.ClearFaults()
	if err := format(2, 1); err != nil {
		t.Fatal(err)
	}
	d = d.PowerLoss(nil)
	if err := format(2); err != nil {
		t.Errorf("after the change: %v", err)
	}
}

// A start on a full disk asks for this before it repairs the log.
func TestADamagedLogCountsAsUsed(t *testing.T) {
	d, cfg := memdisk.New(memdisk.Options{}), Config{Identity: superblock.Identity{Cluster: [16]byte{1}, ReplicaCount: 3}, Shards: 1, WALFileSize: 64 << 10}
	if err := Format(d, cfg); err != nil {
		t.Fatal(err)
	}
	d.FlipBit(LogDir(0)+"/00000000000000000001.wal", 100, 0)
	if unused, err := Unused(d, cfg); unused || err != nil {
		t.Errorf("unused: %t, %v", unused, err)
	}
}
