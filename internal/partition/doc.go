// Package partition is the state machine of a partition's consensus group. It applies
// the committed operations of the group's log, in order, and keeps the messages of the
// partition in segment files, the stored offsets of consumers, and the recent numbered
// sends of producers. Equal operations give equal bytes on every replica.
//
// # Where to start
//
// Read machine.go first: the state, and what each operation does to it. Then follow a
// message: frontier.go gives it an offset, machine.go applies it, write.go stores it,
// poll.go and read.go return it, and open.go finds it again after a crash.
//
// State and operations:
//
//	config.go      settings and limits
//	operation.go   bodies of the operations
//	record.go      the fields of a batch header that are needed here
//	machine.go     the state, and how operations change it
//	frontier.go    offsets and checks on the primary, before an operation commits
//	consumers.go   stored offsets
//	tenures.go     which member of a consumer group may store them
//	producers.go   which numbered sends are recognised when they are repeated
//	retired.go     the same for producers that others have pushed out of that table
//	raise.go       the operation from which on a partition has the rules of level 3
//	sequences.go   numbered sends that must come in order
//	trim.go        deletes the messages below an offset
//	retention.go   which segments may be dropped
//	age.go         how old a segment is, whatever the wall clock does
//	early_seal.go  ends a segment that is not full, so that it can expire
//	stats.go       figures for other goroutines
//	errors.go      errors that callers look for
//
// Messages in memory and in files:
//
//	tail.go        the newest batches, in memory
//	tail_check.go  batches that have changed there
//	segment.go     segments and the names of their files
//	index.go       format of an index, and search in it
//	walk.go        verified reading of a log
//	sealed.go      encryption of batches
//	files.go       cache of open files
//
// Polls:
//
//	poll.go        plans a poll, without I/O
//	read.go        reads the messages of a plan, and mends indexes
//	ahead.go       reads those of the next poll before it comes
//
// Jobs on files, and recovery:
//
//	write.go       jobs that write segments and sync them for a checkpoint
//	place.go       jobs that write a large batch before its operation is in the log
//	place_read.go  reads such batches for the log
//	reuse.go       files of dropped segments become new ones
//	remove.go      jobs that remove segments and deleted groups
//	checkpoint.go  format of a checkpoint
//	hash.go        its hash, by which replicas compare their states
//	open.go        recovery at start
//	restore.go     installs a checkpoint that came from another replica
//	present.go     finds the messages of such a checkpoint that are here already
//
// Damage:
//
//	examine.go     reads a segment for the scrub, and for other replicas
//	rover.go       reads around damage
//	judge.go       decides between the copies of replicas
//	patch.go       holds the right bytes for polls, and writes them
//
// Tools for stopped nodes:
//
//	inspect.go     examines a segment by itself
//	audit.go       what internal/verify needs to compare replicas
//
// # The host
//
// The host is the shard that runs the group. A Machine belongs to the goroutine of the
// shard's loop and starts none itself. Apart from Open, nothing that the loop calls reads
// or writes a file. That is the work of jobs: the host calls Run of a job on another
// goroutine and then, on the loop, the matching Done method of the machine.
// The host
//
//  1. makes the machine, with New if the group was never on this disk and else with Open,
//     and applies the operations that its log holds above the checkpoint;
//  2. as primary calls Check… before it admits a request, Stamp on the batch of a send just
//     before it seals the prepare, and Note… for other operations that it puts into the log;
//     when it begins to lead it calls Abandon, and Inherit for each uncommitted operation;
//  3. on every replica calls Apply for each committed operation, in order, once. The machine
//     keeps the bodies and shares them with readers, so nobody may change them afterwards;
//  4. after applying runs NextWrite, and from time to time BeginCheckpoint; makes the bytes
//     of the checkpoint durable, calls Settled, and runs NextRemove;
//  5. frees only the part of its log that a settled checkpoint covers.
//
// The log holds every operation above the checkpoint. So segment files are written late, in
// large writes, and nothing relies on their bytes behind the recovery point, which the
// checkpoint names. Open cuts those bytes, and applying the log writes them again. Large batches
// are the exception: they are in their segments alone, and the log says where (place.go).
//
// # Files
//
// All files of a group are in the directory groups/<group id, 20 digits>, which is made when
// the first segment is written:
//
//	<base offset, 20 digits>.log            batch records back to back, as polled
//	<base offset, 20 digits>.index          derived from the log, see index.go
//	<generation, 20 digits>-<base, 20 digits>.log, .index
//
// After a purge offsets start at 0 again. So that file names do not repeat, they contain the
// generation of the last purge; a partition that was never purged has generation 0 and the
// short form. A checkpoint names files of one generation only, so a file from before a purge
// is recognised by its name.
//
// Files that were purged or truncated are removed only after a checkpoint without them is
// settled.
//
// # Words
//
// A segment is sealed when it is full, or early by OpSeal. A batch is sealed
// when it is encrypted.
//
// The log of a segment is its file of batches. The log of the group, which has the operations
// above the checkpoint, is the write-ahead log of the shard.
package partition
