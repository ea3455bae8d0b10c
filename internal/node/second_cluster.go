package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
	"galgo/internal/observe/problem"
	"galgo/internal/storage/disk"
)

// ErrSecondCluster means that a node has founded a cluster, although another one counts it as a member.
var ErrSecondCluster = errors.New("node: this data directory holds a second cluster, whose founder is a member of the first one")

// secondClusterFile keeps a restart from serving until the first cluster dials again. Only its existence counts.
const secondClusterFile = "SECOND_CLUSTER"

const secondClusterAdvice = "move the directory away, and mount the node's former volume, or join the first cluster with --join, and --replace if that volume is lost. " +
	"To keep this cluster instead, or to export what clients have sent to it, give its nodes another shared secret and delete their file " + secondClusterFile

var errStoppedAsSecond = fmt.Errorf("%w; %s", ErrSecondCluster, secondClusterAdvice)

// collisionLasts is how long a collision is reported. A node that still runs dials again sooner.
const collisionLasts = 3 * peer.RedialWithin

// collision says that a node of another cluster has dialed this one as its member.
type collision struct {
	by peer.Node
	at time.Time
}

// hasQuorum implements peer.Options.HasQuorum.
func (c *cluster) hasQuorum() bool {
	e := c.engine.Load()
	return e != nil && e.Current()
}

// otherClusterDials implements peer.Options.OtherCluster.
func (c *cluster) otherClusterDials(by peer.Node, other peer.DialerState, claimed bool) {
	facts := formation.Collision{
		Nodes: 1 + c.links.Peers().Len(), FoundedAlone: c.memberID == 0 && c.founders == 1, Starts: c.links.Starts(),
		OtherHasQuorum: other.HasQuorum, OtherStarts: other.Starts,
	}
	// Without a claim, an outdated DNS record may have led the dialer to a cluster that has nothing to do with it.
	if claimed && facts.IsSecondCluster() {
		c.stopAsSecondCluster(fmt.Sprintf("its node %q at %s dials node %q", by.Name, by.Address, c.links.Name(c.self)))
		return
	}
	c.collision.Store(&collision{by, time.Now()})
}

// founderStopped implements peer.Options.FounderStopped.
func (c *cluster) founderStopped(founder peer.Node) {
	c.stopAsSecondCluster(fmt.Sprintf("its founder, node %q at %s, has stopped for that reason", founder.Name, founder.Address))
}

// stopAsSecondCluster does not block.
func (c *cluster) stopAsSecondCluster(reason string) {
	stop := func() {
		err := fmt.Errorf("%w: %s; %s", ErrSecondCluster, reason, secondClusterAdvice)
		err = errors.Join(err, disk.Replace(c.disk, secondClusterFile, [][]byte{[]byte(err.Error() + "\n")}))
		c.node.fail(err)
	}
	c.yielding.Do(func() { c.running.Go(stop) })
}

// stopJoinedNodes runs after this node has stopped as part of a second cluster. The first cluster does not know the nodes that
// have joined it, so the founder stays until it has told each. After a refused start it does not know them either, and tells
// those that run.
func (c *cluster) stopJoinedNodes(ctx context.Context) error {
	if c == nil || c.memberID > 0 || c.engine.Load() != nil && c.links.Peers().Empty() {
		return nil
	}
	self, _ := c.node.cfg.Cluster.Self()
	listener, err := c.node.listenStream(self.PeerBind())
	if err != nil {
		return fmt.Errorf("cannot tell the other nodes of the second cluster, so stop them yourself: %w", err)
	}
	c.node.log.Warn("this node serves nothing, and exits once it has stopped the nodes that have joined it; if you end it sooner, stop them yourself")
	return c.links.StopCluster(ctx, listener)
}

// reportCollision adds a recent collision that has not stopped this node.
func (c *cluster) reportCollision(l *problem.List, node string) {
	if c == nil {
		return
	}
	if last := c.collision.Load(); last != nil && time.Since(last.at) < collisionLasts {
		l.Add(problem.SecondCluster, node, "another cluster with the same name and secret counts node %q as its member: its node %q at %s dials it", node, last.by.Name, last.by.Address)
	}
}

// refuseSecondCluster is for a single node, which takes no steps of package formation.
func refuseSecondCluster(d disk.Disk) error {
	second, err := isSecondCluster(d)
	if second {
		return errStoppedAsSecond
	}
	return err
}

func isSecondCluster(d disk.Disk) (bool, error) {
	f, err := d.Open(secondClusterFile)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, f.Close()
}
