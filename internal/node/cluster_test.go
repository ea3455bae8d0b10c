package node

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo/internal/broker/auth"
	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/superblock"
	"galgo/internal/sys/freeport"
)

// members returns the configurations of the nodes of a cluster on this machine.
func members(t *testing.T, size int) []config.Config {
	t.Helper()
	c := runConfig()
	c.Cluster.Enabled, c.HTTP.Enabled, c.QUIC.Enabled, c.WebSocket.Enabled = true, false, false, false
	c.Cluster.Timing = config.ClusterTiming{ // short times, in the usual order
		HeartbeatTimeout: 500 * time.Millisecond, CommitBroadcast: 50 * time.Millisecond, PrepareRetransmit: 25 * time.Millisecond,
		ViewChangeRetransmit: 50 * time.Millisecond, ViewChangeStatus: 500 * time.Millisecond, Probe: 100 * time.Millisecond, ProbeAttempts: 5, Repair: 100 * time.Millisecond,
	}
	ports, err := freeport.Take(2 * size)
	if err != nil {
		t.Fatal(err)
	}
	for i := range size {
		c.Cluster.Nodes = append(c.Cluster.Nodes, config.Node{
			Name: "n" + strconv.Itoa(i), IP: "127.0.0.1", ReplicaID: i, Ports: config.Ports{TCP: ports[2*i], TCPReplica: ports[2*i+1]},
		})
	}
	all := make([]config.Config, size)
	for i := range all {
		all[i] = c
		all[i].Cluster.ReplicaID = i
	}
	return all
}

// running is a node that runs in this process.
type running struct {
	disk  *memdisk.Disk
	stop  context.CancelFunc
	node  *Node // set when it is ready
	ready chan struct{}
	ended chan error
}

func begin(t *testing.T, c config.Config, d *memdisk.Disk) *running {
	t.Helper()
	return beginWith(t, Options{Config: c, Log: slog.New(slog.DiscardHandler)}, d)
}

func beginWith(t *testing.T, o Options, d *memdisk.Disk) *running {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	p := &running{disk: d, stop: stop, ready: make(chan struct{}), ended: make(chan error, 1)}
	o.Disk, o.Version, o.Ready = d, "1.0.0", func(n *Node) { p.node = n; close(p.ready) }
	o.PasswordCost = auth.CheapParams()
	go func() {
		err := Run(ctx, o)
		if err != nil {
			t.Log("a node has ended:", err)
		}
		p.ended <- err
	}()
	t.Cleanup(func() {
		stop()
		<-p.ended
	})
	return p
}

// serves waits until clients can connect.
func (p *running) serves(t *testing.T) {
	t.Helper()
	select {
	case <-p.ready:
	case err := <-p.ended:
		p.ended <- err
		t.Fatalf("the node ended: %v", err)
	}
}

// ends waits until the node has ended, and returns its disk for the next life.
func (p *running) ends(t *testing.T) (*memdisk.Disk, error) {
	t.Helper()
	err := <-p.ended
	p.ended <- err
	return p.disk.Kill(), err
}

func empty() *memdisk.Disk { return memdisk.New(memdisk.Options{}) }

// together runs a new cluster until all its nodes serve, stops it, and returns the disks.
func together(t *testing.T, c []config.Config) (disks []*memdisk.Disk) {
	t.Helper()
	var all []*running
	for i := range c {
		all = append(all, begin(t, c[i], empty()))
	}
	for _, p := range all {
		p.serves(t)
	}
	for _, p := range all {
		p.stop()
		d, err := p.ends(t)
		if err != nil {
			t.Fatalf("stop: %v", err)
		}
		disks = append(disks, d)
	}
	return disks
}

// A new cluster begins when all its nodes are there.
func TestClusterBeginsWithAllItsNodes(t *testing.T) {
	c := members(t, 3)
	a, b := begin(t, c[0], empty()), begin(t, c[1], empty())
	late := begin(t, c[2], empty())
	for _, p := range []*running{a, b, late} {
		p.serves(t)
	}
	for _, p := range []*running{a, b, late} {
		if p.disk.Bytes("FORMAT") == nil || p.disk.Bytes(superblock.BootName) == nil {
			t.Error("a node serves without FORMAT and LIFE")
		}
	}
}

// A node that waits for the others can be stopped, and has not formatted its disk.
//
// It fails if a cluster begins before all its nodes are there.
func TestStopWhileTheOthersAreAwaited(t *testing.T) {
	c := members(t, 3)
	p := begin(t, c[0], empty())
	p.stop()
	d, err := p.ends(t)
	if err != nil || d.Bytes("FORMAT") != nil {
		t.Errorf("ended with %v, formatted %v", err, d.Bytes("FORMAT") != nil)
	}
}

// A cluster was cut short while its nodes formatted their disks, and continues from there: a disk
// that was only formatted holds no promises.
//
// It fails without any of these:
//   - a formatted node begins only when all others have formatted their disks
//   - a disk with data and without its file of lives is refused
func TestClusterThatWasCutShortWhileItFormed(t *testing.T) {
	t.Parallel()
	c := members(t, 3)
	disks := together(t, c)
	formed := disks[0]
	if err := formed.Remove(superblock.BootName); err != nil {
		t.Fatal(err)
	}
	p := begin(t, c[0], formed)
	if _, err := p.ends(t); !errors.Is(err, ErrBootRecordLost) {
		t.Errorf("a node with a past and without its lives: %v", err)
	}
	n := &Node{cfg: c[0], log: slog.New(slog.DiscardHandler)}
	d := empty()
	if err := n.joinCluster(t.Context(), t.Context(), d, &engine.Options{Config: c[0], Clock: wallClock{}, Random: randomUint64}); err != nil {
		t.Fatal(err)
	}
	o := engine.Options{Config: c[0], Nodes: 3, Clock: wallClock{}, Random: randomUint64}
	for _, disk := range []formation.Disk{{}, {Formatted: true}} {
		if next := formation.Next(disk, n.cluster.flags(), n.cluster.reports()); next.Action != formation.Wait {
			t.Errorf("alone, a node that is %v takes the step %+v", disk.Phase(), next)
		}
	}
	if err := engine.Format(d, o); err != nil {
		t.Fatal(err)
	}
	if read, err := n.cluster.readOwnDisk(o); read != (formation.Disk{Formatted: true}) || err != nil {
		t.Errorf("a disk that was formatted, and no more: %+v, %v", read, err)
	}
	a, b, e := begin(t, c[0], d), begin(t, c[1], empty()), begin(t, c[2], empty())
	for _, p := range []*running{a, b, e} {
		p.serves(t)
	}
}

// A disk was copied after formatting, and its replica began afterwards. The copy is refused when
// it is put back, also at the next start.
//
// It fails without any of these:
//   - a formatted disk is an old copy if a peer knows a life of its replica
//   - a node begins a cluster only after all others have said which life of it they know
func TestFormedDiskOfThePast(t *testing.T) {
	c := members(t, 3)
	n := &Node{cfg: c[2], log: slog.New(slog.DiscardHandler)}
	d := empty()
	if err := n.joinCluster(t.Context(), t.Context(), d, &engine.Options{Config: c[2], Clock: wallClock{}, Random: randomUint64}); err != nil {
		t.Fatal(err)
	}
	if err := engine.Format(d, engine.Options{Config: c[2], Node: 2, Nodes: 3, Clock: wallClock{}, Random: randomUint64}); err != nil {
		t.Fatal(err)
	}
	copied := d.Clone()
	a, b, p := begin(t, c[0], empty()), begin(t, c[1], empty()), begin(t, c[2], d)
	for _, p := range []*running{a, b, p} {
		p.serves(t)
	}
	for _, other := range []*running{a, b} {
		for other.node.cluster.links.Status(2).Boot < p.node.cluster.boot {
			time.Sleep(time.Millisecond)
		}
	}
	p.stop()
	if _, err := p.ends(t); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		again := begin(t, c[2], copied)
		var err error
		if copied, err = again.ends(t); !errors.Is(err, ErrOutdatedDisk) {
			t.Fatalf("ended with %v", err)
		}
	}
}

// An empty disk is refused where the cluster has begun, until an operator says with --replace that
// the old disk is lost.
func TestEmptyDiskAmongMembers(t *testing.T) {
	c := members(t, 3)
	disks := together(t, c)
	a, b := begin(t, c[0], disks[0]), begin(t, c[1], disks[1])
	a.serves(t)
	b.serves(t)
	p := begin(t, c[2], empty())
	d, err := p.ends(t)
	if !errors.Is(err, ErrEmpty) || !strings.Contains(err.Error(), "--replace") || d.Bytes("FORMAT") != nil {
		t.Errorf("ended with %v, formatted %v", err, d.Bytes("FORMAT") != nil)
	}
	c[2].Replace = true
	begin(t, c[2], empty()).serves(t)
}

// Every node is started with --replace in a cluster that has not begun. That is refused: there is
// nothing to replace, and all would wait for one another.
func TestNothingToReplace(t *testing.T) {
	c := members(t, 3)
	for i := range c {
		c[i].Replace = true
	}
	var all []*running
	for i := range c {
		all = append(all, begin(t, c[i], empty()))
	}
	var err error
	select { // the first node that hears all others ends, and the rest wait for it
	case err = <-all[0].ended:
		all[0].ended <- err
	case err = <-all[1].ended:
		all[1].ended <- err
	case err = <-all[2].ended:
		all[2].ended <- err
	}
	if !errors.Is(err, ErrNothingToReplace) {
		t.Errorf("ended with %v", err)
	}
}

// An old copy of a disk is put back. It lacks promises that the replica has made since, and its
// peers notice that it does not know its latest life. The node ends, and its next start is refused
// as well.
func TestDiskOfThePast(t *testing.T) {
	c := members(t, 3)
	disks := together(t, c)
	copied := disks[2].Clone()
	a, b, p := begin(t, c[0], disks[0]), begin(t, c[1], disks[1]), begin(t, c[2], disks[2])
	for _, p := range []*running{a, b, p} {
		p.serves(t)
	}
	for _, other := range []*running{a, b} {
		for other.node.cluster.links.Status(2).Boot < p.node.cluster.boot {
			time.Sleep(time.Millisecond)
		}
	}
	p.stop()
	later, err := p.ends(t)
	if err != nil {
		t.Fatal(err)
	}
	copied, err = begin(t, c[2], copied).ends(t)
	if !errors.Is(err, ErrOutdatedDisk) || !errors.Is(err, ErrFailed) {
		t.Errorf("a copy of the past ends with %v", err)
	}
	if _, err := begin(t, c[2], copied).ends(t); !errors.Is(err, ErrOutdatedDisk) || errors.Is(err, ErrFailed) {
		t.Errorf("the second time it ends with %v", err)
	}
	begin(t, c[2], later).serves(t)
}

// Each life of a replica has a higher number than the one before, even if the clock goes back.
func TestLivesGrow(t *testing.T) {
	c := members(t, 3)
	disks := together(t, c)
	const future = 1 << 61
	if err := superblock.WriteBoot(disks[0], superblock.Boot{Number: future}); err != nil {
		t.Fatal(err)
	}
	var all []*running
	for i := range c {
		all = append(all, begin(t, c[i], disks[i]))
	}
	for _, p := range all {
		p.serves(t)
	}
	if l, _, err := superblock.ReadBoot(all[0].disk); all[0].node.cluster.boot <= future || l.Number <= future || err != nil {
		t.Errorf("life %d, %v", l.Number, err)
	}
}

// Several peers report later lives of this replica at the same time. They are written one after
// another, the highest number is kept, and a disk that is marked as an old copy stays marked.
func TestLivesThatAreToldAtOnce(t *testing.T) {
	d := empty()
	n := &Node{log: slog.New(slog.DiscardHandler), fatal: func(error) {}}
	c := &cluster{node: n, disk: d, boot: 1000, wake: make(chan struct{}, 1)}
	var all sync.WaitGroup
	for i := range uint64(50) {
		all.Go(func() { c.NewerBootSeen(1001+i, nil) })
		if i == 20 {
			all.Go(func() { c.NewerBootSeen(1000, peer.ErrOutdatedDisk) })
		}
	}
	all.Wait()
	if l, ok, err := superblock.ReadBoot(d); err != nil || !ok || l != (superblock.Boot{Number: 1050, Outdated: true}) {
		t.Errorf("the disk knows %+v, %v, %v", l, ok, err)
	}
}

// A peer reports a later life of this replica while the node is still numbering its own. The node
// ends.
func TestLifeThatIsOutlivedBeforeItBegins(t *testing.T) {
	d := empty()
	n := &Node{log: slog.New(slog.DiscardHandler), fatal: func(error) {}}
	c := &cluster{node: n, disk: d, wake: make(chan struct{}, 1)}
	c.NewerBootSeen(500, nil)
	if err := c.takePart(400, 300); !errors.Is(err, ErrNewerBoot) || c.boot != 0 {
		t.Errorf("takes part as %d: %v", c.boot, err)
	}
	if l, _, err := superblock.ReadBoot(d); err != nil || l.Number != 500 {
		t.Errorf("the disk knows %+v, %v: the next start is not above what was heard", l, err)
	}
}

// clusterOfThree returns the cluster of the first of three founders, whose links do not run.
func clusterOfThree(t *testing.T, n *Node) *cluster {
	t.Helper()
	links, err := peer.New(peer.Options{Nodes: []peer.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &cluster{node: n, links: links}
}
