package dirstore

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/storetest"
)

func TestConforms(t *testing.T) { storetest.Conform(t, New(filepath.Join(t.TempDir(), "new"))) }

func TestAnUnusableRootRefusesEveryRequest(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, root := range []string{"mount/backups", "file"} {
		s := New(filepath.Join(dir, root))
		_, get := s.Get(ctx, "a/b", 1)
		_, list := s.List(ctx, "a")
		for i, err := range []error{s.Put(ctx, "a/b", nil), get, s.ReadAt(ctx, "a/b", 0, make([]byte, 1)), list, s.Delete(ctx, "a/b")} {
			if !errors.Is(err, objstore.ErrRefused) {
				t.Errorf("%s, request %d: got %v, want a refusal", root, i, err)
			}
		}
	}
	if err := New(filepath.Join(dir, "store")).Put(ctx, "../outside", nil); !errors.Is(err, objstore.ErrRefused) {
		t.Errorf("a name outside the store: got %v", err)
	}
	if files, _ := os.ReadDir(dir); len(files) != 1 {
		t.Errorf("the requests have created %v", files)
	}
}

func TestAnObjectIsSyncedBeforeItHasItsName(t *testing.T) {
	dir := t.TempDir()
	s := New(filepath.Join(dir, "root"))
	var synced []string
	s.sync = func(f *os.File) error {
		name, _, _ := strings.Cut(strings.TrimPrefix(f.Name(), dir), partialPrefix)
		if _, err := os.Stat(filepath.Join(dir, "root/a/b/c")); err == nil {
			name += " named"
		}
		synced = append(synced, name)
		return nil
	}
	if err := errors.Join(s.Put(t.Context(), "a/b/c", nil), s.Delete(t.Context(), "a/b/c")); err != nil {
		t.Fatal(err)
	}
	if want := []string{"", "/root/a/b/", "/root/a/b named", "/root/a named", "/root named", "/root/a/b"}; !slices.Equal(synced, want) {
		t.Errorf("synced %q, want %q", synced, want)
	}
}

func TestAFailedWriteLeavesNothing(t *testing.T) {
	s := New(t.TempDir())
	s.sync = func(*os.File) error { return syscall.ENOSPC }
	err := s.Put(t.Context(), "a", []byte("x"))
	if files, _ := os.ReadDir(s.root); !errors.Is(err, objstore.ErrRefused) || len(files) > 0 {
		t.Errorf("got %v and the files %v", err, files)
	}
}

func TestPartialFilesAreInvisibleAndOldOnesAreRemoved(t *testing.T) {
	s := New(t.TempDir())
	for name, age := range map[string]time.Duration{partialPrefix + "old": 2 * abandonedAfter, partialPrefix + "new": 0, "object": 2 * abandonedAfter} {
		path := filepath.Join(s.root, name)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, time.Time{}, time.Now().Add(-age))); err != nil {
			t.Fatal(err)
		}
	}
	if entries, err := s.List(t.Context(), ""); err != nil || len(entries) != 1 {
		t.Errorf("got %v, %v, want only the object", entries, err)
	}
	if err := s.Put(t.Context(), "second", nil); err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(s.root); len(files) != 3 || files[0].Name() != partialPrefix+"new" {
		t.Errorf("got %v, want the two objects and the new partial file", files)
	}
}

func TestAReadOnlyDirectoryNamesADropInThatSurvivesAMissingMount(t *testing.T) {
	const line = `ReadWritePaths="-/mnt/backups"`
	for root, want := range map[string]string{"/mnt/backups/galgo": line, "/backups": `ReadWritePaths="-/backups"`} {
		err := New(root).request(t.Context(), "a", func(string) error { return syscall.EROFS })
		if !errors.Is(err, objstore.ErrRefused) || filepath.Separator == '/' && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a refusal with %s", root, err, want)
		}
	}
	if docs, err := os.ReadFile("../../../../docs/operate/back-up.md"); !strings.Contains(string(docs), line) {
		t.Errorf("docs/operate/back-up.md lacks %s: %v", line, err)
	}
}

func TestOnlyTheEmptyDirectoriesOfColdDataGo(t *testing.T) {
	s, ctx := New(t.TempDir()), t.Context()
	if err := os.Symlink(t.TempDir(), filepath.Join(s.root, "borrowers")); err != nil {
		t.Skip(err)
	}
	err := s.Put(ctx, "borrowers/b", nil)
	for _, name := range []string{"segments/1/a", "borrowers/a", "packs/a"} {
		err = errors.Join(err, s.Put(ctx, name, nil), s.Delete(ctx, name))
	}
	if left, _ := s.List(ctx, ""); err != nil || len(left) != 2 || left[0].Name != "borrowers" || left[1].Name != "packs" {
		t.Errorf("%v are left: %v", left, err)
	}
}
