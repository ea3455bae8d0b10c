package disk

const (
	// CopySuffix is appended to the name of a file for its second copy.
	CopySuffix = ".copy"
	// NewSuffix is the temporary suffix that Replace uses for a file that has a copy. That leaves
	// the name with TmpSuffix untouched, so if a file of that name disappears, a release without
	// copies has written the file.
	NewSuffix = ".new"
)

// WithCopies returns a disk on which Replace writes each file twice: under its name, and with
// CopySuffix. When Replace succeeds both are durable. After a failure at any stage or a crash,
// each has the old content or the new one, and the file does not exist without its copy.
func WithCopies(d Disk) Disk { return copying{d} }

type copying struct{ Disk }

// replaceBoth is Replace on a disk with copies.
func replaceBoth(d Disk, name string, pieces [][]byte) error {
	second := name + CopySuffix
	if err := renameNew(d, second+TmpSuffix, second, pieces); err != nil {
		return err
	}
	// Once both names exist, one directory fsync is enough for both. Until then, a power loss could
	// keep the file's name and lose the copy's.
	if !exists(d, name) {
		if err := syncName(d, second); err != nil {
			return err
		}
	}
	return ReplaceBesideCopy(d, name, pieces)
}

// ReplaceBesideCopy is Replace for a file whose second copy already has the new content.
func ReplaceBesideCopy(d Disk, name string, pieces [][]byte) error {
	if err := renameNew(d, name+NewSuffix, name, pieces); err != nil {
		return err
	}
	return syncName(d, name)
}

func exists(d Disk, name string) bool {
	f, err := d.Open(name)
	return err == nil && f.Close() == nil
}
