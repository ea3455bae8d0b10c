// Package membership says which nodes form a consensus group.
//
// A node and a replica are numbered differently. A [NodeID] is the address of a node in the cluster, and messages carry
// those. A replica index is a position in the [List] of one group in one epoch, and decides which views a member leads.
// So one node may be replica 0 of one group and replica 2 of another.
package membership
