package datadir

import "errors"

// Errors with which a node refuses to start. Each is wrapped with the file, the op and the next step for the
// operator. Nothing on disk has been changed.
var (
	// ErrFormatLost means that the directory holds data, but no FORMAT file that identifies its
	// node.
	ErrFormatLost = errors.New("the data directory holds data but no FORMAT file")
	// ErrNeedsLinks means that the directory of a cluster's node was started as a single node.
	ErrNeedsLinks = errors.New("the data directory belongs to a cluster, and the settings describe a single node")
	// ErrSuperblockLost means that the directory is formatted, but its superblock is empty.
	ErrSuperblockLost = errors.New("the superblock is empty in a formatted data directory")
	// ErrLogLost means that the directory is formatted, but one of its logs has no files.
	ErrLogLost = errors.New("a write-ahead log is missing")
	// ErrShardsChanged means that the configured number of shards differs from that of the directory, and
	// that the directory cannot be converted now.
	ErrShardsChanged = errors.New("the number of shards cannot change")
	// ErrCheckpointLost means that the checkpoint table that a log names is missing or has another
	// checksum.
	ErrCheckpointLost = errors.New("the checkpoint of the partitions is missing or does not match the log")
	// ErrMetadataLost means that a log or a directory belongs to a group that this node's metadata
	// has never created.
	ErrMetadataLost = errors.New("partition data is newer than the metadata")
)
