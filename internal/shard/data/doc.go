// Package data drives the partition groups of one shard, which share a write-ahead log (WAL) and an event loop.
// [Shard.Turn] is the place to start reading.
//
// A produce request waits in its group's request queue, gets an op, which it shares with the small ones that wait with it,
// and is written to the WAL together with the ops of all other groups. Once committed, it is applied to the partition's state machine and acknowledged. Its batch reaches
// a segment file later, and a checkpoint then syncs the segments and frees the WAL. A large batch is instead written
// directly to its segment, and the WAL gets only a reference to it.
//
// The package guarantees the following:
//
//   - The WAL is released only after the checkpoint that covers it is durable and the WAL names that checkpoint.
//   - A direct write is synced before the WAL refers to it, unless its topic waits for no sync.
//   - Once the WAL restarts after a peer's checkpoint, the installation is completed, even across a crash.
//   - Memory and WAL size are bounded. If the disk falls behind, requests wait; if it fails, they are refused.
//   - An idle group costs no work in a turn, and almost none in a tick.
package data
