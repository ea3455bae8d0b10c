// Package objstore is the interface to an object store, such as S3 or a directory.
//
// Its users never change an object, so they need no conditional writes and no locks. They must expect that a write
// which has failed takes effect all the same, even much later, and that a read returns wrong bytes.
package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// Errors of a Store. Any other error is temporary, and the request may be retried.
var (
	// ErrNotFound means that the store works, and has no such object or range. A refusal is never reported as this.
	ErrNotFound = errors.New("no such object")
	// ErrRefused means that a retry will not help until the operator acts: the credentials are wrong, the bucket is
	// missing, or the store is full.
	ErrRefused = errors.New("the store refuses the request")
	// ErrArchived means that an object cannot be read until the operator has it restored. It is also an ErrRefused.
	ErrArchived = fmt.Errorf("%w: the object is archived (remove the lifecycle rule; to read it, restore all objects of its series "+
		"with the store's own tools)", ErrRefused)
	// ErrTooLarge means that an object exceeds the limit of Get.
	ErrTooLarge = errors.New("the object is larger than expected")
)

// Store holds immutable objects. A name is a path with slashes, relative to the store's URL. All methods are safe for
// concurrent use, and keep no reference to their buffers.
type Store interface {
	// Put stores an object durably. Readers see all of it or nothing.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns an object of at most limit bytes.
	Get(ctx context.Context, name string, limit int64) ([]byte, error)
	// ReadAt fills one buffer after the other with the bytes of an object from offset on, in one request.
	ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error
	// List returns the objects and directories that are directly in dir, sorted by name. dir has no trailing slash, and
	// is "" for the top. A directory that does not exist is empty.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Delete removes an object. It succeeds if there is none.
	Delete(ctx context.Context, name string) error
	// String returns the URL of the store, without credentials.
	String() string
}

// TotalLen returns the number of bytes that Store.ReadAt reads into some buffers.
func TotalLen(buffers [][]byte) (n int) {
	for _, b := range buffers {
		n += len(b)
	}
	return n
}

// Fill is io.ReadFull for one buffer after the other.
func Fill(from io.Reader, buffers [][]byte) error {
	for _, b := range buffers {
		if _, err := io.ReadFull(from, b); err != nil {
			return err
		}
	}
	return nil
}

// Entry is an object or a directory in a listing.
type Entry struct {
	Name string // without its directory
	Size int64
	Dir  bool
	Tier Tier
}

// Tier says whether a listed object can be read.
type Tier uint8

// The tiers of objects.
const (
	Online   Tier = iota
	Archived      // A read fails with ErrArchived.
	Restored      // It is archived, and a temporary copy can be read.
)
