// Package spool keeps oversize responses on disk while their clients read them. A client chooses how long that takes, and a
// response in memory would keep the turn of its batch (see buffer.Turn) from all others meanwhile.
package spool

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// totalMax bounds the files on a large disk. No file is small, so it also bounds their descriptors and buffers.
const totalMax = 2 << 30

// Errors of File.Append that leave a response in memory.
var (
	ErrNoDisk = errors.New("the node has no data directory")
	ErrNoRoom = errors.New("the disk is nearly full, or too many large responses are unread")
)

// Options configure a Spool.
type Options struct {
	// Disk may be nil. It must keep an open file whose name is removed.
	Disk disk.Disk
	// Headroom returns the free bytes above the level at which the node refuses messages.
	Headroom func() uint64
	// Random is the source of the keys.
	Random io.Reader
}

// Spool divides disk space among the responses of a node. It is safe for concurrent use.
type Spool struct {
	o        Options
	creating sync.Mutex // All files begin under one name.

	mu     sync.Mutex
	total  int64
	byUser map[uint32]int64
}

// New returns a spool, and removes the empty file that a crash may have left.
func New(o Options) *Spool {
	if o.Disk != nil {
		_ = o.Disk.Remove(layout.Response) // It is seldom there, and create tries again.
	}
	return &Spool{o: o, byUser: map[uint32]int64{}}
}

// NewFile returns an empty file for a response to a user. It takes nothing before the first Append.
func (s *Spool) NewFile(user uint32) *File { return &File{spool: s, user: user} }

// reserve takes n more bytes for a file that has own bytes. All files get half of the headroom that there would be without them, so
// that producers keep the rest. A user gets a further file only while it leaves as much to others as it then has.
func (s *Spool) reserve(user uint32, own, n int64) error {
	if s.o.Disk == nil {
		return ErrNoDisk
	}
	headroom := int64(min(s.o.Headroom(), 2*totalMax))
	s.mu.Lock()
	defer s.mu.Unlock()
	left := min((headroom+s.total)/2, totalMax) - s.total - n
	if left < 0 || s.byUser[user] > own && s.byUser[user]+n > left {
		return ErrNoRoom
	}
	s.total += n
	s.byUser[user] += n
	return nil
}

func (s *Spool) release(user uint32, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total -= n
	s.byUser[user] -= n
	if s.byUser[user] == 0 {
		delete(s.byUser, user)
	}
}

// create returns a file without a name, so that its space is free when the process ends in any way.
func (s *Spool) create() (disk.File, error) {
	s.creating.Lock()
	defer s.creating.Unlock()
	f, err := s.o.Disk.Create(layout.Response, 0)
	if errors.Is(err, disk.ErrExist) && s.o.Disk.Remove(layout.Response) == nil {
		f, err = s.o.Disk.Create(layout.Response, 0)
	}
	if err != nil {
		return nil, fmt.Errorf("create the file for a response: %w", err)
	}
	err = s.o.Disk.Remove(layout.Response)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("unlink the file for a response: %w", err), f.Close())
	}
	return f, nil
}
