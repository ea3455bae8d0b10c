package peer

import (
	"cmp"
	"context"
	"slices"

	"galgo/internal/vsr/membership"
)

// DiskID identifies a data directory. It is zero for one that is not formatted.
type DiskID = [16]byte

// Member is a node that the metadata names, with its current disk.
type Member struct {
	Node
	ID       membership.NodeID // below membership.NodesMax
	Disk     DiskID
	Admitted uint64 // the op that admitted the disk
}

// Table is what the metadata of a node says about the nodes of its cluster.
type Table struct {
	ClusterID [16]byte // random; zero while it is unknown
	// Applied is an op of the metadata. The table reflects all admissions up to it.
	Applied uint64
	// Members is empty below the level that stores the nodes. The founders are then recognized by their configuration.
	Members []Member
	// VersionMin, unless it is 0, is the lowest version of the protocol that a peer or a new node must have.
	VersionMin uint16
	// Removed returns why a disk has left the cluster for good, or nil. It may be nil itself.
	Removed func(DiskID) error
	// Lost is Removed for a disk that the metadata may not have stored, by the name of its node. It may be nil.
	Lost func(name string) error
}

// WithDisk finds the member that has a disk.
func (t *Table) WithDisk(disk DiskID) (Member, bool) {
	return t.find(func(m Member) bool { return m.Disk == disk })
}

func (t *Table) find(matches func(Member) bool) (Member, bool) {
	if i := slices.IndexFunc(t.Members, matches); i >= 0 {
		return t.Members[i], true
	}
	return Member{}, false
}

// SetDisk tells later handshakes the id of this node's disk.
func (l *Links) SetDisk(disk DiskID) {
	l.nodes.Lock()
	defer l.nodes.Unlock()
	l.disk = disk
}

// SetTable links this node to the members of a table, and closes the connections of all other disks. It keeps those that
// were admitted after Table.Applied. It does not block, and may be called before Run.
func (l *Links) SetTable(t Table) {
	l.nodes.Lock()
	defer l.nodes.Unlock()
	l.table = t
	l.floor.set(t.VersionMin)
	if len(t.Members) == 0 {
		return
	}
	for _, k := range l.peers {
		if k == nil || k.peer.Admitted > t.Applied {
			continue
		}
		m, ok := t.find(func(m Member) bool { return m.ID == k.id })
		if !ok {
			k.end()
			continue
		}
		// What a connected peer has announced is newer than anything that the metadata may still be catching up with.
		stored := m.Address
		if m.Disk == k.peer.Disk && (stored == k.stored || l.Status(k.id).Connected) {
			m.Address = cmp.Or(k.peer.Address, stored)
		}
		k.stored = stored
		k.adopt(m)
	}
}

// Peers returns the other nodes that this one has a link to, whether or not they are connected.
func (l *Links) Peers() membership.NodeSet { return l.linked.Load() }

// Name returns the name of the node that has an id, or that had it last.
func (l *Links) Name(id membership.NodeID) string {
	switch {
	case id == l.o.Self:
		return l.self.Name
	case int(id) >= len(l.peers):
		return ""
	}
	return l.peers[id].node().Name
}

// node returns the name of the peer and the address to dial. A configured address wins, so that an operator can move all
// nodes without a quorum.
func (k *link) node() Node {
	k.links.nodes.Lock()
	defer k.links.nodes.Unlock()
	if n, ok := k.links.o.configured(k.peer.Name); ok {
		return n
	}
	return k.peer.Node
}

// adopt makes a disk the peer of the link, and starts dialing it. It requires Links.nodes.
func (k *link) adopt(m Member) {
	if m.Admitted > 0 && k.peer.Disk != (DiskID{}) && k.peer.Disk != m.Disk {
		k.end()
	}
	moved := m.Address != k.peer.Address
	k.peer = m
	if k.term == nil {
		k.term, k.endTerm = context.WithCancel(context.Background())
		k.links.linked.Update(func(s membership.NodeSet) membership.NodeSet { return s.With(k.id) })
	} else if !moved {
		return
	}
	for _, o := range k.out {
		o.retryNow()
	}
}

// end closes all connections of the link, and stops dialing. It requires Links.nodes. The boot number stays, because the
// groups expect those of a node id to rise, whichever disk has it.
func (k *link) end() {
	if k.term != nil {
		k.endTerm()
		k.term = nil
		k.links.linked.Update(func(s membership.NodeSet) membership.NodeSet { return s.Without(k.id) })
	}
}

// currentTerm returns nil while the link has no peer.
func (k *link) currentTerm() context.Context {
	k.links.nodes.Lock()
	defer k.links.nodes.Unlock()
	return k.term
}

// introduce describes this node for a handshake.
func (l *Links) introduce() introduction {
	l.nodes.Lock()
	defer l.nodes.Unlock()
	own, _ := l.table.WithDisk(l.disk)
	return introduction{clusterID: l.table.ClusterID, disk: l.disk, admitted: own.Admitted, Node: l.self}
}

// recognize decides whether the other end of a handshake is the node with this id. If so, that disk becomes the peer of
// the link, and term ends when it no longer is. isFounder says that both ends are configured with the same founders, and
// rightNode that the dialer has reached the node that it meant.
func (l *Links) recognize(id membership.NodeID, in *introduction, isFounder, rightNode bool) (term context.Context, s status, why string) {
	l.nodes.Lock()
	defer l.nodes.Unlock()
	t := &l.table
	if t.ClusterID != in.clusterID && t.ClusterID != [16]byte{} && in.clusterID != [16]byte{} {
		return nil, statusCluster, "it has the same name and another id"
	}
	if err := t.removal(in); err != nil {
		return nil, statusRemoved, err.Error()
	}
	m, named := t.WithDisk(in.disk)
	// A node that was away may know no other node any more, and must get the metadata from one that has joined since.
	isNewer := in.admitted > t.Applied && in.clusterID == t.ClusterID && t.ClusterID != [16]byte{}
	switch {
	case named || isNewer:
	case len(t.Members) > 0 && in.admitted == 0:
		return nil, statusNotAdmitted, ""
	case len(t.Members) > 0:
		return nil, statusUnknownDisk, "it has left the cluster; compare galgo node list"
	case in.admitted > 0 && (!isFounder || l.disk == DiskID{}):
		// An empty disk would take the place of a lost one if it saw a running founder. At that level it must be admitted.
		return nil, statusUnknownDisk, "that is usual while a node starts, and ends when it has read its metadata"
	case !isFounder:
		return nil, statusMembership, ""
	case int(id) >= len(l.o.Nodes):
		return nil, statusReplica, ""
	}
	if !rightNode || id == l.o.Self || int(id) >= len(l.peers) || named && m.ID != id {
		return nil, statusReplica, ""
	}
	k, admitted := l.peers[id], max(m.Admitted, in.admitted)
	if k.peer.Disk == in.disk {
		admitted = max(admitted, k.peer.Admitted)
	} else if k.peer.Admitted > admitted {
		return nil, statusUnknownDisk, "a disk that was admitted later has its node id"
	}
	k.adopt(Member{Node{cmp.Or(in.Name, k.peer.Name), cmp.Or(in.Address, k.peer.Address)}, id, in.disk, admitted})
	return k.term, statusAccepted, ""
}
