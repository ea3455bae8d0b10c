package partition

import (
	"errors"
	"fmt"
	"path"

	"galgo/internal/storage/disk"
)

// EnsureExtentFiles makes the files of cfg.Placed that are lost, empty and durably, so that RepairExtent and the
// machine find them. It runs before Open.
func EnsureExtentFiles(cfg Config) error {
	last := ""
	for _, p := range cfg.DirectWrites {
		if name := p.file(&cfg); name != last {
			if err := ensureFile(cfg.Disk, name); err != nil {
				return fmt.Errorf("partition: group %d: make %s anew: %w", cfg.Group, name, err)
			}
			last = name
		}
	}
	return nil
}

func ensureFile(d disk.Disk, name string) error {
	f, err := d.Open(name)
	if err == nil {
		return f.Close()
	}
	if errors.Is(err, disk.ErrNotExist) {
		err = d.MkdirAll(path.Dir(name))
	}
	if err == nil {
		f, err = d.Create(name, 0)
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), d.SyncDir(path.Dir(name)))
}

// RepairExtent writes a placed batch over its damaged bytes, and syncs it. Its operation must be in the log and
// not applied: then nothing else writes there. After an error that wraps ErrSync the host must stop.
func RepairExtent(cfg Config, p Extent, body []byte) error {
	j := &DirectWriteJob{Extent: p, cfg: &cfg, name: p.file(&cfg), body: body}
	if err := j.Run(false); err != nil {
		return err
	}
	return SyncDirectWrites([]*DirectWriteJob{j})
}
