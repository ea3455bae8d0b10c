package meta

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/vsr"
)

// snapshotsKept is the number of snapshots that stay on disk, including the current one.
const snapshotsKept = 2

// Sections of a metadata snapshot.
const (
	sectionHead    = 1 // the header of the op that the snapshot covers
	sectionState   = 2
	sectionClients = 3
	// sectionMembership has that of the metadata group at the op; see vsr.Membership.Append. It is absent in epoch 0.
	sectionMembership = 5
)

const sectionVersion = 1

// position is the last op that a state contains, and the epoch of the metadata group that this op is in or begins.
type position struct {
	vsr.Header
	membership *vsr.Membership // nil in epoch 0
}

func snapshotsOf(cfg *Config) *snapshot.Store {
	return snapshot.NewStore(datadir.WithCopies(cfg.Disk, cfg.InCluster()), layout.MetadataSnapshots, snapshot.ExtMetadata, cfg.Vault)
}

func writeSnapshot(cfg Config, head position, view *metadata.View) ([16]byte, error) {
	h := snapshot.Header{Cluster: cfg.Cluster, Group: uint64(vsr.MetadataGroup), Op: uint64(head.Op), CreatedAt: head.Timestamp}
	return snapshotsOf(&cfg).Write(uint64(head.Op), h, snapshotSections(head, view))
}

func snapshotSections(head position, view *metadata.View) []snapshot.Section {
	section := func(kind uint32, data []byte) snapshot.Section {
		return snapshot.Section{Kind: kind, Version: sectionVersion, Data: [][]byte{data}}
	}
	sections := []snapshot.Section{
		section(sectionHead, head.AppendHeader(nil)),
		section(sectionState, view.EncodeState()),
		section(sectionClients, view.EncodeClients()),
	}
	if head.membership == nil {
		return sections
	}
	return append(sections, section(sectionMembership, head.membership.Append(nil)))
}

// snapshotHead reads the header of the op that a snapshot covers.
func snapshotHead(s *snapshot.Snapshot) (vsr.Header, error) {
	b, err := s.Section(sectionHead, sectionVersion)
	if err != nil {
		return vsr.Header{}, err
	}
	head, err := vsr.DecodeHeader(b)
	if err != nil {
		return vsr.Header{}, err
	}
	if uint64(head.Op) != s.Header.Op {
		return vsr.Header{}, fmt.Errorf("%w: its head section is for op %d, but its file header for op %d", snapshot.ErrMalformed, head.Op, s.Header.Op)
	}
	return head, nil
}

func snapshotMembership(s *snapshot.Snapshot) (*vsr.Membership, error) {
	if !slices.ContainsFunc(s.Sections, func(s snapshot.Section) bool { return s.Kind == sectionMembership }) {
		return nil, nil
	}
	b, err := s.Section(sectionMembership, sectionVersion)
	if err != nil {
		return nil, err
	}
	return vsr.DecodeMembership(b)
}

func decodeSnapshot(s *snapshot.Snapshot) (*metadata.Machine, position, error) {
	head, err1 := snapshotHead(s)
	state, err2 := s.Section(sectionState, sectionVersion)
	clients, err3 := s.Section(sectionClients, sectionVersion)
	membership, err4 := snapshotMembership(s)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return nil, position{}, err
	}
	machine, err := metadata.Decode(state, clients)
	return machine, position{head, membership}, err
}

func pruneSnapshots(cfg Config) error {
	return snapshotsOf(&cfg).Prune(snapshotsKept)
}
