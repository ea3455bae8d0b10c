package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
	"galgo/internal/problem"
	"galgo/internal/storage/disk"
)

// ErrClaimed means that a node has founded a cluster, although another one counts it as a member.
var ErrClaimed = errors.New("node: this data directory holds a second cluster, and the first one claims the node as its member")

// claimFileName is the file that keeps a restart from serving again until the next claim. Only its existence counts.
const claimFileName = "CLAIMED"

const claimAdvice = "move the directory away, and mount the node's former volume, or start with --join and --replace if that is lost. " +
	"To keep this cluster instead, or to export what clients have sent to it, give it another shared secret and delete the file " + claimFileName

var errClaimedBefore = fmt.Errorf("%w; %s", ErrClaimed, claimAdvice)

// claimLasts is how long a claim is reported. A node that still runs repeats it sooner.
const claimLasts = 3 * peer.RedialWithin

// claim says that a node of another cluster has dialed this one as its member.
type claim struct {
	by peer.Node
	at time.Time
}

// claimed implements peer.Options.Claimed. A claim that is dropped comes again.
func (c *cluster) claimed(by peer.Node) {
	select {
	case c.claims <- by:
	default:
	}
}

// yieldToClaims stops the node if it has founded a cluster by accident.
func (c *cluster) yieldToClaims(work context.Context) {
	for {
		select {
		case <-work.Done():
			return
		case by := <-c.claims:
			if formation.Yields(1 + c.links.Peers().Len()) {
				err := fmt.Errorf("%w: its node %q at %s dials this address; %s", ErrClaimed, by.Name, by.Address, claimAdvice)
				c.node.fail(errors.Join(err, disk.Replace(c.disk, claimFileName, [][]byte{[]byte(err.Error() + "\n")})))
				return
			}
			c.unheeded.Store(&claim{by, time.Now()})
		}
	}
}

// reportClaim adds a recent claim that this node has not yielded to.
func (c *cluster) reportClaim(l *problem.List, node string) {
	if c == nil {
		return
	}
	if last := c.unheeded.Load(); last != nil && time.Since(last.at) < claimLasts {
		l.Add(problem.SecondCluster, node, "another cluster with the same name and secret counts node %q as its member: its node %q at %s dials it", node, last.by.Name, last.by.Address)
	}
}

// checkUnclaimed is for a single node, which takes no steps of package formation.
func checkUnclaimed(d disk.Disk) error {
	claimed, err := isClaimed(d)
	if claimed {
		return errClaimedBefore
	}
	return err
}

func isClaimed(d disk.Disk) (bool, error) {
	f, err := d.Open(claimFileName)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, f.Close()
}
