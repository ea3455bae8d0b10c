package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/engine"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/superblock"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// ErrJoinUnfinished means that a data directory has begun to join a cluster, and was started without the means to go on.
var ErrJoinUnfinished = errors.New("node: the data directory has asked to join a cluster, and has not been admitted yet")

// joinRetry is the pause between two rounds of requests to join.
const joinRetry = 500 * time.Millisecond

// identify finds out whether this node is a founder. If it is not, and its disk is empty, it has the disk admitted.
func (c *cluster) identify(ctx context.Context, o *engine.Options) error {
	// The repair needs to know the owner, and FORMAT may be the file that it repairs.
	file, fileErr := readJoinFile(c.disk)
	id, err := superblock.ReadIdentity(c.disk)
	switch {
	case file.admitted() && (err != nil || id.Node == file.disk):
		if admitted, _ := file.WithDisk(file.disk); admitted.Name != c.ownInfo().Name {
			return fmt.Errorf("the data directory belongs to node %q, and this one is named %q; set cluster.node_name, or mount the right directory", admitted.Name, c.ownInfo().Name)
		}
		c.become(file)
	case err == nil && id.MemberID > 0:
		c.node.log.Warn("the file "+joinFileName+" is missing or corrupt; the node finds its peers in the metadata", "err", fileErr)
		c.self, c.memberID, c.diskID = membership.NodeID(id.Replica), id.MemberID, id.Node
	case err == nil && len(c.node.cfg.Cluster.Join) > 0:
		c.node.log.Warn("the data directory belongs to a founder, so cluster.join serves only to find the nodes of its own cluster; a node joins another only with an empty one")
	}
	if err == nil && c.node.cfg.NewCluster {
		c.node.log.Warn("the data directory is in use, so remove --new-cluster; with it, the node would found a second cluster if its volume were missing")
	}
	if err := c.repair(o); err != nil {
		return err
	}
	if _, err := superblock.ReadIdentity(c.disk); !errors.Is(err, superblock.ErrIdentityAbsent) {
		return err
	}
	if fileErr != nil || file.admitted() {
		return fileErr
	}
	return c.seekAdmission(ctx, file, o)
}

// seekAdmission takes the steps of an unformatted disk that come before the links, because they decide its node id.
func (c *cluster) seekAdmission(ctx context.Context, file joinFile, o *engine.Options) error {
	d, err := c.readDisk(*o)
	d.Asked = file.disk != peer.DiskID{}
	for err == nil && len(c.admission.Members) == 0 {
		switch a := formation.Next(d, c.flags(), formation.Reports{Denied: c.denial != nil}).Action; {
		case a == formation.Ask:
			err = c.ask(ctx, file)
		case a == formation.RefuseUnfinished, a == formation.RefuseNotAdmitted:
			return c.refuse(a, d)
		case c.denial != nil:
			c.node.log.Info("the request to join was denied; trying to rejoin as an initial member with a new disk, which works until the metadata stores the nodes", "reason", c.denial)
			return removeJoinFile(c.disk)
		default:
			return nil
		}
	}
	return err
}

// ask sets the admission or the denial.
func (c *cluster) ask(ctx context.Context, file joinFile) error {
	cfg := &c.node.cfg.Cluster
	addresses := cfg.Join
	for _, n := range cfg.Nodes {
		if len(cfg.Join) == 0 && n.ReplicaID != cfg.ReplicaID {
			addresses = append(addresses, n.PeerAddress())
		}
	}
	if file.disk == (peer.DiskID{}) {
		rand.Read(file.disk[:])
	}
	// A retry must name the same disk, because the first request may have been committed.
	if err := file.write(c.disk); err != nil {
		return err
	}
	var err error
	file.Admission, err = c.askToJoin(ctx, addresses, file.disk)
	switch {
	case errors.Is(err, peer.ErrDenied):
		c.denial = err
		return nil
	case err != nil:
		return err
	case !file.admitted():
		return c.inherit(file.Admission)
	}
	if err := file.write(c.disk); err != nil {
		return err
	}
	c.become(file)
	c.node.log.Info("the cluster has admitted this node", "replica", c.self)
	if len(file.Members) == 2 {
		c.node.log.Warn(resize.TwoNodes)
	}
	return nil
}

// inherit gives the empty disk of one of two founders the id of the lost one. Nothing is stored, so that a later start asks again.
func (c *cluster) inherit(a peer.Admission) error {
	name := c.ownInfo().Name
	if c.founders != 2 || len(a.Members) != 2 || a.Members[c.self].Name != name {
		return fmt.Errorf("%w: node %q is one of two founders; replace its disk with the cluster.nodes and the replica id that it has had", peer.ErrDenied, name)
	}
	c.diskID, c.admission = a.Members[c.self].Disk, a
	return removeJoinFile(c.disk)
}

func (c *cluster) inherits() bool { return c.memberID == 0 && len(c.admission.Members) > 0 }

func (c *cluster) become(file joinFile) {
	self, _ := file.WithDisk(file.disk)
	c.self, c.memberID, c.diskID, c.admission = self.ID, file.MemberID, file.disk, file.Admission
}

// askToJoin asks the nodes in turn, until one admits the disk, or one denies that and no other says to ask later.
func (c *cluster) askToJoin(ctx context.Context, addresses []string, disk peer.DiskID) (peer.Admission, error) {
	o, self := c.linkOptions(), c.ownInfo()
	self.Disk, o.JoinedAs = disk, self.Name
	request := resize.JoinRequest(self, c.node.cfg.Replace)
	c.node.health.waitsFor(fmt.Sprintf("the other nodes: %v; this one asks to be admitted", addresses))
	defer c.node.health.waitsFor("")
	var logged time.Time
	var answering sync.WaitGroup
	defer answering.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for round := 0; ; round++ {
		var denial, all error
		for _, address := range addresses {
			a, err := c.node.joinUnlessWellKnown(request, func(request []byte) (peer.Admission, error) { return peer.Join(ctx, o, address, disk, request) })
			switch {
			case err == nil, errors.Is(err, ErrWellKnownPassword):
				return a, err
			case errors.Is(err, peer.ErrVersion):
				err = fmt.Errorf("upgrade it first: %w", err)
			case errors.Is(err, peer.ErrDenied):
				denial = fmt.Errorf("%s: %w", address, err)
			}
			all = errors.Join(all, fmt.Errorf("%s: %w", address, err))
		}
		if denial != nil && !errors.Is(all, peer.ErrLater) {
			return peer.Admission{}, denial
		}
		if round == 0 && !c.node.cfg.Cluster.Auth.Enabled {
			answering.Go(func() { c.answerWhileAsking(ctx) })
		}
		if time.Since(logged) >= 10*time.Second {
			logged = time.Now()
			if errors.Is(all, peer.ErrCluster) {
				all = c.node.cfg.Cluster.ExplainName(all)
			}
			c.node.log.Warn("waiting for the other nodes to admit this one", "err", all)
		}
		if !clock.Sleep(ctx, clock.System{}, joinRetry) {
			return peer.Admission{}, context.Cause(ctx)
		}
	}
}

// answerWhileAsking denies the requests of the other founders until ctx ends. If all are empty and have --replace, they so find
// out that there is nothing to replace. It leaves errors to the links of the node, which get the same options and address.
func (c *cluster) answerWhileAsking(ctx context.Context) {
	self, _ := c.node.cfg.Cluster.Self()
	o := c.linkOptions()
	o.Self, o.JoinedAs, o.Admit, o.Log = c.self, self.Name, c.admit, slog.New(slog.DiscardHandler)
	links, err := peer.New(o, nil)
	if err != nil {
		return
	}
	listener, err := c.node.listenStream(self.PeerBind())
	if err == nil {
		_ = links.Run(ctx, listener)
	}
}

// admit implements peer.Options.Admit.
func (c *cluster) admit(ctx context.Context, request []byte) (peer.Admission, error) {
	if s := c.services.Load(); s != nil && c.hasMetadata() {
		request, guarded := bytes.CutPrefix(request, []byte(unlessWellKnown))
		if guarded && c.node.engine.Current() && c.node.rootHas(auth.WellKnown) {
			return peer.Admission{}, peer.Deny(ErrWellKnownPassword)
		}
		return s.Resize.Admit(ctx, request)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.boot == 0 && c.memberID == 0 && c.founders > 1 {
		return peer.Admission{}, peer.Deny(errors.New("the other node has not formed a cluster yet"))
	}
	return peer.Admission{}, errors.New("it is starting")
}

// refused implements peer.Options.Refused. Until the engine is open, the links cannot know whether a recovery has removed
// the node that refuses. It repeats its refusal at the next attempt.
func (c *cluster) refused(err error) {
	c.mu.Lock()
	running := c.boot != 0
	c.refusal = err
	c.mu.Unlock()
	if running && c.engine.Load() != nil {
		c.removal.Do(func() { c.node.fail(err) })
	}
	c.wakeUp()
}

// hasMetadata is false while a node that has joined still applies the ops from before its admission. The engine must be open.
func (c *cluster) hasMetadata() bool {
	return c.memberID == 0 || c.node.engine.View().IsMemberIDIssued(c.memberID)
}

// asRemoval returns nil unless an error says that the cluster has removed or replaced this disk.
func asRemoval(err error) error {
	if refusal, ok := errors.AsType[*galgo.Error](err); ok && refusal.Code == topology.CodeNodeOutdated {
		return fmt.Errorf("%w: %s", peer.ErrRemoved, refusal.Detail) // The code is meant for clients.
	}
	if errors.Is(err, peer.ErrRemoved) {
		return err
	}
	return nil
}
