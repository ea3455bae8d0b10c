// Package data drives the partition groups of one shard, which share a write-ahead log and an event loop.
// [Shard.Turn] is the place to start reading.
//
// A send waits in its group's request queue, gets an op, and is written to the log together with the ops of all other
// groups. Once committed, it is applied to the partition's state machine and acknowledged. Its batch reaches a segment
// file later, and a checkpoint then syncs the segments and frees the log. A large batch is instead written directly
// to its segment, and the log gets only a reference to it.
//
// The package guarantees the following:
//
//   - The log is released only after the checkpoint that covers it is durable and the log names that checkpoint.
//   - A direct write is synced before the log refers to it, unless its topic waits for no sync.
//   - Once the log restarts after a peer's checkpoint, the installation is completed, even across a crash.
//   - Memory and log size are bounded. If the disk falls behind, requests wait; if it fails, they are refused.
//   - An idle group costs no work in a turn, and almost none in a tick.
package data
