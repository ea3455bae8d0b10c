// Package wal is the write-ahead log: one per shard, shared by all its groups,
// and one for the metadata group alone. What Write has acknowledged is found
// again after any crash, and damage is told apart from a torn write.
//
// # Where to look
//
// Start with Log in log.go, then Write in write.go. Whether a torn tail may be cut
// is decided by scanner.judge in judge.go; "Torn or damaged" below has the rule.
//
// Writing:
//   - log.go: Options, Log, and what a caller can ask about a group
//   - write.go: Write, Sync and Mark
//   - stage.go: checks that each record of a batch continues its group
//   - progress.go: how far the log is written, synced and witnessed
//   - files.go: making files, and keeping spare ones ready
//   - reclaim.go: freeing files that nobody needs any more
//
// Reading:
//   - read.go: Read and Header
//   - index.go: where the ops of each group are
//   - placed.go: ops whose bodies lie in segments
//
// Recovery, in the order in which Open goes through it:
//   - open.go: Open; checks the files and rebuilds the index
//   - scan.go: reads records in order, and searches for later ones
//   - judge.go: decides whether the end is torn or damaged
//   - heads.go, restore.go, holes.go: with Options.Mend, goes on behind damage
//   - resume.go: makes what was recovered durable, without the torn tail
//
// For all of them:
//   - format.go, sealed.go: the bytes of files and records, in the clear and encrypted
//   - errors.go: what Open and reads refuse with
//   - inspect.go: shows a log without changing it
//
// # On disk
//
// A log is a directory of files <sequence, 20 digits>.wal without a gap. A file has its
// full size from the start and reads as zeros, and is recycled under a later sequence
// number, so that a sync has no metadata to write. The zeros are written where there is
// time for it; otherwise the filesystem only sets the blocks aside (see ReserveSpare).
// A file is a block of 4096 bytes (see fileHeader) and then records back to back (see
// frame), each a multiple of 8 bytes long. It ends where the next record did not fit.
//
//   - A write is padded to whole sectors: a sector that holds acknowledged bytes is
//     never written again, except to mend it.
//   - Each record carries the checksum of the record before it, also across files, so
//     only its true successor can follow a record.
//   - Each record says up to where the log was known to be synced when the record was
//     written (its field "synced"). It is a witness: everything below that position was
//     durable, and may have been acknowledged.
//   - The next file is begun only when the current one is synced.
//   - A name that ends in .wal is given only to a file with a durable, valid header.
//     A file that is still being made ends in .new, and Open removes it.
//
// # Torn or damaged
//
// Open reads from the first file on for as long as records verify. Where that stops,
// at position P, it searches everything behind P for records. If one of them has
// synced > P, then P was durable once and has changed since: Open refuses, and changes
// nothing. Otherwise nothing from P on was ever known to be synced. It is the rest of
// a write that was never acknowledged, even if whole records lie behind the hole, and
// it is cut. With Options.Mend, Open refuses only if the head of a record is lost together
// with its copy.
//
// The last acknowledged batch has no later record as a witness; where batches are
// written during the sync of earlier ones, neither has the one before it. Mark writes
// a witness for them. Until the next Write or Mark, damage to these batches looks like a
// torn tail, and is cut. So is damage that hits a record together with every record that
// witnesses it. Therefore call Mark when the log falls idle.
//
// The log cannot notice either that its newest files with records, and all files after
// them, were removed: the caller compares what was recovered with its own checkpoint.
//
// # After a crash
//
// Records that Open can read may never have reached the device: a sync that failed in
// the process before leaves such pages in the cache. And bytes behind the cut could
// come back later, if a new record happened to end where they begin. So when the last
// file has a torn tail, or records without a witness, Open copies its valid records to
// a new file, syncs it, renames it over the old one, and adds a mark. The old bytes
// stay whole until the new ones are durable.
//
// # A full disk
//
// A file has its blocks from the start. But btrfs needs new ones for each write, and so does XFS
// where a copy shares them. There a write can fail for want of room, after any part of it.
//
// The log does not take such a write back: its remains could later pass for records, or for
// damage. It keeps the encoded bytes, and writes nothing else until the same bytes are written
// whole at the same place. Until then no reader sees the records, and no sync counts for them. So the
// disk goes through the states of one slow write, and a crash leaves an ordinary torn tail.
//
// A sync is never tried again: if it fails for want of room, it poisons the log as any other.
//
// # Freeing
//
// Ops at or below a group's checkpoint are released. Whole files below the lowest op
// that is still needed are freed, never rewritten. What a group needs from a freed file
// (its newest state record, the header at its commit point) is first written again at
// the end of the log. Then a mark records the lowest file that is needed, so that a
// file that goes missing later is noticed.
package wal
