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

// No peer knows what a node has in FORMAT, LIFE, superblock and checkpoint files. So a node of a
// cluster keeps a second copy of each. A write counts only when both are durable, so a copy has
// the last content that counted, or one that a crash could have left as well.
//
// That holds unless a galgo without copies has written since. Such a galgo writes LIFE before it
// takes part, and removes the witness for that. No copy is used without the witness.

// markerText is the content of layout.Witness. Only its length counts, which no unfinished LIFE
// has, so that flipped bits in it do no harm.
const markerText = "Keep this file. It says that the *.copy files are up to date; a galgo that does not write them removes it.\n"

// WithCopies returns the disk through which a node writes the files that have copies.
func WithCopies(d disk.Disk, replicas int) disk.Disk {
	if replicas > 1 {
		return disk.WithCopies(d)
	}
	return d
}

func copiesValid(d disk.Disk) (bool, error) {
	entries, err := d.List(".")
	return slices.Contains(entries, disk.Entry{Name: layout.Witness, Size: int64(len(markerText))}), err
}

func markerIntact(d disk.Disk) bool {
	b, err := readUpTo(d, layout.Witness, int64(len(markerText)))
	return err == nil && string(b) == markerText
}

func writeMarker(d disk.Disk) error {
	return disk.Replace(d, layout.Witness, [][]byte{[]byte(markerText)})
}

// RepairFromCopies is the first step of a start: it replaces damaged files by their copies, and
// tells the log. What it cannot mend it leaves to the steps that refuse it. It changes nothing
// in the directory of another node or key. Of cfg it uses Identity and Ring.
func RepairFromCopies(d disk.Disk, cfg Config, note func(string, ...any)) ([]corruption.Finding, error) {
	if cfg.Identity.ReplicaCount == 1 {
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

// owns reports whether FORMAT, as it will be when it is mended, fits the configuration.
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

// RepairCopies mends the named files from their copies and the copies from the files; without
// names, all of the directory. It returns what it has mended. A file that cannot be mended is left
// alone; that is an error only for an empty slot of the superblock. Nobody may
// write the files meanwhile.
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
			copies = append(copies, corruption.Finding{Kind: corruption.InSuperblock, File: layout.Witness, Detail: "written again"})
		}
	}
	return append(files, copies...), err
}

// CorruptCopies names the copies that do not verify, and the witness if it is not as written.
func CorruptCopies(d disk.Disk) (corrupt []string, err error) {
	if valid, err := copiesValid(d); !valid {
		return nil, err
	}
	if !markerIntact(d) {
		corrupt = append(corrupt, layout.Witness)
	}
	names, err := copiedNames(d)
	for _, name := range names {
		if second := readCopied(d, name+disk.CopySuffix); second.err != nil && !second.missing() {
			corrupt = append(corrupt, second.name)
		}
	}
	return corrupt, err
}

// repairEach calls mend for the named files, or for all.
func repairEach(d disk.Disk, names []string, repair func(disk.Disk, string) ([]corruption.Finding, error)) (repaired []corruption.Finding, err error) {
	if len(names) == 0 {
		if names, err = copiedNames(d); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		found, err := repair(d, name)
		if err != nil {
			return repaired, fmt.Errorf("make %s and its copy equal: %w", name, err)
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
		// It would pass for a slot that was never written, and the older one would count.
		return nil, fmt.Errorf("%w: neither has a record (%w); check the device, and rebuild this replica from its peers", superblock.ErrUnreadable, second.err)
	}
	return nil, nil
}

// repairCopy leaves a copy that verifies, also if it differs: then the file may be the wrong one.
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

func WriteCopy(d disk.Disk, name string, content []byte) error {
	return disk.Replace(d, name+disk.CopySuffix, [][]byte{content})
}

var errNotCopied = errors.New("a file cannot be copied")

// RenewCopies is the last step of a start: the files have been accepted, and now their copies are made equal to
// them. A full disk is no error, because the node must run so that topics can be deleted.
func RenewCopies(d disk.Disk, findings *corruption.Tracker, note func(string, ...any)) error {
	err := renewCopies(d, findings)
	if errors.Is(err, disk.ErrNoSpace) || errors.Is(err, errNotCopied) {
		note("the second copies of this node's files are not complete; the next start tries again", "err", err)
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
	// Also if it is there: the sync of its name may have failed.
	return writeMarker(d)
}

func renewCopy(d disk.Disk, name string, valid bool) ([]corruption.Finding, error) {
	if name == layout.Life {
		return nil, nil // this life has written both, and may do so again at any moment
	}
	file := readCopied(d, name)
	switch {
	case file.missing(), file.err != nil && valid:
		return nil, nil
	case file.err != nil:
		return nil, fmt.Errorf("%w: %w", errNotCopied, file.err)
	case !valid: // also over an equal one: the sync of its name may have failed
		return nil, WriteCopy(d, name, file.bytes)
	}
	switch second := readCopied(d, name+disk.CopySuffix); {
	case second.err != nil && !second.missing():
		return []corruption.Finding{second.repairedFrom(file)}, WriteCopy(d, name, file.bytes)
	case !bytes.Equal(second.bytes, file.bytes): // a write or a removal was cut short
		return nil, WriteCopy(d, name, file.bytes)
	}
	return nil, nil
}

// CheckCopied verifies the files with second copies that owns selects, and the needed ones, which must exist. It repairs
// them from their copies where possible. It returns the repairs, and the files that remain corrupt.
func CheckCopied(d disk.Disk, owns func(string) bool, needed []string) (repaired, corrupt []corruption.Finding, err error) {
	names, err := copiedNames(d)
	names = append(slices.DeleteFunc(names, func(name string) bool { return !owns(name) || slices.Contains(needed, name) }), needed...)
	for _, name := range names {
		found, _ := RepairCopies(d, name) // what it leaves shows below
		repaired = append(repaired, found...)
		f := readCopied(d, name)
		if f.err != nil && (f.bytes != nil || errors.Is(f.err, syscall.EIO) || f.missing() && slices.Contains(needed, name)) {
			corrupt = append(corrupt, corruption.Finding{Kind: f.kind, File: name, Detail: corruption.WithoutAdvice(f.err) + "; it is written anew from memory"})
		}
	}
	return repaired, corrupt, err
}
