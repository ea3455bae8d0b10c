package disk

import (
	"errors"
	"fmt"
)

// Names lists the names in a directory. A directory that does not exist counts as empty.
func Names(d Disk, dir string) ([]string, error) {
	entries, err := d.List(dir)
	if err != nil && !errors.Is(err, ErrNotExist) {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name
	}
	return names, nil
}
