package inspect

import (
	"context"
	"path"

	"galgo/internal/api/when"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
)

// SegmentReport describes one segment and its index.
type SegmentReport struct {
	File         string `json:"file"`
	Partition    uint64 `json:"partition_id"`
	Bytes        uint64 `json:"bytes"`
	Sound        uint64 `json:"sound_bytes"`
	Records      uint64 `json:"records"`
	Messages     uint64 `json:"messages"`
	FirstOffset  uint64 `json:"first_offset"`
	LastOffset   uint64 `json:"last_offset"`
	FirstTime    string `json:"first_time"`
	LastTime     string `json:"last_time"`
	IndexEntries int    `json:"index_entries"`
	IndexProblem string `json:"index_problem,omitempty"`
	Problem      string `json:"problem,omitempty"`
}

// Segments checks the segments of a consensus group, or of all groups if group is nil. A crash may
// have torn the last write to the newest segment, which recovery repairs. Telling a torn write from
// corruption needs a checkpoint, so Segments reports both as problems.
func (in *Inspector) Segments(ctx context.Context, group *uint64) ([]SegmentReport, error) {
	dirs, err := in.dirs(layout.Groups)
	if err != nil {
		return nil, err
	}
	if group != nil {
		dirs = []string{segment.Dir(*group)}
	}
	all := []SegmentReport{}
	for _, dir := range dirs {
		entries, err := in.disk.List(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			n, ok := segment.ParseName(e.Name)
			if !ok || n.Index || e.Dir {
				continue
			}
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			r, err := segment.Inspect(in.disk, path.Join(dir, e.Name), in.vault, nil)
			if err != nil {
				return nil, err
			}
			all = append(all, in.segmentOf(r))
		}
	}
	return all, nil
}

func (in *Inspector) segmentOf(r segment.Report) SegmentReport {
	for key, n := range r.Keys {
		in.countKey(key, n)
	}
	return SegmentReport{
		File: r.File, Partition: r.Partition, Bytes: r.Size, Sound: r.ValidBytes, Records: r.Records, Messages: r.Messages,
		FirstOffset: r.Base, LastOffset: r.Last, FirstTime: when.Timestamp(r.FirstTime), LastTime: when.Timestamp(r.LastTime),
		IndexEntries: r.IndexEntries, IndexProblem: r.IndexProblem, Problem: in.problem(r.Problem),
	}
}
