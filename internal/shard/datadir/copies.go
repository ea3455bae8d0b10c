package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"galgo/internal/replica/corruption"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
)

// Some files hold what only this node knows, so no peer can repair them: FORMAT (its identity),
// LIFE (its boot number), the superblock and the checkpoints. A cluster node keeps a second copy of
// each, and a write succeeds only when both are durable. So a copy is never older than the last
// successful write.
//
// A downgrade breaks that rule, because older versions of galgo update the files and not the
// copies. A "copies valid" marker file detects this. It has the name under which those versions
// write LIFE before they rename it, so their start removes the marker. Copies are used only while
// the marker exists.

// markerText is the content of the "copies valid" marker. Only its length is checked, so flipped
// bits do no harm. No half-written LIFE file has that length.
const markerText = "Keep this file. It says that the *.copy files are up to date; a galgo that does not write them removes it.\n"

// WithCopies returns the disk through which to write the files that have second copies. A single
// node keeps no copies.
func WithCopies(d disk.Disk, inCluster bool) disk.Disk {
	if inCluster {
		return disk.WithCopies(d)
	}
	return d
}

func copiesValid(d disk.Disk) (bool, error) {
	entries, err := d.List(".")
	return slices.Contains(entries, disk.Entry{Name: layout.CopiesValid, Size: int64(len(markerText))}), err
}

func markerIntact(d disk.Disk) bool {
	b, err := readUpTo(d, layout.CopiesValid, int64(len(markerText)))
	return err == nil && string(b) == markerText
}

func writeMarker(d disk.Disk) error {
	return disk.Replace(d, layout.CopiesValid, [][]byte{[]byte(markerText)})
}

// RepairFromCopies is the first step of startup. It replaces corrupt files by their second copies
// and logs each repair. Files that it cannot repair are refused by the later steps. It changes
// nothing in a directory that belongs to another node or key. It uses only Identity, InCluster and Ring of
// cfg.
func RepairFromCopies(d disk.Disk, cfg Config, note func(string, ...any)) ([]corruption.Finding, error) {
	if !cfg.InCluster {
		return nil, nil
	}
	if valid, err := copiesValid(d); !valid {
		return nil, err
	}
	if own, err := owns(d, cfg); !own {
		return nil, err
	}
	repaired, err := repairEach(d, nil, repairFile)
	log := corruption.NewTracker(note)
	for _, f := range repaired {
		log.Repaired(f)
	}
	return repaired, err
}

// owns reports whether FORMAT, or the copy that would repair it, matches the configuration.
func owns(d disk.Disk, cfg Config) (bool, error) {
	file := readCopied(d, layout.Identity)
	if second := readCopied(d, layout.Identity+disk.CopySuffix); second.canReplace(file) {
		file = second
	}
	if file.missing() {
		return false, nil
	}
	if file.err != nil {
		return false, file.err
	}
	id, err := superblock.DecodeIdentity(file.bytes)
	if err == nil {
		err = checkOwner(cfg, &id)
	}
	return err == nil, err
}

// RepairCopies repairs the named files from their copies, and the copies from the files. Without
// names it covers the whole directory. It returns the repairs. A file that cannot be repaired is
// left alone, which is an error only for an empty superblock slot. The files must not be written
// concurrently.
func RepairCopies(d disk.Disk, names ...string) ([]corruption.Finding, error) {
	if valid, err := copiesValid(d); !valid {
		return nil, err
	}
	files, err := repairEach(d, names, repairFile)
	if err != nil {
		return files, err
	}
	copies, err := repairEach(d, names, repairCopy)
	if err == nil && len(names) == 0 && !markerIntact(d) {
		if err = writeMarker(d); err == nil {
			copies = append(copies, corruption.Finding{Kind: corruption.InSuperblock, File: layout.CopiesValid, Detail: "written again"})
		}
	}
	return append(files, copies...), err
}

// CorruptCopies lists the copies that fail verification, and the "copies valid" marker if its
// content has changed.
func CorruptCopies(d disk.Disk) (corrupt []string, err error) {
	if valid, err := copiesValid(d); !valid {
		return nil, err
	}
	if !markerIntact(d) {
		corrupt = append(corrupt, layout.CopiesValid)
	}
	names, err := copiedNames(d)
	for _, name := range names {
		if second := readCopied(d, name+disk.CopySuffix); second.err != nil && !second.missing() {
			corrupt = append(corrupt, second.name)
		}
	}
	return corrupt, err
}

// repairEach calls repair for the named files, or for all files with copies if names is empty.
func repairEach(d disk.Disk, names []string, repair func(disk.Disk, string) ([]corruption.Finding, error)) (repaired []corruption.Finding, err error) {
	if len(names) == 0 {
		if names, err = copiedNames(d); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		found, err := repair(d, name)
		if err != nil {
			return repaired, fmt.Errorf("repair %s and its second copy: %w", name, err)
		}
		repaired = append(repaired, found...)
	}
	return repaired, nil
}

func repairFile(d disk.Disk, name string) ([]corruption.Finding, error) {
	file := readCopied(d, name)
	if file.err == nil {
		return nil, nil
	}
	second := readCopied(d, name+disk.CopySuffix)
	switch {
	case second.canReplace(file):
		return []corruption.Finding{file.repairedFrom(second)}, disk.ReplaceBesideCopy(d, name, [][]byte{second.bytes})
	case file.isSlot() && len(file.bytes) == 0 && !second.missing():
		// The empty file would look like a slot that was never written, and the node would use the
		// older slot.
		return nil, fmt.Errorf("%w: neither the file nor its second copy has a record (%w); check the device, and rebuild this replica from its peers", superblock.ErrUnreadable, second.err)
	}
	return nil, nil
}

// repairCopy rewrites a corrupt copy from its file. It keeps a valid copy that differs from the
// file, because the file may be the wrong one.
func repairCopy(d disk.Disk, name string) ([]corruption.Finding, error) {
	second := readCopied(d, name+disk.CopySuffix)
	if second.err == nil {
		return nil, nil
	}
	if file := readCopied(d, name); file.err == nil {
		return []corruption.Finding{second.repairedFrom(file)}, WriteCopy(d, name, file.bytes)
	}
	return nil, nil
}

// WriteCopy durably writes the second copy of the named file.
func WriteCopy(d disk.Disk, name string, content []byte) error {
	return disk.Replace(d, name+disk.CopySuffix, [][]byte{content})
}

var errNotCopied = errors.New("a file cannot be copied")

// RenewCopies makes each second copy equal to its file. It is the last step of startup, after
// recovery has accepted the files. A full disk is no error, because the node must run so that
// topics can be deleted.
func RenewCopies(d disk.Disk, findings *corruption.Tracker, note func(string, ...any)) error {
	err := renewCopies(d, findings)
	if errors.Is(err, disk.ErrNoSpace) || errors.Is(err, errNotCopied) {
		note("cannot write all second copies (*.copy) of this node's files; the originals are intact, and the next start retries", "err", err)
		return nil
	}
	return err
}

func renewCopies(d disk.Disk, findings *corruption.Tracker) error {
	valid, err := copiesValid(d)
	if err != nil {
		return err
	}
	repaired, err := repairEach(d, nil, func(d disk.Disk, name string) ([]corruption.Finding, error) { return renewCopy(d, name, valid) })
	for _, f := range repaired {
		findings.Repaired(f)
	}
	if err != nil {
		return err
	}
	// Write the marker even if it exists, because the earlier sync of its directory may have
	// failed.
	return writeMarker(d)
}

func renewCopy(d disk.Disk, name string, valid bool) ([]corruption.Finding, error) {
	if name == layout.Boot {
		return nil, nil // this process has written both files, and may write them again at any moment
	}
	file := readCopied(d, name)
	switch {
	case file.missing(), file.err != nil && valid:
		return nil, nil
	case file.err != nil:
		return nil, fmt.Errorf("%w: %w", errNotCopied, file.err)
	case !valid: // even if the copy is equal, because the earlier sync of its directory may have failed
		return nil, WriteCopy(d, name, file.bytes)
	}
	switch second := readCopied(d, name+disk.CopySuffix); {
	case second.err != nil && !second.missing():
		return []corruption.Finding{second.repairedFrom(file)}, WriteCopy(d, name, file.bytes)
	case !bytes.Equal(second.bytes, file.bytes): // a write or a removal was interrupted
		return nil, WriteCopy(d, name, file.bytes)
	}
	return nil, nil
}

// CheckCopied verifies the files with second copies for which owns returns true, and the files in
// needed, which must exist. It repairs them from their copies where possible. It returns the
// repairs, and the files that remain corrupt.
func CheckCopied(d disk.Disk, owns func(string) bool, needed []string) (repaired, corrupt []corruption.Finding, err error) {
	names, err := copiedNames(d)
	names = append(slices.DeleteFunc(names, func(name string) bool { return !owns(name) || slices.Contains(needed, name) }), needed...)
	for _, name := range names {
		found, _ := RepairCopies(d, name) // the read below finds what could not be repaired
		repaired = append(repaired, found...)
		f := readCopied(d, name)
		if f.err != nil && (f.bytes != nil || errors.Is(f.err, syscall.EIO) || f.missing() && slices.Contains(needed, name)) {
			corrupt = append(corrupt, corruption.Finding{Kind: f.kind, File: name, Detail: corruption.WithoutAdvice(f.err) + "; rewriting it from memory"})
		}
	}
	return repaired, corrupt, err
}
