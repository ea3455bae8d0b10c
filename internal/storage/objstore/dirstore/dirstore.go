// Package dirstore keeps objects as files below a directory, which several machines may share.
package dirstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"galgo/internal/storage/objstore"
)

// A backup has the hashes of passwords, so other users may not read it.
const dirMode, fileMode = 0o750, 0o640

// partialPrefix begins the name of a file that is being written.
const partialPrefix = ".galgo-partial-"

// abandonedAfter is the age at which a partial file is removed. If its writer is still alive, that write only fails.
const abandonedAfter = time.Hour

// putTries is how often Put creates its directory, which a Delete removes while it is empty.
const putTries = 3

// Store implements objstore.Store. Only Put and Delete change the directory, so a read-only one can be read.
type Store struct {
	root string
	sync func(*os.File) error

	mu      sync.Mutex
	cleaned map[string]time.Time // when each directory was last searched for partial files
}

// New returns the store at an absolute path. The first Put creates that directory, but never its parent: a missing parent
// suggests a missing mount.
func New(root string) *Store {
	return &Store{root: filepath.Clean(root), sync: (*os.File).Sync, cleaned: make(map[string]time.Time)}
}

func (s *Store) String() string {
	return (&url.URL{Scheme: "file", Path: filepath.ToSlash(s.root)}).String()
}

// request calls serve with the path of a name, and translates its error.
func (s *Store) request(ctx context.Context, name string, serve func(path string) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	local, err := filepath.Localize(name)
	if err != nil {
		return fmt.Errorf("%w: %q is not the name of an object", objstore.ErrRefused, name)
	}
	err = serve(filepath.Join(s.root, local))
	if errors.Is(err, fs.ErrNotExist) {
		parent := filepath.Dir(s.root)
		if _, err := os.Stat(parent); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: the directory %s does not exist; mount or create it", objstore.ErrRefused, parent)
		}
	}
	if errors.Is(err, syscall.EROFS) {
		// systemd does not start a unit without a path that lacks the dash, and ignores one with it for the whole run.
		// So the advice names the parent, which exists before the first backup.
		writable := filepath.Dir(s.root)
		if writable == filepath.Dir(writable) {
			writable = s.root
		}
		err = fmt.Errorf("%w; mount it for writing. Under systemd, run systemctl edit galgo, add ReadWritePaths=%q under [Service], and restart the node", err, "-"+writable)
	}
	for _, lasting := range []error{fs.ErrPermission, fs.ErrExist, syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EFBIG, syscall.ENOTDIR, syscall.EISDIR, syscall.ENAMETOOLONG, syscall.ELOOP} {
		if errors.Is(err, lasting) {
			return fmt.Errorf("%w: %w", objstore.ErrRefused, err)
		}
	}
	return err
}

// Put implements objstore.Store.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.request(ctx, name, func(path string) error {
		dir := filepath.Dir(path)
		partial := filepath.Join(dir, partialPrefix+rand.Text())
		err := fs.ErrNotExist
		for tries := 0; tries < putTries && errors.Is(err, fs.ErrNotExist); tries++ {
			if err = s.makeDir(dir); err == nil {
				s.removeAbandoned(dir)
				err = s.writeFile(partial, data)
			}
		}
		if err == nil {
			err = os.Rename(partial, path)
		}
		if err != nil {
			os.Remove(partial) // If this fails, removeAbandoned does it later.
			return err
		}
		// Whoever has created a directory on the way may have crashed before it synced the parent.
		for ; dir != s.root && err == nil; dir = filepath.Dir(dir) {
			err = s.syncDir(dir)
		}
		if err != nil {
			return err
		}
		return s.syncDir(s.root)
	})
}

// makeDir creates the missing directories from the root down to dir.
func (s *Store) makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if dir != s.root {
		if err := s.makeDir(filepath.Dir(dir)); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if dir == s.root {
		return s.syncDir(filepath.Dir(dir))
	}
	return nil
}

func (s *Store) writeFile(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}
	if err = write(f, data); err == nil {
		err = s.sync(f)
	}
	return errors.Join(err, f.Close())
}

func (s *Store) syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	// Some network filesystems cannot sync a directory. Their servers decide when a rename is durable.
	if err := s.sync(f); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// removeAbandoned removes what crashed writers have left in dir. It ignores errors, as such files only take space.
func (s *Store) removeAbandoned(dir string) {
	s.mu.Lock()
	due := time.Since(s.cleaned[dir]) > abandonedAfter
	if due {
		s.cleaned[dir] = time.Now()
	}
	s.mu.Unlock()
	if !due {
		return
	}
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), partialPrefix) {
			continue
		}
		if info, err := f.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			os.Remove(filepath.Join(dir, f.Name()))
		}
	}
}

// read opens an object, and passes it to use with its size.
func (s *Store) read(ctx context.Context, name string, use func(f *os.File, size int64) error) error {
	err := s.request(ctx, name, func(path string) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		switch {
		case err != nil:
			return err
		case info.IsDir():
			return objstore.ErrNotFound
		}
		return use(f, info.Size())
	})
	if errors.Is(err, fs.ErrNotExist) {
		return objstore.ErrNotFound
	}
	return err
}

// Get implements objstore.Store.
func (s *Store) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = s.read(ctx, name, func(f *os.File, size int64) error {
		if size > limit {
			return fmt.Errorf("%w: %d bytes, and the limit is %d", objstore.ErrTooLarge, size, limit)
		}
		data = make([]byte, size)
		_, err := io.ReadFull(f, data)
		return err
	})
	return data, err
}

// ReadAt implements objstore.Store.
func (s *Store) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	return s.read(ctx, name, func(f *os.File, size int64) error {
		length := int64(objstore.TotalLen(into))
		if offset < 0 || offset > size-length {
			return fmt.Errorf("%w: it has %d bytes, and so no %d at byte %d", objstore.ErrNotFound, size, length, offset)
		}
		return objstore.Fill(io.NewSectionReader(f, offset, length), into)
	})
}

// List implements objstore.Store.
func (s *Store) List(ctx context.Context, dir string) (entries []objstore.Entry, err error) {
	if dir == "" {
		dir = "."
	}
	err = s.request(ctx, dir, func(path string) error {
		files, err := os.ReadDir(path)
		if err != nil {
			return err
		}
		for _, f := range files {
			if strings.HasPrefix(f.Name(), partialPrefix) {
				continue
			}
			switch info, err := os.Stat(filepath.Join(path, f.Name())); {
			case errors.Is(err, fs.ErrNotExist): // It has just been deleted.
			case err != nil:
				return err
			case info.IsDir():
				entries = append(entries, objstore.Entry{Name: f.Name(), Dir: true})
			case info.Mode().IsRegular():
				entries = append(entries, objstore.Entry{Name: f.Name(), Size: info.Size()})
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return entries, nil
}

// Delete implements objstore.Store. It syncs, so that no manifest comes back after the deletion of its packs.
func (s *Store) Delete(ctx context.Context, name string) error {
	err := s.request(ctx, name, func(path string) error {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return s.prune(filepath.Dir(path))
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// prunable matches the directories that go when they are empty. They come and go with partitions and borrowers, while a
// series has only a few others, and writes to those again.
var prunable = regexp.MustCompile(`/(segments|borrowers)(/|$)`)

// prune removes the prunable directories from dir upwards, and syncs the first that stays. os.Remove would also remove a link to
// a directory that has objects.
func (s *Store) prune(dir string) error {
	s.removeAbandoned(dir)
	for ; len(dir) > len(s.root); dir = filepath.Dir(dir) {
		if !prunable.MatchString(filepath.ToSlash(dir[len(s.root):])) || syscall.Rmdir(dir) != nil {
			if err := s.syncDir(dir); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		s.mu.Lock()
		delete(s.cleaned, dir)
		s.mu.Unlock()
	}
	return s.syncDir(s.root)
}
