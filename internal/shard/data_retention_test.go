package shard

import (
	"testing"

	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// retainAt begins a pass of retention with an expiry of 10.
func retainAt(d *Data, uptime uint64) {
	d.Retain(func(vsr.GroupID) partition.Retention {
		return partition.Retention{Uptime: uptime, Expiry: 10, Seal: true}
	})
}

func TestNothingIsPlacedBehindASealInFlight(t *testing.T) {
	p := newPlacing(t, spec(1))
	retainAt(p.Data, 0)
	p.send(bulk)
	retainAt(p.Data, 10)
	p.send(bulk)
	p.wantLog("placed prepare prepare")
	p.wantAfterStart(p.disk.PowerLoss(nil), 3)
}

func TestSendBeforeASealKeepsTheSegment(t *testing.T) {
	p := newPlacing(t, spec(1))
	retainAt(p.Data, 0)
	p.store(1, bulk)
	retainAt(p.Data, 10)
	p.drive()
	if s := p.groups[1].machine.Segments(); len(s) != 1 || !s[0].Sealed || s[0].Last != 1 {
		t.Errorf("segments %+v, want a sealed one with both messages", s)
	}
}
