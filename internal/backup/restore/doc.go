// Package restore brings a backup, or a part of it, into a running cluster of any size. It writes nothing to the store but
// the records of a borrower, and runs unchanged in the simulator.
//
// A restore is a record in the metadata, from which every node derives the same plan. So any node can die at any point.
//
//  1. The node that gets the request chooses the backup, checks that the store has all of it and that no name is taken,
//     and proposes the record.
//  2. The metadata primary adds schemas, streams, topics, users, groups and queues, in ops of bounded size. The topics get new consensus
//     groups, and serve no client.
//  3. Every node imports the partitions that it leads, through their logs. It adopts the uploads of the cluster's own store.
//  4. A node that sees all partitions imported opens the topics.
//
// If the restore is cancelled, or the backup turns out to be corrupt, the metadata primary removes what was added, except
// schemas. A store that is away only delays it.
//
// # Rules
//
//   - R1: Nothing that exists is changed.
//   - R2: An import that does not continue its partition does nothing.
//   - R3: The topics open together, and only when all their partitions are imported.
//   - R4: No consumer's offset and no queue is ahead of the messages. For a point in time, both come from the backup before it.
//   - R5: What the backup's metadata had decided is applied, even if its partitions had not done so yet.
//   - R6: A restore gives no right on anything but what the right was granted on.
//   - R7: A point in time brings back no user, password, token or permission that the later backup no longer has.
//   - R8: The id in a restored record means to the readers of its topic what it meant in the backup.
package restore
