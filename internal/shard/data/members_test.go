package data

import (
	"testing"

	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// On a node of a cluster, a group of one commits by itself, and still syncs.
func TestGroupOfOneInACluster(t *testing.T) {
	net, disk := &sent{}, memdisk.New(memdisk.Options{})
	inCluster := replica.Replication{Founders: 3, Node: 2, Peers: peersOf(2, 3), Boot: 1, Network: net}
	d, exec := newData(t, disk, func(c *Config) { c.Replication = inCluster })
	s := memorySpec(1)
	s.Assignment.Recorded = membership.NewList(2)
	d.Create(s)
	stored(t, d, exec, 1, 10)
	for range 200 {
		d.Tick()
		drive(d, exec)
	}
	if leader, known := d.Primary(1); leader != 2 || !known || len(net.messages) > 0 {
		t.Errorf("node %d leads (known: %t) and %d frames were sent, want node 2 and none", leader, known, len(net.messages))
	}
	stored(t, d, exec, 1, 10)

	c := dataConfig(t, disk.PowerLoss(nil), &manual{})
	c.Replication = inCluster
	again, err := Open(c, []shard.GroupSpec{s}, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	wantMessages(t, again, 1, 2)
}

// A group sends to its members alone, and refuses the frames of the other nodes.
func TestGroupOnSomeNodes(t *testing.T) {
	net, refused := &sent{}, membership.NodeSet{}
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Replication = replica.Replication{Founders: 12, Node: 4, Peers: peersOf(4, 12), Boot: 1, Network: net}
		c.Refused = func(from membership.NodeID, _ error) { refused = refused.With(from) }
	})
	s := spec(1)
	s.Assignment.Recorded = membership.NewList(11, 4, 0) // Replica 1 leads the first view of group 1.
	d.Create(s)
	drive(d, exec)
	d.store(1, 10)
	drive(d, exec)
	var receivers membership.NodeSet
	for _, m := range net.messages {
		if f := (membership.Frame{Message: m}); f.Kind == vsr.MessagePrepare && f.From() == 4 {
			receivers = receivers.With(f.To())
		}
	}
	if want := membership.SetOf(0, 11); receivers != want {
		t.Fatalf("the prepare went to the nodes %v, want %v", receivers, want)
	}

	status, _ := d.Status(1)
	ack := vsr.Message{Kind: vsr.MessagePrepareOk, Group: 1, Boot: 1, View: 1, LogView: 1, Op: status.Head, Identity: status.HeadIdentity}
	for _, step := range []struct {
		from   membership.NodeID
		stored uint64
	}{{2, 0}, {11, 1}} {
		d.Deliver(membership.NewFrame(step.from, 4, ack))
		drive(d, exec)
		wantMessages(t, d, 1, step.stored)
	}
	if refused != membership.SetOf(2) {
		t.Errorf("frames of the nodes %v were refused, want only of node 2", refused)
	}
}

// A replica on a replaced disk has copied its batches. If it responded for the member on the former disk, its source would
// have two votes (G12).
func TestCopyDoesNotRespondForTheFormerMember(t *testing.T) {
	net := &sent{}
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Replication = replica.Replication{Founders: 3, Node: 2, Peers: peersOf(2, 3), Boot: 1, Network: net}
	})
	s := spec(1)
	s.Assignment.Recorded = membership.NewList(2)
	d.Create(s)
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	g := d.groups.byID[1]
	for _, id := range []uint64{0, 7} {
		g.spec.MemberID, net.messages = id, nil
		d.repairer.serveRange(g, new(membership.NewFrame(0, 2, vsr.Message{Kind: vsr.MessageRequestCopy, Group: 1, Rest: new(vsr.Rest)})))
		if drive(d, exec); len(net.messages) != 1 || len(net.messages[0].Data) > 0 != (id == 0) {
			t.Errorf("the replica with member id %d responds with %+v", id, net.messages)
		}
	}
}
