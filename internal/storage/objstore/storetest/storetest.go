// Package storetest has the conformance test of object stores, and starts S3 servers for tests.
package storetest

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/storage/objstore"
)

// Conform checks the contract of objstore.Store on an empty store.
func Conform(t *testing.T, s objstore.Store) {
	ctx := t.Context()
	expect := func(what string, err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("%s: got %v, want %v", what, err, want)
		}
	}
	list := func(dir string, want ...objstore.Entry) {
		t.Helper()
		if got, err := s.List(ctx, dir); err != nil || !slices.Equal(got, want) {
			t.Fatalf("list %q: got %v, %v, want %v", dir, got, err, want)
		}
	}
	list("")
	_, err := s.Get(ctx, "a/large", 1)
	expect("get in an empty store", err, objstore.ErrNotFound)

	large := make([]byte, 3<<20+1)
	rand.NewChaCha8([32]byte{}).Read(large)
	size := int64(len(large))
	for name, data := range map[string][]byte{"a/large": large, "a/b/empty": nil, "a-b": []byte("x"), "ab/c d+é%20": []byte("yz")} {
		for range 2 { // A retry writes an object again.
			buffer := slices.Clone(data)
			expect("put "+name, s.Put(ctx, name, buffer), nil)
			clear(buffer)
		}
		if got, err := s.Get(ctx, name, int64(len(data))); err != nil || !bytes.Equal(got, data) {
			t.Fatalf("get %s: got %d bytes, %v, want the %d that were put", name, len(got), err, len(data))
		}
	}
	list("", objstore.Entry{Name: "a", Dir: true}, objstore.Entry{Name: "a-b", Size: 1}, objstore.Entry{Name: "ab", Dir: true})
	list("a", objstore.Entry{Name: "b", Dir: true}, objstore.Entry{Name: "large", Size: size})
	list("ab", objstore.Entry{Name: "c d+é%20", Size: 2})
	list("a/none")

	_, err = s.Get(ctx, "a/large", size-1)
	expect("get above the limit", err, objstore.ErrTooLarge)
	for _, r := range [][2]int64{{0, 1}, {0, size}, {size - 1, 1}, {4097, 1 << 20}} {
		b := make([]byte, r[1])
		if err := s.ReadAt(ctx, "a/large", r[0], b[:len(b)/3], b[len(b)/3:]); err != nil || !bytes.Equal(b, large[r[0]:][:r[1]]) {
			t.Fatalf("read %d bytes at %d: %v, or other bytes", r[1], r[0], err)
		}
	}
	for _, offset := range []int64{size - 1, size, size + 1, -1} {
		expect("read beyond the object", s.ReadAt(ctx, "a/large", offset, make([]byte, 2)), objstore.ErrNotFound)
	}
	expect("read in a missing object", s.ReadAt(ctx, "a/none", 0, make([]byte, 1)), objstore.ErrNotFound)

	for _, name := range []string{"a/large", "a/large", "none/none"} {
		expect("delete "+name, s.Delete(ctx, name), nil)
	}
	_, err = s.Get(ctx, "a/large", size)
	expect("get after delete", err, objstore.ErrNotFound)
	list("a", objstore.Entry{Name: "b", Dir: true})

	canceled, cancel := context.WithCancel(ctx)
	cancel()
	expect("put after the context has ended", s.Put(canceled, "late", nil), context.Canceled)
}
