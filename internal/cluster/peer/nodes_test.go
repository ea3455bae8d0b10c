package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"

	"galgo/internal/vsr/membership"
)

var clusterID = [16]byte{7}

// member has a disk that was admitted at an op, and is named after that.
func member(id membership.NodeID, admitted uint64, address string) Member {
	return Member{Node{fmt.Sprint("n", id), address}, id, DiskID{1 + byte(id), byte(admitted)}, admitted}
}

func tableOf(applied uint64, members ...Member) Table {
	return Table{ClusterID: clusterID, Applied: applied, Members: members}
}

func (t Table) without(removed Member) Table {
	t.Removed = func(disk DiskID) error {
		if disk == removed.Disk {
			return errors.New("it was replaced")
		}
		return nil
	}
	return t
}

func joinedOptions(m Member) Options {
	o := options(m.ID)
	o.Nodes, o.JoinedAs = []Node{m.Node}, m.Name
	return o
}

func newWith(t *testing.T, o Options, disk DiskID, table Table) node {
	t.Helper()
	n := mustNew(t, o)
	n.SetDisk(disk)
	n.SetTable(table)
	return n
}

func TestHandshakeByDisk(t *testing.T) {
	n0, n1, later := member(0, 5, "a:1"), member(1, 5, "b:1"), member(0, 20, "c:1")
	founder := func(m Member, table Table) node { return newWith(t, options(m.ID, "a:1", "b:1"), m.Disk, table) }
	joined := func(m Member, table Table) node { return newWith(t, joinedOptions(m), m.Disk, table) }
	before, after := tableOf(10, n0, n1), tableOf(20, later, n1)
	hasMetLater := founder(n1, before)
	shakeOver(t, joined(later, after), hasMetLater, Control, nil)
	for _, c := range []struct {
		name             string
		dialer, acceptor node
		dialed, accepted error
	}{
		{"founders", founder(n0, before), founder(n1, before), nil, nil},
		{"the dialer has missed the level", founder(n0, Table{}), founder(n1, before), nil, nil},
		{"the acceptor has missed the level", founder(n0, before), founder(n1, Table{}), nil, nil},
		{"a joined node", joined(later, after), founder(n1, after), nil, nil},
		{"admitted after the acceptor's metadata", joined(later, after), founder(n1, before), nil, nil},
		{"the same, below the level", joined(later, after), founder(n1, tableOf(0)), nil, nil},
		{"the same, without the id of the cluster", joined(later, after), founder(n1, Table{}), ErrUnknownDisk, ErrUnknownDisk},
		{"another cluster of the same name", joined(later, after), founder(n1, Table{ClusterID: [16]byte{8}}), ErrCluster, ErrCluster},
		{"a replaced disk", founder(n0, before), founder(n1, after.without(n0)), ErrRemoved, ErrRemoved},
		{"a disk that was removed long ago", founder(n0, before), founder(n1, after), ErrUnknownDisk, ErrUnknownDisk},
		{"a disk whose successor was met", founder(n0, before), hasMetLater, ErrUnknownDisk, ErrUnknownDisk},
		{"an empty dialer", founder(Member{}, Table{}), founder(n1, before), ErrNotAdmitted, ErrNotAdmitted},
		{"an empty acceptor", founder(n0, before), founder(Member{ID: 1}, Table{}), ErrUnknownDisk, ErrUnknownDisk},
		{"a replaced acceptor", founder(n0, tableOf(30, n0, member(1, 30, "d:1")).without(n1)), founder(n1, before), ErrRemoved, nil},
		{"the disk of another node", joined(Member{n0.Node, 2, n0.Disk, 5}, before), founder(n1, before), ErrReplica, ErrReplica},
	} {
		var told error
		c.dialer.o.Refused = func(err error) { told = err }
		_, dialed, accepted := shakeOver(t, c.dialer, c.acceptor, Control, nil)
		if !errors.Is(dialed, c.dialed) || !errors.Is(accepted, c.accepted) {
			t.Errorf("%s: the dialer gets %v, and the acceptor %v; want %v and %v", c.name, dialed, accepted, c.dialed, c.accepted)
		}
		if final := c.accepted == ErrRemoved || c.accepted == ErrNotAdmitted; final != (told != nil) {
			t.Errorf("%s: the dialer's node is told %v", c.name, told)
		}
		if c.dialed == ErrRemoved && !strings.Contains(fmt.Sprint(dialed), "it was replaced") {
			t.Errorf("%s: %v lacks the reason", c.name, dialed)
		}
	}
}

func TestALateRefusalOfAnEmptyDiskDoesNotStopItsFounder(t *testing.T) {
	n0, n1 := member(0, 5, "a:1"), member(1, 5, "b:1")
	dialer := newWith(t, options(0, "a:1", "b:1"), DiskID{}, Table{})
	dialer.o.HasQuorum = func() bool { // It is called after the introduction has taken the id.
		dialer.SetDisk(n0.Disk)
		return false
	}
	dialer.o.Refused = func(err error) { t.Errorf("the node is told to stop: %v", err) }
	_, dialed, _ := shakeOver(t, dialer, newWith(t, options(1, "a:1", "b:1"), n1.Disk, tableOf(10, n0, n1)), Control, nil)
	if !errors.Is(dialed, ErrNotAdmitted) {
		t.Errorf("the dialer gets %v", dialed)
	}
}

// A node that knows nothing of a new one dials it at the announced address. A removal closes the connections, and the
// node id then serves another disk.
func TestPeersComeAndGo(t *testing.T) {
	la, lb, lc := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	ma, mb, mc := member(0, 5, la.Addr().String()), member(3, 20, lb.Addr().String()), member(3, 40, lc.Addr().String())
	a := newWith(t, options(0, ma.Address), ma.Disk, tableOf(10, ma))
	a.begin(t, la)
	o, refused := joinedOptions(mb), make(chan error, 1)
	o.Refused = func(err error) {
		select {
		case refused <- err:
		default:
		}
	}
	b := newWith(t, o, mb.Disk, tableOf(20, ma, mb))
	b.begin(t, lb)
	a.await(t, 3)
	if a.SetTable(tableOf(15, ma)); a.Peers() != membership.SetOf(3) || a.Name(3) != "n3" {
		t.Errorf("metadata from before the admission leaves the peers %v, and the name %q", a.Peers(), a.Name(3))
	}

	a.SetTable(tableOf(30, ma).without(mb))
	a.holds(t, "the removed node is disconnected", func() bool { return !a.Status(3).Connected && !a.Status(3).Accepted })
	if err := <-refused; !errors.Is(err, ErrRemoved) || !a.Peers().Empty() {
		t.Errorf("the removed node is told %v, and the peers are %v", err, a.Peers())
	}

	c := newWith(t, joinedOptions(mc), mc.Disk, tableOf(40, ma, mc))
	c.SetState(200, 199, Joined)
	a.SetTable(tableOf(40, ma, mc).without(mb))
	c.begin(t, lc)
	c.holds(t, "the next disk gets frames", func() bool { a.Send(frameOf(3)); return len(c.frames) > 0 })
}

func TestWhichAddressIsDialed(t *testing.T) {
	n0, n1, n2 := member(0, 5, "stored:0"), member(1, 5, "stored:1"), member(2, 8, "stored:2")
	n := newWith(t, options(1, "configured:0", "configured:1"), n1.Disk, tableOf(10, n0, n1, n2))
	want := func(id membership.NodeID, address string) {
		t.Helper()
		if got := n.peers[id].node().Address; got != address {
			t.Errorf("node %d is dialed at %s, want %s", id, got, address)
		}
	}
	want(0, "configured:0")
	want(2, "stored:2")
	moved := member(2, 8, "announced:2")
	shakeOver(t, newWith(t, joinedOptions(moved), moved.Disk, n.table), n, Control, nil)
	n.SetTable(tableOf(11, n0, n1, n2))
	want(2, "announced:2")
	n.SetTable(tableOf(12, n0, n1, member(2, 8, "updated:2")))
	want(2, "updated:2")
}

func TestJoin(t *testing.T) {
	l := listen(t, "127.0.0.1:0")
	m := member(1, 9, "b:1")
	admission := Admission{4, tableOf(9, member(0, 5, l.Addr().String()), m)}
	o := options(0, l.Addr().String())
	o.Secret, o.TLS = oldSecret, secured(t)
	o.Admit = func(_ context.Context, request []byte) (Admission, error) {
		switch string(request) {
		case "taken":
			return Admission{}, Deny(errors.New("the name is taken"))
		case "early":
			return Admission{}, errors.New("no primary")
		case "unproven":
			t.Error("a request without the secret is served")
		}
		return admission, nil
	}
	run(t, o, l)
	for _, c := range []struct {
		request string
		change  func(*Options)
		want    error
		text    string
	}{
		{"good", func(*Options) {}, nil, ""},
		{"taken", func(*Options) {}, ErrDenied, "the name is taken"},
		{"early", func(*Options) {}, ErrLater, "no primary"},
		{"unproven", func(o *Options) { o.Secret = newSecret }, ErrProof, ""},
		{"unproven", func(o *Options) { o.Secret, o.TLS = nil, nil }, io.EOF, "shared secret"},
		{"unproven", func(o *Options) { o.Cluster[0]++ }, ErrCluster, ""},
	} {
		own := joinedOptions(m)
		own.Secret, own.TLS = o.Secret, o.TLS
		c.change(&own)
		got, err := Join(t.Context(), own, l.Addr().String(), m.Disk, []byte(c.request))
		if !errors.Is(err, c.want) || !strings.Contains(fmt.Sprint(err), c.text) || err == nil && !reflect.DeepEqual(got, admission) {
			t.Errorf("%s: %+v, %v; want %v", c.request, got, err, c.want)
		}
	}
}

func TestJoinExplainsAClosedConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			conn.Read(make([]byte, 1))
			conn.Close()
		}
	}()
	m := member(1, 0, "b:1")
	own := joinedOptions(m)
	own.Secret = newSecret
	if _, err := Join(t.Context(), own, l.Addr().String(), m.Disk, nil); !strings.Contains(fmt.Sprint(err), "cluster.tls.enabled") {
		t.Errorf("got %v, want the settings to compare", err)
	}
}

// A node without a secret could not prove that it is the cluster which the new node means.
func TestJoinNeedsTheSecret(t *testing.T) {
	l := listen(t, "127.0.0.1:0")
	o := options(0, l.Addr().String())
	o.Admit = func(context.Context, []byte) (Admission, error) { return Admission{}, nil }
	run(t, o, l)
	m := member(1, 9, "b:1")
	own := joinedOptions(m)
	own.Secret = newSecret
	_, err := Join(t.Context(), own, l.Addr().String(), m.Disk, nil)
	if !errors.Is(err, ErrDenied) || !errors.Is(err, ErrNeedsSecret) {
		t.Errorf("got %v, want %v", err, ErrNeedsSecret)
	}
}

// corrupting changes one byte of the n-th write.
type corrupting struct {
	net.Conn
	n int
}

func (c *corrupting) Write(b []byte) (int, error) {
	if c.n--; c.n == 0 {
		b = append([]byte(nil), b...)
		b[20]++
	}
	return c.Conn.Write(b)
}

func TestProofCoversTheIntroduction(t *testing.T) {
	oa, ob := options(0, "a:1", "b:1"), options(1, "a:1", "b:1")
	oa.Secret, ob.Secret = oldSecret, oldSecret
	oa.Plaintext, ob.Plaintext = true, true // TLS would notice the change before the proof does.
	a, b := mustNew(t, oa), mustNew(t, ob)
	dialing, accepting := net.Pipe()
	defer accepting.Close()
	go a.dialerHandshake(&corrupting{dialing, 2}, 1, Control)
	if _, err := b.acceptorHandshake(accepting); !errors.Is(err, ErrProof) {
		t.Errorf("a changed disk id: %v", err)
	}
}
