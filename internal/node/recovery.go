package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"galgo/internal/broker/groups"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/recovery"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/observe/metrics"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr/membership"
)

// ErrNothingToRecover means that a node was told to await a recovery, but has never been part of a cluster.
var ErrNothingToRecover = errors.New("node: the data directory has nothing to recover")

// awaitRecovery returns when the node may open its engine: at once, unless it is to take part in a recovery or has begun to.
func (c *cluster) awaitRecovery(ctx, work context.Context, o engine.Options) error {
	if c == nil {
		return nil
	}
	n := c.node
	defer engine.NoteDisplaced(c.disk, o.Note)
	hasPlan, err := recovery.HasPlan(c.disk)
	if err != nil || !hasPlan && !n.cfg.Cluster.AwaitRecovery {
		return err
	}
	switch _, booted, err := superblock.ReadBoot(c.disk); {
	case err != nil:
		return err
	case !booted && c.memberID > 0: // It has just been admitted, so the cluster runs again.
		return nil
	case !booted:
		return fmt.Errorf("%w; keep this node stopped, and name it with --lost", ErrNothingToRecover)
	}
	var s *recovery.Survivor
	err = n.retryOnFullDisk(ctx, work, func() (err error) {
		if err = c.checkDisk(o); err != nil { // It refuses a directory that is another node's, or outdated.
			return err
		}
		s, err = recovery.Open(c.disk, func() engine.Options {
			o.Members = groups.NewMembers(metadata.Home{}, n.cfg.ConsumerGroup.RebalancingTimeout)
			return o
		})
		return err
	})
	if err != nil || !s.IsPrepared() && !n.cfg.Cluster.AwaitRecovery {
		return err
	}
	return c.serveRecovery(ctx, s)
}

func (c *cluster) serveRecovery(ctx context.Context, s *recovery.Survivor) error {
	n := c.node
	self, _ := n.cfg.Cluster.Self()
	listener, err := n.listenStream(self.PeerBind())
	if err != nil {
		return fmt.Errorf("the port for peers: %w; is another server running?", err)
	}
	n.log.Warn("awaiting galgo cluster recover; this node serves nothing until that has run", "cluster.await_recovery", n.cfg.Cluster.AwaitRecovery, "has prepared a plan", s.IsPrepared())
	n.health.waitsFor("galgo cluster recover")
	defer n.health.waitsFor("")
	o := c.linkOptions()
	o.JoinedAs = self.Name
	serving, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- peer.AwaitRecovery(serving, o, listener, s.Serve) }()
	select {
	case err = <-s.Ended():
		stop()
		if err = errors.Join(err, <-ended); err == nil {
			n.log.Warn("galgo cluster recover has let this node start; remove cluster.await_recovery before its next start")
		}
		return err
	case err = <-ended:
		return errors.Join(err, context.Cause(ctx))
	}
}

// Recover runs galgo cluster recover with the settings of a survivor. It fills in what those say. network may be nil.
func Recover(ctx context.Context, cfg config.Config, network Network, extras Extras, r recovery.Request) (recovery.Report, error) {
	self, ok := cfg.Cluster.Self()
	if !ok || !cfg.Cluster.Enabled || !cfg.Cluster.Auth.Enabled {
		return recovery.Report{}, errors.New("these settings have no cluster with a shared secret; run the command with the configuration file, the environment and the flags of a survivor, including its --host")
	}
	n := &Node{cfg: cfg, network: network, log: slog.New(slog.DiscardHandler)}
	n.certificates.log, n.certificates.metrics = n.log, new(metrics.Metrics)
	c := &cluster{node: n}
	err := c.readSecrets()
	if err != nil {
		return recovery.Report{}, err
	}
	if c.tls, err = n.certificates.forPeers(cfg.Cluster.TLS); err != nil {
		return recovery.Report{}, err
	}
	o := c.linkOptions()
	o.JoinedAs = self.Name
	for id, node := range o.Nodes {
		r.Configured = append(r.Configured, topology.NodeInfo{
			ID: membership.NodeID(id), Name: node.Name, Addresses: []topology.Address{{Listener: resize.PeerListener, HostPort: node.Address}},
		})
	}
	r.Addresses, r.Now = append([]string{self.PeerAddress()}, r.Addresses...), wallClock{}.Now()
	r.Dial = func(ctx context.Context, to peer.Node) (net.Conn, string, error) {
		if to.Address == self.PeerAddress() { // Its certificate may have only its name.
			to.Name = self.Name
		}
		return peer.DialRecovery(ctx, o, to)
	}
	if cfg.Store.URL != "" {
		r.NewestBackup = func(ctx context.Context, id metadata.ClusterID) (*recovery.Backup, error) {
			return newestBackup(ctx, extras, cfg.Store, id)
		}
	}
	return recovery.Run(ctx, r)
}
