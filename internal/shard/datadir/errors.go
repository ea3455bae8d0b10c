package datadir

import "errors"

// Errors with which a node refuses to start. Each is wrapped with the file, the op and the next step for the
// operator. Nothing on disk has been changed.
var (
	// ErrFormatLost: there is data, but no FORMAT file to say whose it is.
	ErrFormatLost = errors.New("the data directory holds data but no FORMAT file")
	// ErrSuperblockLost: the directory was formatted, but its superblock is empty.
	ErrSuperblockLost = errors.New("the superblock is empty in a formatted data directory")
	// ErrLogLost: the directory was formatted, but a log has no files.
	ErrLogLost = errors.New("a write-ahead log is missing")
	// ErrShardsChanged: the number of shards is fixed when a directory is made.
	ErrShardsChanged = errors.New("the number of shards cannot change")
	// ErrCheckpointLost: the log names a checkpoint of the partitions that is
	// not there or is another.
	ErrCheckpointLost = errors.New("the checkpoint of the partitions is missing or another")
	// ErrMetadataLost: a log or a directory names a group that this node's
	// metadata has never given out.
	ErrMetadataLost = errors.New("partition data is newer than the metadata")
)
