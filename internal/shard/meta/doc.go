// Package meta drives the metadata group: it admits requests, applies committed ops to the metadata state machine,
// writes snapshots and the superblock, and recovers all of that at startup. [Shard.Turn] is the place to start reading.
//
// It guarantees the following:
//
//   - A new view of the metadata is published before any response that depends on it.
//   - A response that reports a new partition is sent only after this node has created the partition's group.
//   - Partition groups change only after the commit point of the change is durable. After a restart, the metadata is
//     therefore at least as new as the groups on disk.
package meta
