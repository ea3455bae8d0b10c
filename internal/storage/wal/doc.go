// Package wal implements the write-ahead log. Each shard has one log for all its groups, and the
// metadata group has its own. A record that was written and synced survives any crash, and recovery
// distinguishes a torn write, which it truncates, from corruption, which it reports.
//
// To read the code, start with Log.Write, then Open and scanner.classifyTail.
//
// # On disk
//
// A log is a directory of files named <sequence, 20 digits>.wal, without a gap in the sequence. A file
// is preallocated to its full size and reads as zeros, and it is later recycled under a new sequence
// number, so that an fsync has no file metadata to write. If there is no time to zero a file, its
// blocks are only allocated (see ReserveSpare). A file holds a header of 4096 bytes (see fileHeader)
// and then records (see frame), each a multiple of 8 bytes long. It ends where the next record did
// not fit.
//
//   - Each write is padded to whole sectors. A sector with acknowledged bytes is never written again,
//     except to repair it, so a torn write cannot harm earlier records.
//   - A write that enters a new block of 4096 bytes fills the rest of it with zeros, which the next
//     write replaces.
//   - A write that is about to be synced bypasses the page cache where the filesystem allows it. The
//     device gets the same blocks either way; see disk.WriteUncached.
//   - Each record holds the checksum of the previous record, also across files, so that a stale
//     record cannot pass for the successor of a newer one.
//   - Each record holds a sync marker (the field "synced"): the position up to which the log was
//     known to be durable when the record was written. Everything below it may have been acknowledged.
//   - A file is started only after the previous one is synced.
//   - A file gets the suffix .wal only when its header is durable. Until then it has the suffix .new,
//     and Open removes it.
//
// # Torn or corrupt
//
// An invalid record can have two causes. The power failed during a write, and the disk stored only
// some of its sectors, in any order. That write was never acknowledged and must be dropped. Or the
// record was synced and acknowledged, and the disk corrupted it later. Dropping it would silently lose
// that record and all later ones. Valid records after the invalid one do not decide the case, because
// they may belong to the same torn write. Sync markers do.
//
// Open reads records until one is invalid, at position P, and then searches the rest of the log for
// frames. If one has a sync marker above P, then P was durable and is now corrupt: Open refuses the log
// and changes nothing. Otherwise Open truncates the log at P, even if intact records follow. With
// Options.Repairable, Open refuses only if a record's head is lost together with its second copy; a
// corrupt body becomes a hole (see Hole).
//
// No sync marker covers the last acknowledged batch until another record is written. If batches are
// written during the fsync of earlier ones, the same goes for the batch before it. Corruption in these
// batches looks like a torn tail and is truncated, as is corruption that destroys a record together
// with every marker that covers it. Mark closes this window by writing a record for the sake of its
// marker, so call Mark when the log becomes idle.
//
// The log also cannot detect that its newest files were removed. The caller must compare the recovered
// ops with its own checkpoint. Open refuses a gap between the last records and a spare, because it could
// be such a loss, although a failed directory fsync can also cause it, and names the spares whose removal
// accepts that. It accepts a gap between spares.
//
// # After a crash
//
// A record that Open can read may never have reached the device: after a failed fsync in the previous
// process, the kernel may keep such pages in its cache and consider them clean. And the bytes after a
// truncation point could become valid again if a new record happened to end where they begin. So if
// the last file has a torn tail, or records that no sync marker covers, Open copies its valid records
// to a new file, syncs that, renames it over the old one, and appends a mark. The old file stays intact
// until the new one is durable.
//
// # A full disk
//
// Files are preallocated, but btrfs needs new blocks for every write, and so does XFS for blocks that
// are shared with a reflink copy. On these a write can fail with ENOSPC after any part of it.
//
// The log does not abandon such a write, because its remains could later pass for records or for
// corruption. It keeps the encoded bytes, and writes nothing else until it has written the same bytes
// completely at the same position. Until then readers do not see the records, and no fsync counts for
// them. The disk thus sees one slow write, and a crash leaves an ordinary torn tail.
//
// A failed fsync is never retried. It poisons the log, even if the cause is a full disk.
//
// # Freeing files
//
// The caller releases a group's ops up to its checkpoint. Whole files below the lowest unreleased op
// are then freed; they are never compacted. The records that a group still needs from such a file (its
// newest state and the header of its last released op) are first rewritten at the end of the log. Then
// a mark records the lowest file that is needed, so that Open notices if one goes missing.
package wal
