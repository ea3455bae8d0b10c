// Package layout defines the names of the files and directories in a data directory.
// docs/internals/formats.md describes their contents.
package layout

import "fmt"

// The files at the top of a data directory.
const (
	Lock      = "LOCK"   // locked by the process that uses the directory
	Identity  = "FORMAT" // identifies the cluster and the node
	Boot      = "LIFE"   // the boot number of a cluster member
	PageCache = "CACHE"  // tells a single node whether unsynced writes may have been lost
	// CopiesValid marks the second copies of files as up to date. Its name is that of the temporary
	// file through which releases without second copies write LIFE, so running such a release
	// removes the marker.
	CopiesValid = Boot + ".tmp"
)

// The directories.
const (
	Metadata          = "metadata" // superblock, log and snapshots of the metadata group
	MetadataLog       = Metadata + "/wal"
	MetadataSnapshots = Metadata + "/snapshot"
	Shards            = "shards"             // a directory for each shard
	NewShards         = Shards + ".next"     // what Shards will be after a change of their number
	OldShards         = Shards + ".replaced" // what it was before
	Groups            = "groups"             // a directory for each partition
	Displaced         = "displaced"          // for each recovery from a lost majority, the partitions whose copies here it has not chosen
	Reserve           = "reserve"            // files that only hold disk space for the day on which the disk is full
)

// Temporary files.
const (
	SpareLog = "spare.new"      // in the directory of a log: its next file, while that is being zeroed
	Spill    = "compaction.tmp" // see ShardSpill
	Response = "response.tmp"   // an oversize response; the name is removed before the first write
)

// Names lists the top-level files and directories that hold a node's state.
func Names() []string { return []string{Identity, Lock, Metadata, Shards, Groups} }

// Shard is the directory of a shard.
func Shard(i uint32) string { return fmt.Sprintf("%s/%d", Shards, i) }

// ShardCountSuffix ends the name of an empty file in the directory of shard 0. The name begins with the number of shards.
const ShardCountSuffix = ".count"

// ShardLog is the directory of a shard's write-ahead log.
func ShardLog(i uint32) string { return Shard(i) + "/wal" }

// ShardCheckpoints is the directory of a shard's checkpoints.
func ShardCheckpoints(i uint32) string { return Shard(i) + "/checkpoint" }

// ShardScrub is the file in which a shard's scrub stores its progress.
func ShardScrub(i uint32) string { return Shard(i) + "/SCRUB" }

// ShardSpill is the temporary file of a pass of compaction whose keys exceed its memory.
func ShardSpill(i uint32) string { return Shard(i) + "/" + Spill }

// Group is the directory of a partition, by the number of its consensus group.
func Group(id uint64) string { return fmt.Sprintf("%s/%020d", Groups, id) }
