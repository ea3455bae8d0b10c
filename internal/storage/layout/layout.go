// Package layout names what is in a data directory, for all who have to find it there. What
// the files hold is told in docs/formats.md.
package layout

import "fmt"

// The files of a data directory itself.
const (
	Lock     = "LOCK"   // held by the process that has the directory
	Identity = "FORMAT" // whose directory it is
	Life     = "LIFE"   // how often a replica of a cluster has started
	// Witness says that the second copies of files are up to date. It has the name that a galgo
	// without copies removes when it writes LIFE.
	Witness = Life + ".tmp"
)

// The directories.
const (
	Metadata          = "metadata" // superblock, log and snapshots of the metadata group
	MetadataLog       = Metadata + "/wal"
	MetadataSnapshots = Metadata + "/snapshot"
	Shards            = "shards" // a directory for each shard
	Groups            = "groups" // a directory for each partition
)

// Names lists what a node keeps its state in.
func Names() []string { return []string{Identity, Lock, Metadata, Shards, Groups} }

// Shard is the directory of a shard.
func Shard(i uint32) string { return fmt.Sprintf("%s/%d", Shards, i) }

// ShardLog is the directory of a shard's log.
func ShardLog(i uint32) string { return Shard(i) + "/wal" }

// ShardCheckpoints is the directory of a shard's checkpoints.
func ShardCheckpoints(i uint32) string { return Shard(i) + "/checkpoint" }

// ShardScrub is the file in which the scrub of a shard keeps its place.
func ShardScrub(i uint32) string { return Shard(i) + "/SCRUB" }

// Group is the directory of a partition, by the number of its consensus group.
func Group(id uint64) string { return fmt.Sprintf("%s/%020d", Groups, id) }
