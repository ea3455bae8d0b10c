package formation

import "cmp"

// Collision describes a node that an admitted node of another cluster, with the same name and secret, dials as its member.
type Collision struct {
	Nodes        int  // of its own cluster
	FoundedAlone bool // Its disk has founded that cluster, and its settings list no other founder.
	Starts       Starts

	OtherHasQuorum bool // The dialer has contact with a primary of its metadata.
	OtherStarts    Starts
}

// IsSecondCluster reports whether the cluster of the node must stop. A node that has lost its volume founds a cluster of
// one. If that has grown, it may instead be the successor of a lost cluster, whose survivors must not stop it. So it
// yields only to one that works and is older, which also keeps two clusters from stopping each other.
func (c Collision) IsSecondCluster() bool {
	return c.Nodes == 1 || c.FoundedAlone && c.OtherHasQuorum && c.OtherStarts.predate(c.Starts)
}

// predate reports whether a disk is known to have run before the first start on another. Boot numbers are times.
func (all Starts) predate(other Starts) bool {
	return len(all) > 0 && len(other) > 0 && other[0].Found == 0 && cmp.Or(all[0].Found, all[0].Boot) < other[0].Boot
}
