package data

import (
	"encoding/binary"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

type raisedLimits struct{}

func (raisedLimits) Revision() uint64                         { return 1 }
func (raisedLimits) Rule(vsr.GroupID) partition.Retention     { return partition.Retention{} }
func (raisedLimits) Unread(vsr.GroupID, uint64) (uint64, int) { return 0, 0 }

type setClock struct{ now uint64 }

func (c *setClock) Now() uint64 { return c.now }

func TestShardBoundsItsRetiredProducers(t *testing.T) {
	const minute = 60_000_000
	clock := &setClock{100 * minute}
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Limits, c.Clock, c.Producers = raisedLimits{}, clock, 1 })
	d.Create(spec(1))
	d.Create(spec(2))
	producers := uint64(0)
	send := func(group, producer uint64) (code galgo.Code) {
		req := partition.SendRequest{Group: group, Batch: record(1), Request: 1, Idempotent: true}
		binary.LittleEndian.PutUint64(req.Client[8:], producer)
		d.Send(req, func(r partition.SendReply) { code = r.Code })
		drive(d, exec)
		return code
	}
	sendAsNew := func(group uint64) galgo.Code { producers++; return send(group, producers) }
	for d.Usage().Surplus < 10 {
		sendAsNew(1)
	}
	after := func(µs, want uint64) {
		t.Helper()
		clock.now += µs
		if drive(d, exec); d.Usage().Surplus != want {
			t.Fatalf("the surplus is %d, want %d", d.Usage().Surplus, want)
		}
	}
	after(14*minute, 10)
	after(2*minute, 0)

	clock.now += 3 * minute
	for range 1100 {
		sendAsNew(1)
	}
	after(minute, 76) // the older ones are gone
	const others = partition.SurplusMax
	d.surplus.count.Add(others)
	if crowded, known, quiet := sendAsNew(1), send(1, producers-500), sendAsNew(2); crowded != galgo.CodeTransientNotAccepted || known != galgo.CodeOK || quiet != galgo.CodeOK {
		t.Errorf("a new producer: %v; a retired one: %v; a new one in a partition with few: %v", crowded, known, quiet)
	}
	after(2*minute, others)
	if code := sendAsNew(1); code != galgo.CodeOK {
		t.Errorf("a new producer two minutes later: %v", code)
	}
}
