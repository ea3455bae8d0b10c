// Package membership says which nodes form a consensus group.
//
// A node and a replica are numbered differently. A [NodeID] is the address of a node in the cluster. A replica index
// is a position in the [List] of one group, and is all that the consensus core knows. So one node may be replica 0 of
// one group and replica 2 of another. Only replica.Group translates between the two.
package membership
