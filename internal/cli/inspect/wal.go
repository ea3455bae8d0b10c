package inspect

import (
	"context"
	"path"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/wal"
)

// LogFile is the summary of one file of a write-ahead log.
type LogFile struct {
	File    string `json:"file"`
	Bytes   int64  `json:"bytes"`
	Records int    `json:"records"`
	Highest uint64 `json:"highest_op"`
	Problem string `json:"problem,omitempty"`
}

// LogRecord is one record of a write-ahead log.
type LogRecord struct {
	Position  string `json:"position"`
	Kind      string `json:"kind"`
	Group     uint64 `json:"group"`
	Op        uint64 `json:"op"`
	View      uint32 `json:"view"`
	Operation uint8  `json:"operation"`
	Bytes     int64  `json:"bytes"`
	Problem   string `json:"problem,omitempty"`
	Torn      bool   `json:"torn,omitempty"`
}

// WAL checks all write-ahead logs, and returns their files. If visit is not nil, it is called with
// each record.
func (in *Inspector) WAL(ctx context.Context, visit func(LogRecord)) ([]*LogFile, error) {
	dirs, err := in.logDirs()
	if err != nil {
		return nil, err
	}
	files, byName := []*LogFile{}, map[string]*LogFile{}
	for _, dir := range dirs {
		err := wal.Inspect(in.disk, dir, in.vault, func(it wal.Item) error {
			in.countKey(it.Key, 1)
			if byName[it.File] == nil {
				byName[it.File] = &LogFile{File: it.File}
				files = append(files, byName[it.File])
			}
			byName[it.File].add(it)
			if it.Record && visit != nil {
				visit(recordOf(it))
			}
			return ctx.Err()
		})
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		in.problem(err)
	}
	return files, nil
}

// logDirs returns the directories of all write-ahead logs: of the metadata and of each shard.
func (in *Inspector) logDirs() ([]string, error) {
	all := []string{layout.MetadataLog}
	shards, err := in.dirs(layout.Shards)
	for _, s := range shards {
		all = append(all, path.Join(s, "wal"))
	}
	return all, err
}

func (f *LogFile) add(it wal.Item) {
	if it.Problem != nil && f.Problem == "" {
		f.Problem = it.Problem.Error()
	}
	if !it.Record {
		f.Bytes = it.Size
		return
	}
	if it.Kind != 0 {
		f.Records++
		f.Highest = max(f.Highest, uint64(it.Op))
	}
}

func recordOf(it wal.Item) LogRecord {
	r := LogRecord{
		Position: path.Dir(it.File) + " " + it.At.String(), Kind: "-", Group: uint64(it.Group), Op: uint64(it.Op), Bytes: it.Size, Torn: it.Torn,
	}
	if it.Kind != 0 {
		r.Kind = it.Kind.String()
	}
	if it.Header != nil {
		r.View, r.Operation = uint32(it.Header.View), uint8(metadata.OperationOf(schema.Operation(it.Header.Operation), it.Content))
	}
	if it.Problem != nil {
		r.Problem = it.Problem.Error()
	}
	return r
}
