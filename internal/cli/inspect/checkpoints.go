package inspect

import (
	"encoding/hex"
	"errors"
	"path"

	"galgo/internal/api/when"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
)

// CheckpointReport describes one checkpoint file.
type CheckpointReport struct {
	File      string `json:"file"`
	Bytes     int64  `json:"bytes"`
	Op        uint64 `json:"op"`
	CreatedAt string `json:"created_at"`
	Sections  int    `json:"sections"`
	Sum       string `json:"checksum"`
	Problem   string `json:"problem,omitempty"`
}

// Checkpoints checks the checkpoints of the metadata and of all shards.
func (in *Inspector) Checkpoints() ([]CheckpointReport, error) {
	all := []CheckpointReport{}
	check := func(dir, ext string, visit func(*snapshot.Snapshot)) error {
		reports, err := in.checkpoints(snapshot.NewStore(in.disk, dir, ext, in.vault), visit)
		all = append(all, reports...)
		return err
	}
	var newest *snapshot.Snapshot
	err := check(layout.MetadataSnapshots, snapshot.ExtMetadata, func(s *snapshot.Snapshot) {
		if newest == nil {
			newest = s
		}
	})
	if err != nil {
		return nil, err
	}
	if err := in.checkPairing(newest); err != nil {
		return nil, err
	}
	shards, err := in.dirs(layout.Shards)
	for _, s := range shards {
		err = errors.Join(err, check(path.Join(s, "checkpoint"), snapshot.ExtPartition, nil))
	}
	return all, err
}

// checkpoints verifies all checkpoints of a store, the newest first.
func (in *Inspector) checkpoints(store *snapshot.Store, visit func(*snapshot.Snapshot)) ([]CheckpointReport, error) {
	found, err := store.List()
	if err != nil {
		return nil, err
	}
	var all []CheckpointReport
	for _, g := range found {
		r := CheckpointReport{File: g.Name, Bytes: g.Size, CreatedAt: when.Unset}
		s, err := store.ReadClosed(g.Number)
		if err == nil {
			in.countKey(s.Key(), uint64(len(s.Sections)))
			if in.vault != nil {
				err = s.Open(in.vault)
			}
		}
		if err != nil {
			r.Problem = in.problem(err)
			all = append(all, r)
			continue
		}
		r.Op, r.CreatedAt, r.Sections, r.Sum = s.Op, when.Timestamp(s.CreatedAt), len(s.Sections), hex.EncodeToString(s.Sum[:])
		all = append(all, r)
		if visit != nil {
			visit(s)
		}
	}
	return all, nil
}

// checkPairing checks that the newest valid metadata checkpoint is the one that the superblock
// refers to.
func (in *Inspector) checkPairing(newest *snapshot.Snapshot) error {
	store, err := superblock.Open(in.disk, layout.Metadata)
	if err != nil {
		return err
	}
	o := store.Latest()
	if o.Kind != superblock.Present {
		in.problem(o.Err(layout.Metadata))
		return nil
	}
	state, err := superblock.DecodeState(o.Payload)
	switch {
	case err != nil:
		in.problem(err)
	case newest == nil:
		in.problem(state.CheckPairing(0, snapshot.Sum{}))
	default:
		in.problem(state.CheckPairing(newest.Op, newest.Sum))
	}
	return nil
}
