package data

import (
	"bytes"
	"slices"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

func TestVerdictsTransfersAndCorruptRangesMoveWithTheirGroups(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, _ := newData(t, disk, func(*Config) {})
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{"/standing/00000000000000000005.disputed": {}, "/transfer/00000000000000000005.sealed": bytes.Repeat([]byte("staged"), 30_000)}
	for name, content := range files {
		disk.Put("shards/0"+name, content)
	}
	scrub := scrubProgress{began: 7, group: 5, ranges: []savedRange{{4, segment.Position{Pos: 1}, false}, {5, segment.Position{Pos: 2}, true}}}
	disk.Put(layout.ShardScrub(0), scrub.append(nil))

	cfg := *d.cfg
	cfg.Shards = 3
	if _, err := Reshard(cfg, 1, func(vsr.GroupID) bool { return true }); err != nil {
		t.Fatal(err)
	}
	disk = disk.PowerLoss(nil)
	for name, want := range files {
		if got, ok := disk.Files()["shards/2"+name]; !ok || !bytes.Equal(got, want) {
			t.Errorf("%s: %v, %d bytes", name, ok, len(got))
		}
	}
	if got := readScrubProgress(disk, 2); got.group != 0 || !slices.Equal(got.ranges, scrub.ranges[1:]) {
		t.Errorf("the scrub of shard 2 has %+v", got)
	}
}
