package data

import (
	"reflect"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The first primary of a group cannot persist its view state, because the disk is full for a long
// time. It must drop requests from peers meanwhile, or its responses would pile up in memory. The
// test also fails if ticks reach the core during that time.
func TestNothingIsGatheredBeforeAGroupBegins(t *testing.T) {
	net := &sent{}
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Replication = replica.Replication{Founders: 3, Node: 1, Peers: peersOf(1, 3), Boot: 1, Network: net}
	})
	d.Create(clusterSpec(1))
	request := vsr.Message{Kind: vsr.MessageRequestStartView, From: 2, To: 1, Group: 1, Boot: 1, View: 1, LogView: 0}
	const rangeClient = 1000
	for range rangeClient {
		d.Deliver(membership.Frame{Message: request})
		d.Tick()
	}
	d.Turn()
	if len(net.messages) != 0 {
		t.Fatalf("%d messages have left before it is on the disk that the group has begun", len(net.messages))
	}
	drive(d, exec)
	d.Deliver(membership.Frame{Message: request})
	drive(d, exec)
	if n := len(net.messages); n == 0 || n > 10 {
		t.Errorf("%d messages, want an answer or two", n)
	}
}

// A group keeps no batch in memory after it has responded.
func TestAnsweredGroupKeepsNoBatch(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	for range 5 {
		d.store(1, 10)
	}
	drive(d, exec)
	applied := d.groups.byID[1].replica.Turn() // empty, but in the array that the group keeps
	for i, a := range applied[:cap(applied)] {
		if !reflect.ValueOf(a).IsZero() {
			t.Errorf("answer %d of %d is still held", i, cap(applied))
		}
	}
}
