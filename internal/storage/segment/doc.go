// Package segment stores the messages of one partition in segment files, and reads them back for polls, for the scrub
// and for other replicas. It knows nothing about consensus, consumers or producers.
//
// # Guarantees
//
//   - The position of every batch follows from the calls of Append, Seal, DropThrough, Purge, the Rewriter and the
//     Importer alone. Replicas that make the same calls have the same Manifest and, after decryption, the same bytes in their logs.
//   - The records of a segment cover all its offsets, so a missing or misplaced one is detected. Only the messages have
//     gaps, within the blocks that compaction writes; see package compression.
//   - A batch can be read as soon as Append returns, whether or not it has been written.
//   - Every batch is verified before it is returned or written. Corruption is reported as an error; it never looks
//     like the end of the partition.
//   - After a SyncJob has succeeded, the files are durable up to the Manifest at the time of BeginSync.
//   - The files of a dropped segment are removed only when a checkpoint without that segment is durable.
//     Those of an evicted segment are removed only when a checkpoint with its upload is; see Tier.
//
// # Goroutines and jobs
//
// A Store belongs to one goroutine, the event loop of its shard, and starts none itself. Except for Recover, its
// methods do not read or write files. They return jobs instead: the caller runs a job on another goroutine, and then
// passes the result to the matching Done method on the event loop. At most one WriteJob, SyncJob or RepairJob is in
// flight at a time. A Plan or a Scanner is a snapshot that any goroutine may read.
//
// # Durability
//
// The write-ahead log holds every batch above the last checkpoint. The store can therefore keep new batches in memory
// (the tail) and write them late, in large writes. Nothing relies on bytes after the recovery point, which is the
// manifest in the checkpoint: Recover truncates them, and the replay of the write-ahead log appends them again. Large
// batches are the exception. They are written directly to their segment, and the write-ahead log holds only a
// reference; see DirectWriteJob.
//
// # Files
//
// The files of a partition are in the directory groups/<group id, 20 digits>, which is created with the first segment:
//
//	<base offset, 20 digits>.log            batches back to back, as polls return them or compressed
//	<base offset, 20 digits>.index          sparse index, derived from the log file
//	<generation, 20 digits>-<base, 20 digits>.log, .index
//	<one of these stems>.<edition>.log, .index   a segment that compaction has rewritten; see Rewriter
//	<one of these>.<from>-<to>.staged       bytes from a peer that are not installed yet; see Transfer
//	<one of these>.<number>.recall          the same from the object store; see Recall
//
// After a purge, offsets start at 0 again, so file names then include the generation of the purge. A partition that was
// never purged has generation 0 and uses the short names. In this package, "log" alone means a segment's .log file,
// and a "record" is a batch as that file stores it.
package segment
