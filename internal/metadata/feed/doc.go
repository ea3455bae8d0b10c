// Package feed keeps the recent changes of the metadata for clients that watch them, and serves the current state in
// pages. It is in memory on each node, and is no part of the replicated state.
//
//  1. The records of an op depend only on the op and on the state before it. They are equal on all nodes, so a cursor from
//     one node is valid on another.
//  2. A read returns every record after its cursor, or [StatusExpired]. Records are lost to the limits of [Capacity], and
//     with the ops that a node does not apply because it starts from a snapshot.
//  3. The items of a scan, with the records after its cursor applied in order, give the later state. The pages of a scan may
//     come from different ops, so a record may repeat what an item has shown.
//  4. The deletion of a stream, topic, partition or consumer group has no records for what it contained, and that of a user
//     has none for the tokens.
//  5. Records and items hold no secret and no hash.
//
// The numbers and names of groups, kinds and fields are those of Iggy's protocol 0.12.
package feed
