package resize

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/cluster/peer"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// PeerListener is the topology.Address.Listener at which the other nodes dial a node.
const PeerListener = "peer"

// PeerAddress returns the stored address of that listener.
func PeerAddress(n *topology.NodeInfo) string {
	if i := slices.IndexFunc(n.Addresses, func(a topology.Address) bool { return a.Listener == PeerListener }); i >= 0 {
		return n.Addresses[i].HostPort
	}
	return ""
}

// TableOf returns the nodes of an engine's metadata, as the links need them.
func TableOf(e *engine.Engine) peer.Table {
	t := peer.Table{Applied: e.CommitOp()} // The view is read afterwards, so that it is not older.
	v := e.View()
	t.ClusterID = v.ClusterID()
	for n := range v.Nodes() {
		t.Applied = max(t.Applied, n.AdmittedOp)
		t.Members = append(t.Members, peer.Member{Node: peer.Node{Name: n.Name, Address: PeerAddress(&n.NodeInfo)}, ID: n.ID, Disk: n.Disk, Admitted: n.AdmittedOp})
	}
	t.Removed = func(disk peer.DiskID) error {
		removed, ok := e.View().RemovedDisk(disk)
		if !ok {
			return nil
		}
		return withoutCode(removed.Refusal())
	}
	t.Lost = func(name string) error {
		lost, ok := e.View().LostNode(name)
		if !ok {
			return nil
		}
		return withoutCode(lost.Refusal())
	}
	return t
}

// withoutCode leaves out the text of a code, which was made for clients and would mislead an operator.
func withoutCode(err error) error {
	if e, ok := errors.AsType[*galgo.Error](err); ok && e.Detail != "" {
		return errors.New(e.Detail)
	}
	return err
}

// JoinRequest returns the request with which a node asks to be admitted.
func JoinRequest(self topology.NodeInfo, replace bool) []byte {
	self.ID = 0
	return topology.NodeOp{Step: topology.NodeAdmit, Replace: replace, NodeInfo: self}.Encode()
}

// NoAdmission begins the denial of a request that a node cannot read.
const NoAdmission = "the request admits no node"

// Admit implements peer.Options.Admit.
func (s *Service) Admit(ctx context.Context, request []byte) (peer.Admission, error) {
	o, err := topology.DecodeNodeOp(request)
	if err != nil || o.Step != topology.NodeAdmit {
		return peer.Admission{}, peer.Deny(fmt.Errorf("%s: %v", NoAdmission, err))
	}
	current, v := s.o.Engine.Current(), s.o.Engine.View()
	former, known := v.NodeNamed(o.Name)
	voters, _ := v.Assignment(uint64(vsr.MetadataGroup))
	switch {
	case v.IsSingle() || !v.Bootstrapped() && !o.Replace: // A new cluster waits for a founder that replaces its disk.
		return peer.Admission{}, errors.New("it is starting")
	case s.o.NoSecret && !(known && o.Replace) && v.HasFounders():
		return peer.Admission{}, peer.Deny(peer.ErrNeedsSecret)
	case !v.HasFounders(): // One of them then replaces its disk by rule 23.
		return peer.Admission{}, peer.Deny(errors.New("the cluster has only its initial members until all of them have started this release"))
	case known && o.Replace && former.FirstMemberID == 0 && v.CountNodes() == 2 && v.IsFixedPair():
		return s.replaceFounder(ctx, v, former)
	case known && former.Disk != o.Disk && !o.Replace && !former.IsLost() && voters.Recorded.Set() == membership.SetOf(former.ID):
		// The check below refuses it. That must not wait for a primary, because the missing disk was the only voter.
	case known && former.Disk != o.Disk && o.Replace && voters.Recorded.Set().Has(former.ID) && voters.Recorded.Len() <= 2 && former.ID != s.o.Self.ID && !s.responds(former.ID):
		if voters.Reassigning() { // This node may have missed that a third one votes.
			return peer.Admission{}, errors.New("the voters of the metadata are changing; if that lasts, see galgo cluster recover --help")
		}
		return peer.Admission{}, peer.Deny(fmt.Errorf("the cluster can admit no disk without the vote of the former data directory of node %q; mount it. "+
			"If it is lost, restart the other nodes with --await-recovery, run galgo cluster recover --lost %s, and then start this node again", former.Name, former.Name))
	case !current:
		return peer.Admission{}, errors.New("it has no contact with the leader of the metadata")
	case known && former.Disk != o.Disk && o.Replace:
		if err := s.checkReplacement(ctx, v, former); err != nil {
			return peer.Admission{}, peer.Deny(err)
		}
		if s.needsVote(voters.Recorded.Set(), former.ID) {
			return peer.Admission{}, errors.New("too few of the other nodes respond; start them, or this node with its former data directory")
		}
	}
	if err := s.changeNode(ctx, o); err != nil {
		if code, _ := galgo.CodeOf(err); code == topology.CodeNodeConflict || code == topology.CodeNodeOutdated {
			return peer.Admission{}, peer.Deny(withoutCode(err))
		}
		return peer.Admission{}, err
	}
	n, ok := s.o.Engine.View().NodeWithDisk(o.Disk)
	if !ok {
		return peer.Admission{}, errors.New("it has not applied the admission yet")
	}
	s.o.Log.Info("admitted a node to the cluster", "node", n.Name, "replica", n.ID, "replaces a disk", known && former.Disk != o.Disk)
	a := peer.Admission{MemberID: n.FirstMemberID, Table: TableOf(s.o.Engine)}
	if len(a.Members) == 2 {
		s.o.Log.Warn(TwoNodes)
	}
	return a, nil
}

// needsVote reports whether the voters that respond are no majority without a node. A primary notices that only after an
// election timeout. An admission would wait in its log, and the former disk, if it returned, would commit its own removal.
func (s *Service) needsVote(voters membership.NodeSet, node membership.NodeID) bool {
	others := 0
	for id := range voters.Without(node).Nodes() {
		if s.responds(id) {
			others++
		}
	}
	return voters.Has(node) && others <= voters.Len()/2
}

// replaceFounder lets a new disk take the id and the replicas of a lost one of two founders, because an admission would need the
// vote of that one. It proposes nothing, and this view may be old, so the new disk checks the metadata again (G13).
func (s *Service) replaceFounder(ctx context.Context, v *metadata.View, former *topology.Node) (peer.Admission, error) {
	err := s.checkReplacement(ctx, v, former)
	if err != nil {
		return peer.Admission{}, peer.Deny(err)
	}
	s.o.Log.Info("a new disk takes the place of that of the other founder", "node", former.Name)
	return peer.Admission{Table: TableOf(s.o.Engine)}, nil
}

// TwoNodes is the warning for a join that makes a cluster of two nodes.
const TwoNodes = "with two nodes nothing is redundant: each partition has one replica, and the loss of either disk loses data; add a third node"

// noticeTime lets the failure detector notice a node that has only just stopped.
const noticeTime = 1500 * time.Millisecond

// checkReplacement refuses to give up a disk that may still be needed, because it could never return. The refusal is final:
// a new disk that kept asking would be admitted at the next restart of a healthy node.
func (s *Service) checkReplacement(ctx context.Context, v *metadata.View, former *topology.Node) error {
	if s.responds(former.ID) && (!clock.Sleep(ctx, s.o.Clock, noticeTime) || s.responds(former.ID)) {
		return fmt.Errorf("node %q still runs with its former data directory; stop it, or choose another name", former.Name)
	}
	for p := range v.AllPartitions() {
		a, _ := v.Assignment(p.Group)
		if m, ok := a.Recorded.On(former.ID); ok && a.Recorded.Len() == 1 && m.ID >= former.FirstMemberID {
			stream, _ := v.Stream(galgo.NumericID(p.Stream))
			topic, _ := v.TopicOf(p)
			return fmt.Errorf("the former data directory of node %q has the only replica of partition %d of topic %q; mount it. "+
				"If it is lost, join under another name, or first delete such topics or use galgo cluster recover", former.Name, p.ID, topicname.Join(stream.Name, topic.Name))
		}
	}
	return nil
}
