package data

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

func transferDir(shard uint32) string { return layout.Shard(shard) + "/transfer" }

// installFile holds the checkpoint of a peer while it is being installed: the length and the table
// of a peerCheckpoint, whose header and state have their own checksums. With a vault, the file is
// encrypted as a whole.
type installFile struct {
	cfg   *Config
	group vsr.GroupID
	name  string
}

func installFileOf(cfg *Config, id vsr.GroupID) installFile {
	return installFile{cfg, id, fmt.Sprintf("%s/%020d.install", transferDir(cfg.Shard), id)}
}

func (f installFile) write(row tableRow) error {
	b := encodeOffered(row)
	if v := f.cfg.Vault; v != nil {
		b = v.Encrypt(nil, b, cipher.KindOffer, uint64(f.group))
	}
	err := disk.Replace(f.cfg.Disk, f.name, [][]byte{b})
	if errors.Is(err, disk.ErrNotExist) {
		if err = f.cfg.Disk.MkdirAll(transferDir(f.cfg.Shard)); err == nil {
			err = disk.Replace(f.cfg.Disk, f.name, [][]byte{b})
		}
	}
	return err
}

// read returns an error that wraps replica.ErrStaged if the file is corrupt.
func (f installFile) read(s shard.GroupSpec) (c peerCheckpoint, err error) {
	file, err := f.cfg.Disk.Open(f.name)
	if err != nil {
		return c, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return c, err
	}
	b := make([]byte, size)
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return c, errors.Join(err, io.ErrUnexpectedEOF)
	}
	if v := f.cfg.Vault; v != nil {
		if b, err = v.Decrypt(nil, b, cipher.KindOffer, uint64(f.group)); err != nil {
			if errors.Is(err, cipher.ErrKeyUnknown) {
				return c, fmt.Errorf("%s: %w; add that key to system.encryption.older_keys", f.name, err)
			}
			return c, badOffer("%s: %v", f.name, err)
		}
	}
	return decodeOffered(b, s)
}

func (f installFile) remove() error {
	if err := f.cfg.Disk.Remove(f.name); !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	return nil
}

// resumeInstall completes an installation that a crash interrupted, and reports whether there was
// one. That is the case if the group's installFile has a checkpoint that is newer than row, the one
// in the checkpoint table, and whose op is in the WAL. It then sets row to the new checkpoint.
//
// Any other installFile is removed durably. Its op may reach the WAL later, when its staged files are
// gone. If the WAL starts after an unusable checkpoint, nothing holds those ops, and the start fails
// at the gap.
func (rc *recovery) resumeInstall(s shard.GroupSpec, row *tableRow) (bool, error) {
	file := installFileOf(rc.cfg, s.ID)
	c, err := file.read(s)
	absent := errors.Is(err, disk.ErrNotExist)
	begun := err == nil && rc.continues(s.ID, row.head.Op, c.row.head.Op, c.row.head.Identity)
	if !begun && (err == nil || absent || errors.Is(err, replica.ErrStaged)) { // an earlier release may have run since, and ignores the file
		c, err = rc.convertStaging(s, row.head.Op)
		if begun = err == nil && c.Checkpoint != nil; absent && !begun && err == nil {
			return false, nil
		}
	}
	cfg := rc.bodies.configAbove(s, c.row.head.Op).Config
	reset := rc.log.First(s.ID) > row.head.Op+1
	if begun && !reset {
		begun, err = segment.Installable(cfg, &c.Manifest)
	}
	switch {
	case err != nil && !isCorruption(err) && !errors.Is(err, replica.ErrStaged):
		return false, fmt.Errorf("group %d: %w", s.ID, err)
	case !begun && reset:
		return false, nil
	case !begun:
		return false, errors.Join(file.remove(), rc.cfg.Disk.SyncDir(transferDir(rc.cfg.Shard)))
	}
	if err := file.write(c.row); err != nil { // the previous process may have failed to sync its name
		return false, err
	}
	*row = c.row
	if err := segment.RemoveLeftOut(cfg, &c.Manifest, c.row.leftOut); err != nil {
		return false, err
	}
	return true, segment.ResumeInstall(cfg, &c.Manifest)
}

// continues reports whether a peer's checkpoint is newer than the replica's own, and has its op in
// the WAL.
func (rc *recovery) continues(id vsr.GroupID, own, op vsr.Op, identity vsr.Identity) bool {
	logged, known := rc.log.Identity(id, op)
	return op > own && known && logged == identity
}

// convertStaging stages the segments of a checkpoint whose installation an earlier release has begun.
// Those collect all offered bytes in a replica.Staging. It returns no checkpoint if there is none.
func (rc *recovery) convertStaging(s shard.GroupSpec, own vsr.Op) (c peerCheckpoint, err error) {
	old := rc.host.Staging(s.ID)
	o, ok, err := old.Finished()
	if err != nil || !ok || !rc.continues(s.ID, own, o.Op, o.Identity) {
		return c, err
	}
	r := old.Open(o)
	defer r.Close()
	read := func(at, n uint64) []byte { // after an error it returns zeros, which verify as nothing
		b := make([]byte, n)
		if _, failed := r.ReadAt(b, int64(at)); failed != nil && err == nil {
			err = failed
		}
		return b
	}
	c, invalid := stageFrom(read, rc.cfg.machineConfig(s).Config, s, o)
	if err != nil {
		return c, err
	}
	return c, invalid
}

// stageFrom stages all segments of an offer, whose bytes read returns.
func stageFrom(read func(at, n uint64) []byte, cfg segment.Config, s shard.GroupSpec, o vsr.Offer) (c peerCheckpoint, err error) {
	files, err := filesAt(read(0, min(4, o.Size)), o.Size)
	if err == nil {
		c, err = decodeOffered(read(0, files), s)
	}
	if err == nil {
		err = c.check(o)
	}
	if err != nil {
		return c, err
	}
	t, err := segment.PlanTransfer(cfg, &segment.Manifest{}, &c.Manifest, false)
	if err != nil {
		return c, err
	}
	for _, in := range t.Missing {
		for at, left := files+in.At+in.Next().Pos, in.Left(); left > 0 && err == nil; {
			n := min(left, segment.WriteMax)
			var runs []*segment.Run
			if runs, err = in.Verify([][]byte{read(at, n)}); err == nil {
				err = in.Write(runs)
			}
			at, left = at+n, left-n
		}
	}
	if err = errors.Join(err, t.Close()); err == nil {
		err = t.Finish()
	}
	return c, err
}

func isCorruption(err error) bool {
	_, corrupt := errors.AsType[*segment.CorruptionError](err)
	return corrupt
}

// removeStaleStaging removes the staged files of deleted groups, and returns the groups that still
// have staged files.
func (rc *recovery) removeStaleStaging(known map[vsr.GroupID]bool) (left map[vsr.GroupID]bool, err error) {
	names, err := disk.Names(rc.cfg.Disk, transferDir(rc.cfg.Shard))
	left = make(map[vsr.GroupID]bool)
	for _, n := range names {
		stem, _, _ := strings.Cut(n, ".")
		id, bad := strconv.ParseUint(stem, 10, 64)
		if bad != nil {
			continue
		}
		if known[vsr.GroupID(id)] {
			left[vsr.GroupID(id)] = true
			continue
		}
		if err := rc.cfg.Disk.Remove(transferDir(rc.cfg.Shard) + "/" + n); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return nil, err
		}
	}
	return left, err
}
