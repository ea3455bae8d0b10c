package segment

import "galgo/internal/storage/disk"

// moveStepsMax bounds the steps of moveRest, because each takes two syncs.
const moveStepsMax = 256

// moveStep returns the bytes of one step. They are whole blocks, because a filesystem zeroes the end of a block that it cuts,
// and a power loss could keep those zeros together with the old length.
func moveStep(rest uint64) uint64 {
	return min(rest, SizeMax-1)/moveStepsMax/WriteMax*WriteMax + WriteMax
}

// movesRest reports whether the rest of a file, of the given size, is moved and not copied.
func (c *Config) movesRest(rest uint64) bool {
	return rest > WriteMax && c.MayMoveStaged != nil && c.MayMoveStaged()
}

// spaceToInstall returns the free bytes that Install needs for the staged rest of a file.
func (c *Config) spaceToInstall(rest uint64) uint64 {
	if c.movesRest(rest) {
		return moveStep(rest)
	}
	return rest
}

// moveRest durably moves the left bytes of a staged file to their place. A copy would need their space twice, which a replica
// lacks if its peers have filled disks of the same size.
//
// A file can only give up its end, so the last bytes go first, and the target has a hole until the move is complete. Each byte
// is durable in the target before the staged file loses it.
func moveRest(d disk.Disk, s stagedFile, left uint64) error {
	if err := ensureFile(d, s.target); err != nil {
		return err
	}
	for step := moveStep(s.to - s.from); left > 0; {
		keep := (left - 1) / step * step
		if err := copyRange(d, s.target, s.from+keep, s.name(), keep, left-keep); err != nil {
			return err
		}
		if err := truncateFile(d, truncation{s.name(), keep}); err != nil {
			return err
		}
		left = keep
	}
	return nil
}

// partlyMoved returns the staged file whose end moveRest has moved to a target of the given size.
func (l *listing) partlyMoved(target string, size uint64) (stagedFile, bool) {
	for _, f := range l.of[target] {
		if left := l.sizes[f.name()]; f.from > 0 && f.to == size && left > 0 && left < f.to-f.from && l.sizes[target] >= size {
			return f, true
		}
	}
	return stagedFile{}, false
}
