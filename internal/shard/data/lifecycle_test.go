package data

import (
	"testing"

	"galgo"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// Partitions that are created, written and deleted leave nothing in memory or in the log, and every
// pending request gets a response.
func TestRemovedGroupsAreForgotten(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	for id := vsr.GroupID(1); id <= 100; id++ {
		d.Create(spec(id))
		response := d.store(id, 10)
		if id%2 == 0 { // the other half is removed with the send under way
			drive(d, exec)
		} else {
			d.Turn()
		}
		d.Remove(id, false)
		drive(d, exec)
		if want := []galgo.Code{galgo.CodeResourceNotFound, galgo.CodeOK}[(id+1)%2]; *response != want {
			t.Fatalf("group %d: answer %v, want %v", id, *response, want)
		}
	}
	if d.memory.all.holders.Len() != 0 || d.memory.all.bytes != 0 || len(d.groups.active) != 0 || d.log.Stats().Groups != 0 {
		t.Errorf("%d groups hold %d bytes, %d are active, the log knows %d; want none",
			d.memory.all.holders.Len(), d.memory.all.bytes, len(d.groups.active), d.log.Stats().Groups)
	}
}
