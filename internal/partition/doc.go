// Package partition is the replicated state machine of a partition. It applies the committed operations of the
// partition's consensus group in order, and keeps the state that they produce:
//
//   - the offsets and timestamps of the messages, and which of them retention and compaction have removed;
//   - the stored offsets of consumers, and the owner epochs that fence former members of consumer groups;
//   - the recent batches of producers, by which retries are deduplicated;
//   - the offsets of open and aborted transactions, which readers do not get;
//   - the unfinished messages of queues, in package queue.
//
// Replicas that have applied the same operations have the same State, Hash and checkpoint bytes. The package reads no
// clock and touches no file: the messages themselves are in a segment.Store, which the machine changes and whose
// manifest is part of its state.
//
// # Driving a machine
//
// A Machine belongs to the event loop of its shard, and starts no goroutine. The shard
//
//  1. creates it with New if the group has never been on this disk, and otherwise with Open, and then applies the
//     operations that the write-ahead log holds above the checkpoint;
//  2. as the primary, calls a Check method before it accepts a request, Frontier.Stamp just before it finalises the
//     prepare of a batch, and a Note method of Frontier for the other operations that it appends to the log. When it
//     becomes the primary, it calls ResetFrontier, and Frontier.Inherit for each uncommitted operation;
//  3. on every replica, calls Apply once for each committed operation, in order. The machine keeps the bodies and
//     shares them with readers, so they must not be modified afterwards;
//  4. runs the jobs of Store, and periodically calls BeginCheckpoint, stores the checkpoint durably, and calls
//     CheckpointDurable;
//  5. frees only the part of its write-ahead log that a durable checkpoint covers.
//
// Decisions that depend on a clock or on local state, such as retention and compaction, are made by the primary alone. It appends the
// result to the log as an operation, so that applying the log stays deterministic.
package partition
