package inspect

import (
	"encoding/hex"
	"fmt"

	"galgo/internal/api/when"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
)

// SuperblockReport describes the identity file and the superblock of the metadata.
type SuperblockReport struct {
	Format   string    `json:"format"`
	Outcome  string    `json:"outcome"`
	Sequence uint64    `json:"sequence"`
	Slots    [2]string `json:"slots"`
	Identity *Identity `json:"identity,omitempty"`
	State    *State    `json:"state,omitempty"`
}

// Identity is the content of the identity file.
type Identity struct {
	Cluster     string `json:"cluster"`
	Node        string `json:"node"`
	Replica     uint8  `json:"replica"`
	Replicas    uint8  `json:"replica_count"`
	CreatedAt   string `json:"created_at"`
	MemberSince uint64 `json:"member_since_op"`
	Key         string `json:"key,omitempty"`
}

// State is the durable consensus state in the superblock.
type State struct {
	View          uint32 `json:"view"`
	LogView       uint32 `json:"log_view"`
	CommitMax     uint64 `json:"commit_max"`
	CheckpointOp  uint64 `json:"checkpoint_op"`
	CheckpointSum string `json:"checkpoint_sum"`
}

// Superblock checks the identity file and both superblock slots.
func (in *Inspector) Superblock() (SuperblockReport, error) {
	r := SuperblockReport{Format: "present"}
	id, idErr := superblock.ReadIdentity(in.disk)
	if idErr != nil {
		r.Format = in.problem(idErr)
	} else {
		r.Identity = identityOf(id)
	}
	state, err := in.readState(&r)
	if err != nil {
		return r, err
	}
	if state != nil && idErr == nil {
		in.problem(state.CheckNode(layout.Metadata, id.Cluster, id.Replica, id.ReplicaCount))
	}
	if state == nil && r.Outcome == superblock.Empty.String() && idErr == nil {
		in.problem(fmt.Errorf("superblock: %s is empty although the %s file, which is written after it, exists: the superblock was lost", layout.Metadata, superblock.IdentityName))
	}
	return r, nil
}

func identityOf(id superblock.Identity) *Identity {
	key := ""
	if cipher.ID(id.Key) != (cipher.ID{}) {
		key = cipher.ID(id.Key).String()
	}
	return &Identity{
		Key: key, Cluster: hex.EncodeToString(id.Cluster[:]), Node: hex.EncodeToString(id.Node[:]),
		Replica: id.Replica, Replicas: id.ReplicaCount, CreatedAt: when.Timestamp(id.CreatedAt), MemberSince: id.MemberID,
	}
}

// readState reads both slots of the superblock. It returns nil if no slot has a state.
func (in *Inspector) readState(r *SuperblockReport) (*superblock.State, error) {
	store, err := superblock.Open(in.disk, layout.Metadata)
	if err != nil {
		return nil, err
	}
	o := store.Latest()
	r.Outcome, r.Sequence = o.Kind.String(), o.Sequence
	for i, slot := range o.Slots {
		r.Slots[i] = slot.String()
	}
	in.problem(o.Err(layout.Metadata))
	if o.Kind != superblock.Present {
		return nil, nil
	}
	s, err := superblock.DecodeState(o.Payload)
	if err != nil {
		in.problem(err)
		return nil, nil
	}
	r.State = &State{s.View, s.LogView, s.CommitMax, s.CheckpointOp, hex.EncodeToString(s.CheckpointSum[:])}
	return &s, nil
}
