// Package backup copies the state of a running cluster, at one instant, to an object store. Package archive has the
// format. Package restore brings a backup back. All three run unchanged in the simulator.
//
// The metadata primary makes the backups, from its own replicas. It reads a partition that it lacks from another node:
// for a cut, from the one that has reported the head. An attempt
//
//  1. gets a number from the metadata log, and checks that the store has the cluster's series and no other writer;
//  2. uploads the batches that the previous index lacks, or has in a pack that turns out corrupt, until little is left;
//  3. takes the state of all groups at one instant, and uploads the rest while their files are pinned;
//  4. writes index and manifest, reads them back, and records the backup in the log, which expires old ones;
//  5. deletes the objects that no kept backup needs, also after a failure.
//
// # One instant
//
// A program reads from A, writes to B, and commits its offset in A. A backup that copied B first could have the commit
// without the write. Timestamps cannot draw the line, because clocks differ. So every node holds back its proposals for
// one round trip, and reports the head of each log that it leads. Between the last hold and the first release all those
// logs end at their heads. The backup is the state at these heads: it has everything that was acknowledged or read
// before that instant, and nothing that was sent after it.
//
// A node that reports a head may have been replaced as the primary without knowing it. So after the instant a majority
// must confirm, for each group, that it has entered no later view. A node also releases itself after a timeout, and
// says so. In both cases the cut is taken again.
//
// # Partial backups
//
// A partition without a primary, or with a batch that no replica can read, must not cost the backups of all others. So the
// last cut of an attempt marks such partitions as partial, and keeps what the store has of them. The others are of one
// instant as always.
//
// # Rules
//
//   - B1: Only committed state leaves, and none that other replicas contradict. One of them hashes each uploaded block.
//   - B2: A cut counts only if no hold ended early, and a majority confirms the view of every head.
//   - B3: A replica keeps its state at exactly the head, and keeps its files until they are uploaded.
//   - B4: An extent is taken over only if the store lists its pack, and the segment still has its last batch. A topic
//     that waits for no sync gives out offsets again after a power loss.
//   - B5: A backup is recorded, and makes older ones expire, only after the store has shown all its objects.
//   - B6: An object is deleted only if an attempt that is over wrote it, and neither a kept backup nor the base names it.
//     Later attempts take over only from the base, so a collector that is slow or runs twice deletes nothing they need.
//   - B7: No backup is written to a series that lacks its marker, has an owner that the log does not know, or knows the
//     data directory only from another place.
//   - B8: A partition that is not complete as of the instant is marked as partial. The newest backup that has none never
//     expires.
//   - B9: A node gives a kept state only to the cut that has marked it. The node that uploads verifies each batch that it
//     receives, and has it hashed by a third.
//
// An index names the uploads of the cold tier instead of packing their segments. Decision 52 has their rules, O9 to O13.
//
// No rule depends on a clock, except the protection from a snapshot of the cluster; see watch.go.
package backup
