package meta

import (
	"errors"
	"fmt"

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
)

const sectionVersion = 1

func snapshotsOf(cfg *Config) *snapshot.Store {
	return snapshot.NewStore(datadir.WithCopies(cfg.Disk, cfg.Nodes), layout.MetadataSnapshots, snapshot.ExtMetadata, cfg.Vault)
}

func writeSnapshot(cfg Config, head vsr.Header, view *metadata.View) ([16]byte, error) {
	h := snapshot.Header{Cluster: cfg.Cluster, Group: uint64(vsr.MetadataGroup), Op: uint64(head.Op), CreatedAt: head.Timestamp}
	return snapshotsOf(&cfg).Write(uint64(head.Op), h, snapshotSections(head, view))
}

func snapshotSections(head vsr.Header, view *metadata.View) []snapshot.Section {
	section := func(kind uint32, data []byte) snapshot.Section {
		return snapshot.Section{Kind: kind, Version: sectionVersion, Data: [][]byte{data}}
	}
	return []snapshot.Section{
		section(sectionHead, head.AppendHeader(nil)),
		section(sectionState, view.EncodeState()),
		section(sectionClients, view.EncodeClients()),
	}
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

func decodeSnapshot(s *snapshot.Snapshot) (*metadata.Machine, vsr.Header, error) {
	head, err1 := snapshotHead(s)
	state, err2 := s.Section(sectionState, sectionVersion)
	clients, err3 := s.Section(sectionClients, sectionVersion)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, vsr.Header{}, err
	}
	machine, err := metadata.Decode(state, clients)
	return machine, head, err
}

func pruneSnapshots(cfg Config) error {
	return snapshotsOf(&cfg).Prune(snapshotsKept)
}
