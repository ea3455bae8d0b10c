package superblock

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
)

// StateSize is the encoded length of a State of epoch 0 in bytes.
const StateSize = 66

// stateSizeOld is the length of the older encoding without the offset frontier, which DecodeState
// still accepts.
const stateSizeOld = 58

// Errors of a State.
var (
	// ErrStateLength: the record's checksum is valid, but its payload is not a State. That is a bug
	// or a foreign record, and the node must not start.
	ErrStateLength = errors.New("superblock: state has a wrong length")
	// ErrStateViews: log_view is above view, which no replica can reach.
	ErrStateViews = errors.New("superblock: state has log_view above view")
	// ErrForeign: the record has another cluster id, replica index or replica count.
	ErrForeign = errors.New("superblock: record of another node")
	// ErrCheckpointAhead: the superblock names a checkpoint newer than the
	// newest snapshot there is.
	ErrCheckpointAhead = errors.New("superblock: the metadata snapshot file is older than the checkpoint that the superblock records")
	// ErrCheckpointChecksum: the snapshot at the op of the checkpoint is not
	// the one that the superblock was paired with.
	ErrCheckpointChecksum = errors.New("superblock: the metadata snapshot file has another checksum than the superblock records")
)

// State is a replica's durable consensus state, the payload of the superblock. All
// little-endian:
//
//	off  size  field
//	  0    16  cluster         id of the cluster, a u128 as its bytes
//	 16     1  replica
//	 17     1  replica count
//	 18     4  view
//	 22     4  log view        last view whose log was adopted, at most view
//	 26     8  commit max      lower bound of the commit point
//	 34     8  checkpoint op   of the paired snapshot, 0 = none
//	 42    16  checkpoint sum  of the paired snapshot, zero = none
//	 58     8  offset frontier next offset to assign, lower bound; 0 for metadata
//	 66     4  epoch           of view and log view; absent if it is 0
//
// A state of 58 bytes, without the offset frontier, is read with a frontier of 0.
type State struct {
	Cluster        [16]byte
	Replica        uint8
	ReplicaCount   uint8
	View           uint32
	LogView        uint32
	CommitMax      uint64
	CheckpointOp   uint64
	CheckpointSum  [16]byte
	OffsetFrontier uint64
	Epoch          uint32
}

// Append appends the encoded state to b. It panics when LogView is above View:
// such a state must not become durable.
func (s *State) Append(b []byte) []byte {
	if s.LogView > s.View {
		panic(fmt.Sprintf("superblock: bug: encode log_view %d above view %d", s.LogView, s.View))
	}
	le := binary.LittleEndian
	b = append(b, s.Cluster[:]...)
	b = append(b, s.Replica, s.ReplicaCount)
	b = le.AppendUint32(b, s.View)
	b = le.AppendUint32(b, s.LogView)
	b = le.AppendUint64(b, s.CommitMax)
	b = le.AppendUint64(b, s.CheckpointOp)
	b = append(b, s.CheckpointSum[:]...)
	if b = le.AppendUint64(b, s.OffsetFrontier); s.Epoch == 0 {
		return b
	}
	return le.AppendUint32(b, s.Epoch)
}

// DecodeState decodes a state of 70, 66 or 58 bytes.
func DecodeState(b []byte) (State, error) {
	le := binary.LittleEndian
	hasEpoch := len(b) == StateSize+4 && le.Uint32(b[StateSize:]) > 0
	if len(b) != StateSize && len(b) != stateSizeOld && !hasEpoch {
		return State{}, fmt.Errorf("%w: %d bytes, want %d or %d", ErrStateLength, len(b), StateSize, stateSizeOld)
	}
	s := State{
		Replica:      b[16],
		ReplicaCount: b[17],
		View:         le.Uint32(b[18:]),
		LogView:      le.Uint32(b[22:]),
		CommitMax:    le.Uint64(b[26:]),
		CheckpointOp: le.Uint64(b[34:]),
	}
	copy(s.Cluster[:], b)
	copy(s.CheckpointSum[:], b[42:])
	if len(b) >= StateSize {
		s.OffsetFrontier = le.Uint64(b[58:])
	}
	if hasEpoch {
		s.Epoch = le.Uint32(b[StateSize:])
	}
	if s.LogView > s.View {
		return State{}, fmt.Errorf("%w: %d above %d", ErrStateViews, s.LogView, s.View)
	}
	return s, nil
}

// CheckNode returns an error wrapping ErrForeign if the state was written by a node other than the
// configured one, because a disk was swapped or the configuration is wrong. dir is the directory of
// the superblock, for the message.
func (s *State) CheckNode(dir string, cluster [16]byte, replica, replicaCount uint8) error {
	var field, found, want string
	switch {
	case s.Cluster != cluster:
		field, found, want = "cluster", hex.EncodeToString(s.Cluster[:]), hex.EncodeToString(cluster[:])
	case s.Replica != replica:
		field, found, want = "replica", fmt.Sprint(s.Replica), fmt.Sprint(replica)
	case s.ReplicaCount != replicaCount:
		field, found, want = "replica count", fmt.Sprint(s.ReplicaCount), fmt.Sprint(replicaCount)
	default:
		return nil
	}
	return fmt.Errorf("%w: %s has %s %s, the configuration says %s; correct the configuration, or attach the disk of this node",
		ErrForeign, dir, field, found, want)
}

// CheckPairing compares the checkpoint in the state with the newest snapshot; op and
// checksum are zero if there is none. A newer snapshot is fine: the node crashed after it
// wrote the snapshot, and before it wrote the superblock that names it.
func (s *State) CheckPairing(snapshotOp uint64, snapshotSum [16]byte) error {
	switch {
	case s.CheckpointOp > snapshotOp:
		return fmt.Errorf("%w: the superblock names op %d, the newest snapshot is of op %d (0: there is none); "+
			"the snapshot was lost: restore it, or rebuild this replica from its peers", ErrCheckpointAhead, s.CheckpointOp, snapshotOp)
	case s.CheckpointOp == snapshotOp && s.CheckpointSum != snapshotSum:
		return fmt.Errorf("%w: op %d: the superblock has checksum %x, the snapshot %x; "+
			"the snapshot was replaced: restore it, or rebuild this replica from its peers", ErrCheckpointChecksum, snapshotOp, s.CheckpointSum, snapshotSum)
	}
	return nil
}
