package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// strangers returns the configurations of nodes that list only themselves. All but the first join that one.
func strangers(t *testing.T, size int) []config.Config {
	t.Helper()
	all := members(t, size)
	first := all[0].Cluster.Nodes[0].PeerAddress()
	for i := range all {
		c := &all[i].Cluster
		self := c.Nodes[i]
		self.ReplicaID = 0
		c.Nodes, c.ReplicaID, c.Auth = []config.Node{self}, 0, config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", peer.SecretMin)}
		if i > 0 {
			c.Join = []string{first}
		}
	}
	return all
}

func eventuallyNil(t *testing.T, try func() error) {
	t.Helper()
	for start := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(start) > time.Minute {
			t.Fatal(err)
		}
	}
}

// upgraded starts a cluster of one at the newest level.
func upgraded(t *testing.T, c config.Config) *cluster { return upgradedProcess(t, c).node.cluster }

func upgradedProcess(t *testing.T, c config.Config) *running {
	t.Helper()
	single := c
	single.Cluster.Auth.Enabled = false // An empty node with links would first wait for a former cluster.
	p := begin(t, single, empty())
	p.serves(t)
	p.stop()
	d, _ := p.ends(t)
	p = begin(t, c, d)
	p.serves(t)
	return p
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestNodeIDsRunOut(t *testing.T) {
	c := strangers(t, 2)
	founder, unused := upgraded(t, c[0]), c[1].Cluster.Nodes[0].PeerAddress()
	for i := 1; i < membership.NodesMax; i++ {
		info := topology.NodeInfo{Name: fmt.Sprint("absent ", i), Disk: topology.DiskID{byte(i)}, Addresses: []topology.Address{{Listener: resize.PeerListener, HostPort: unused}}}
		if _, err := founder.admit(t.Context(), resize.JoinRequest(info, false)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := begin(t, c[1], empty()).ends(t)
	wantRefusal(t, err, `node "n1" cannot join, because the cluster has 128 nodes`)

	// Nodes that have never started must not make up the quorum of a new partition.
	chosen := founder.chooseNodes(founder.node.engine.View(), []metadata.NewPartitions{{Count: 1}})
	if fmt.Sprint(chosen) != "[[0]]" {
		t.Errorf("a new partition gets the nodes %v", chosen)
	}
}

func TestJoinedNode(t *testing.T) {
	t.Parallel()
	c := strangers(t, 3)
	founder := upgraded(t, c[0])
	joined := begin(t, c[1], empty())
	joined.serves(t)
	if nodes := joined.node.cluster.nodes(); len(nodes) != 2 || nodes[0].Ports.TCP != c[0].Cluster.Nodes[0].Ports.TCP || nodes[1].ReplicaID != 1 {
		t.Errorf("its clients are told of %+v", nodes)
	}

	c[2].Cluster.Nodes[0].Name = "n1"
	_, err := begin(t, c[2], empty()).ends(t)
	wantRefusal(t, err, "use --replace if it is lost")
	s := founder.services.Load().Resize
	eventuallyNil(t, func() error {
		if !founder.services.Load().Monitor.Responsive(1) {
			return errors.New("the founder does not hear the node")
		}
		return nil
	})
	// A disk that kept asking would replace the node at its next restart.
	replacing := c[2]
	replacing.Replace = true
	_, err = begin(t, replacing, empty()).ends(t)
	wantRefusal(t, err, "still runs")
	wantRefusal(t, s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n1", Dead: true}), "responds")
	wantRefusal(t, s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n9"}), "has no node")

	// It needs neither the flag nor the file again, and may move.
	joined.stop()
	d, _ := joined.ends(t)
	renamed := c[1]
	renamed.Cluster.Nodes = []config.Node{c[1].Cluster.Nodes[0]}
	renamed.Cluster.Nodes[0].Name = "typo"
	d, err = begin(t, renamed, d).ends(t)
	wantRefusal(t, err, `belongs to node "n1"`)
	if err := removeJoinFile(d); err != nil {
		t.Fatal(err)
	}
	c[2].Cluster.Join, c[2].Cluster.Zone = nil, "moved"
	begin(t, c[2], d).serves(t)
	eventuallyNil(t, func() error {
		if n, _ := founder.node.engine.View().Node(1); n.Zone != "moved" || resize.PeerAddress(&n.NodeInfo) != c[2].Cluster.Nodes[0].PeerAddress() {
			return fmt.Errorf("the metadata has %+v", n)
		}
		return nil
	})
}

// The only founder keeps draining while the other node waits to get replicas, so the removal can be undone.
func TestKeepUndoesARemoval(t *testing.T) {
	c := strangers(t, 2)
	founder := upgraded(t, c[0])
	s := founder.services.Load().Resize
	wantRefusal(t, s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n0"}), "no node would remain")
	begin(t, c[1], empty()).serves(t)
	if err := s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n0"}); err != nil || s.Nodes(t.Context()).Nodes[0].State != "draining" {
		t.Fatalf("%v, %+v", err, s.Nodes(t.Context()))
	}
	if err := s.Keep(t.Context(), "n0"); err != nil || s.Nodes(t.Context()).Nodes[0].State != "active" {
		t.Errorf("%v, %+v", err, s.Nodes(t.Context()))
	}
}

// The configuration of the first node names no other. Without its volume it must not found a second cluster.
func TestFounderWithoutItsDisk(t *testing.T) {
	c := strangers(t, 2)
	founder := upgradedProcess(t, c[0])
	begin(t, c[1], empty()).serves(t)
	founder.stop()
	_, _ = founder.ends(t)
	for _, c[0].Replace = range []bool{false, true} {
		_, err := begin(t, c[0], empty()).ends(t)
		wantRefusal(t, err, `with --join unless cluster.nodes lists the others; node "n1" of that cluster dials this address`)
	}
}

func TestOnlyReplicaIsNotReplaced(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, strangers(t, 2))
	d.nodes[0] = upgradedProcess(t, d.cfg[0])
	d.start(1)
	s := d.nodes[0].node.cluster.services.Load().Resize
	eventuallyNil(t, func() error {
		if n := s.Nodes(t.Context()).Nodes[1]; n.State != "active" || !n.Up {
			return fmt.Errorf("%+v", n)
		}
		return nil
	})
	d.createTopic(d.dial(0), 2)
	d.kill(1)
	d.cfg[1].Replace = true
	_, err := begin(t, d.cfg[1], empty()).ends(t)
	wantRefusal(t, err, `has the only replica of partition`)

	// The node returns and is removed, which is no failure that a supervisor should answer with a restart.
	d.start(1)
	eventuallyNil(t, func() error { return s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n1"}) })
	if _, err := d.nodes[1].ends(t); !errors.Is(err, peer.ErrRemoved) || errors.Is(err, ErrFailed) {
		t.Errorf("the removed node ends with %v", err)
	}
}

func TestFounderLearnsWhyItsDiskIsNotAdmitted(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	d.start(0, 1, 2)
	d.must(d.dial(0).CreateStream(t.Context(), "s"))
	single := []galgo.Header{{Key: galgo.StringValue(galgo.OptionReplicas), Value: galgo.StringValue("1")}}
	d.must(d.dial(0).CreateTopic(t.Context(), streamS, client.TopicSpec{Name: "t", Partitions: 1, Options: single}))
	for _, p := range d.nodes {
		eventuallyNil(t, func() error { _, err := p.node.engine.View().Topic(streamS, topicT); return err })
	}
	a, _ := d.nodes[0].node.engine.View().Assignment(1)
	holder := int(a.Recorded.Node(0))
	d.kill(holder)
	d.cfg[holder].Replace = true
	_, err := begin(t, d.cfg[holder], empty()).ends(t)
	wantRefusal(t, err, "has the only replica of partition")
}

// Two founders have acknowledged every write on two disks, and an upgrade must not change that.
func TestTwoFoundersKeepTwoReplicas(t *testing.T) {
	t.Parallel()
	cfg := members(t, 2)
	joiner := strangers(t, 2)[1]
	joiner.Cluster.Name, joiner.Cluster.Nodes[0].Name, joiner.Cluster.Join = cfg[0].Cluster.Name, "n2", []string{cfg[0].Cluster.Nodes[0].PeerAddress()}
	d := newDisaster(t, append(cfg, joiner))
	d.start(0, 1)
	s := d.nodes[0].node.cluster.services.Load().Resize
	c := d.dial(0)
	d.createTopic(c, 2)
	d.send(c, 0, "ab")
	have := func(members int) error {
		for a := range d.nodes[0].node.engine.View().Assignments() {
			if a.Recorded.Len() != members {
				return fmt.Errorf("%+v, want %d members", a, members)
			}
		}
		return nil
	}
	d.must(nil, have(2))
	if moves := s.Moves(t.Context()); moves.Total > 0 {
		t.Errorf("the allocator wants %+v", moves)
	}
	wantRefusal(t, s.Move(t.Context(), []backend.PartitionMove{{Group: 1, Step: topology.ReassignPin, Nodes: []membership.NodeID{0}}})[0], "add a node first")
	wantRefusal(t, s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n1"}), "--fewer-replicas")

	d.start(2)
	eventuallyNil(t, func() error { return have(3) })
	d.kill(1)
	d.has(2, 0, "ab")
}

// A learner that restarted with a disputed state did not know the members of epoch 0, so nobody could confirm it.
func TestDisputedLearnerIsConfirmedAfterARestart(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDisaster(t, strangers(t, 2))
	for i := range d.cfg {
		d.cfg[i].Cluster.Timing.Compare = time.Minute
	}
	d.start(0) // Its log stays whole, so the learner gets no checkpoint, which would name the members.
	d.start(1)
	d.must(d.dial(1).CreateStream(t.Context(), "s"))
	d.kill(1)
	d.disks[1].Put(replica.MetadataVerdictDir+"/0.disputed", nil)
	if verdict, err := replica.ReadVerdict(d.disks[1], vsr.MetadataGroup); verdict != replica.Disputed {
		t.Fatalf("the verdict is %v, %v", verdict, err)
	}
	d.start(1)
	d.must(d.dial(1).Stream(t.Context(), streamS))
}

// The record of an epoch waited five minutes for a new member, also after its node was removed, and began again at each
// restart of the primary. Meanwhile the group had no spare copy.
func TestNewMemberDiesAsItEnters(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDisaster(t, strangers(t, 3))
	for i := range d.cfg {
		d.cfg[i].Cluster.Timing.Compare = time.Minute
	}
	d.nodes[0] = upgradedProcess(t, d.cfg[0])
	d.start(1)
	disk := empty()
	dead, died := context.WithCancel(t.Context())
	defer died()
	d.nodes[2] = beginWith(t, Options{Config: d.cfg[2], Log: slog.New(onMessage{slog.DiscardHandler, func(msg string) {
		if msg == "the members of a group have changed" {
			disk.Kill()
			died()
		}
	}})}, disk)
	<-dead.Done()
	d.nodes[2].stop()

	n := d.nodes[0].node
	eventuallyNil(t, func() error {
		return n.cluster.services.Load().Resize.Remove(t.Context(), adminapi.NodeRemoval{Name: "n2", Dead: true, FewerReplicas: true})
	})
	eventuallyNil(t, func() error {
		if _, stays := n.engine.View().NodeNamed("n2"); stays {
			return fmt.Errorf("the node stays: %+v", n.cluster.services.Load().Resize.Moves(t.Context()))
		}
		return nil
	})
}
