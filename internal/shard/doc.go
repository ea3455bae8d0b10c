// Package shard drives consensus groups. It owns a set of them, steps their cores, puts what
// they want durable into one write and one sync of a shared log, applies what is committed
// and answers whoever asked.
//
// There are two drivers of one shape. [Metadata] runs the metadata group, alone on a log of
// its own, so that it never waits behind bulk data. [Data] runs the partition groups of one
// shard on one shared log.
//
// Both are loops without a thread: every method runs on the loop of its owner, one at a time,
// does no I/O and never blocks. Work that touches a disk goes to an [Executor], which runs it
// elsewhere and brings the completion back to the loop. The node supplies loops and executors
// of goroutines; tests and the simulator run the same code inline, call by call.
//
// # Where to start
//
// Read Data.Turn in data.go, then group.turn in group.go: nearly all else is called from there.
//
//   - A send goes through data_requests.go (Data.Send, then Data.propose), group.go (the
//     core appends it), logwriter.go (written and synced with all others), group.go (the core
//     commits it), Data.apply in data.go, and back to the caller. Its batch gets into a
//     segment later, in data_segments.go.
//   - A request on metadata goes the same way from metadata_requests.go. Before the answer
//     metadata_changes.go has the node make or remove groups.
//   - A checkpoint begins in data_checkpoint.go or metadata_checkpoint.go. Each lists its
//     phases.
//   - A checkpoint that a peer sends is asked for by the core, received by transfer.go,
//     collected by staging.go and installed by data_install.go or metadata_install.go.
//   - A start goes from format.go to metadata_recovery.go and data_recovery.go; both apply
//     their logs through replay.go.
//
// # Files of both drivers
//
//   - group.go: the core of one group, between log, machine, peers and callers
//   - logwriter.go: group commit
//   - executor.go, network.go: what the owner supplies: lanes for jobs, a clock, peers
//   - reads.go: polls, and readers that wait until an op is applied here
//   - promise.go, superblock.go: what a replica must not forget
//   - stepdown.go: primaries that give up their place, or go back to their home
//   - retry.go: pauses between attempts at what failed
//   - viewreports.go, status.go: what an operator is told
//   - format.go, refusals.go: a new directory, and why a start refuses an old one
//   - replay.go, holes.go: the log of a group at start, and its ops that are damaged
//   - copies.go, copies_read.go: second copies of the files that only this node can know
//   - audit.go: groups that are opened to be compared, and never driven
//
// # Files of partition groups
//
//   - data.go: the driver, its loop and its ticks
//   - data_groups.go: groups are made and removed
//   - data_requests.go, data_backpressure.go: writes, and when they wait or are refused
//   - data_delete.go: purges, truncations, offsets of deleted consumer groups
//   - data_segments.go, data_memory.go: batches go to files, and out of memory
//   - data_place.go, data_place_recovery.go: large batches go to their segments and not to the log
//   - data_backlog.go, data_rest.go: how far such batches may be ahead of the disk; when they end
//   - data_schedule.go: which groups a tick looks at
//   - data_checkpoint.go, data_table.go: the checkpoint of all groups, and its file
//   - data_recovery.go, data_install.go: state from this disk, and from a peer
//
// # Files of the metadata group
//
//   - metadata.go: the driver, its loop and its ticks
//   - metadata_requests.go, metadata_changes.go: requests, and the groups that they change
//   - metadata_promise.go: promises get into the log and the superblock
//   - metadata_departures.go: sessions of nodes that are gone
//   - metadata_checkpoint.go, metadata_snapshot.go: the checkpoint, and its file
//   - metadata_recovery.go, metadata_install.go: state from this disk, and from a peer
//
// # Files about damage
//
//   - findings.go: what was found and mended, for operators
//   - mend.go, mend_ask.go: damaged segments get the batches of other replicas
//   - scrub.go, scrub_place.go, scrub_sweep.go: segments are read again, and compared
//   - compare.go: the exchange of hashes; compare_round.go: how they are counted
//   - compare_verdict.go: what follows from them; standing.go: its marks on disk
//   - compare_groups.go: what differs between the metadata and partitions
//   - data_tail.go: batches that have changed in memory
//   - scrub_files.go: so are log, checkpoints and superblock, which are written anew from memory
//
// # Files of the transfer of checkpoints
//
//   - transfer.go: the steps of both sides, for one group
//   - transfer_parts.go: what is sent
//   - staging.go: where it is collected
//   - transfer_local.go: segments that need not be fetched
package shard
