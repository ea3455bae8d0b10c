package archive

import (
	"errors"
	"fmt"
	"strings"

	"galgo/internal/storage/objstore"
)

var (
	// ErrFormat means that an object was written by a later release.
	ErrFormat = errors.New("the object has an unknown format")
	// ErrKey means that the keys of the operator do not fit the series.
	ErrKey = errors.New("store.key_file")
)

// RepairAdvice tells an operator what to do about a pack that is missing or corrupt.
const RepairAdvice = "Once the object is missing or galgo backup verify --read has marked it, galgo backup create uploads again what the cluster still has. " +
	"For other messages, galgo backup verify --all --read finds a sound backup"

// AdviceFor returns RepairAdvice, unless the text of a problem is about a loan or an upload.
func AdviceFor(problem string) string {
	if strings.Contains(problem, "/"+string(Borrowers)) {
		return LoanAdvice
	}
	if strings.Contains(problem, "/"+uploadsDir+"/") || strings.Contains(problem, "/"+markerName) {
		return UploadAdvice
	}
	return RepairAdvice
}

// MountAdvice ends an error about a store that looks empty.
const MountAdvice = "if it is a directory, check that it is mounted"

// IsPermanent reports whether an error of this package is about the backup itself, so that waiting for the store
// does not help.
func IsPermanent(err error) bool {
	for _, kind := range []error{ErrCorrupt, ErrFormat, ErrKey, objstore.ErrNotFound, objstore.ErrArchived, objstore.ErrTooLarge} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// readAttempts is how often an object is read before it counts as corrupt. Proxies and networks also change bytes.
const readAttempts = 3

func rereading(read func() error) (err error) {
	for range readAttempts {
		if err = read(); !errors.Is(err, ErrCorrupt) {
			break
		}
	}
	return err
}

// confirmAbsence returns objstore.ErrNotFound only if read does so twice, and checkMount passes after each. A directory that is
// not mounted lacks every object, and its mount may return between any two requests.
func confirmAbsence(read, checkMount func() error) (err error) {
	for range 2 {
		if err = read(); !errors.Is(err, objstore.ErrNotFound) {
			return err
		}
		if err := checkMount(); err != nil {
			return err
		}
	}
	return err
}

// named adds the name of an object to an error that lacks it.
func named(name string, err error) error {
	if err == nil || strings.Contains(err.Error(), name) {
		return err
	}
	return fmt.Errorf("%s: %w", name, err)
}
