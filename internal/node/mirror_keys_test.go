package node

import (
	"errors"
	"slices"
	"testing"

	"galgo/internal/metadata/mirrors"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

// goldenSealed is "password", sealed for the secret "old".
const goldenSealed = "AQEAAQIDBAUGBwgJCgtP0Xz/4VnSXSZtzLWzqnAdmfwvzTKsi+/+SbNYRMlh3AMG1LkOy/sHW6fygpzLpt8AAQIDBAUGBwgJCgs3Y6VosoqwfwHxV70orZCjcGAmwzitjWk="

func clusterKeys(d disk.Disk, s *secrets) *mirrorKeys {
	n := &Node{cluster: new(cluster)}
	n.cfg.Cluster.Auth.Enabled = true
	n.cluster.secrets.Store(s)
	return newMirrorKeys(n, d)
}

func resealed(t *testing.T, k *mirrorKeys, sealed string, wantOutdated bool) string {
	t.Helper()
	plain, outdated, err := k.Open(sealed)
	if string(plain) != "password" || outdated != wantOutdated || err != nil {
		t.Fatalf("opened %q, outdated %v, %v", plain, outdated, err)
	}
	if sealed, err = k.Seal(plain); err != nil {
		t.Fatal(err)
	}
	return sealed
}

func TestMirrorKeysSurviveGrowth(t *testing.T) {
	first, second := memdisk.New(memdisk.Options{}), memdisk.New(memdisk.Options{})
	sealed, _ := newMirrorKeys(new(Node), first).Seal([]byte("password"))
	resealed(t, newMirrorKeys(new(Node), first), sealed, false)
	if _, _, err := newMirrorKeys(new(Node), second).Open(sealed); !errors.Is(err, errNoMirrorKey) {
		t.Fatalf("another node: %v", err)
	}
	if _, err := clusterKeys(first, &secrets{}).Seal(nil); !errors.Is(err, errNoSecret) {
		t.Fatalf("without a secret: %v", err)
	}
	sealed = resealed(t, clusterKeys(first, &secrets{own: "old"}), sealed, true)
	resealed(t, clusterKeys(second, &secrets{own: "old"}), sealed, false)
}

func TestMirrorKeyFileGoesOnceUnused(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	sealed, _ := newMirrorKeys(new(Node), d).Seal([]byte("password"))
	k := clusterKeys(d, &secrets{own: "old"})
	for _, needed := range []bool{true, false} {
		err := k.removeUnusedFile(slices.Values([]*mirrors.Mirror{{}, {Sealed: goldenSealed}, {Sealed: sealed}}))
		if err != nil || k.hasFile() != needed {
			t.Fatalf("that the file exists is %t, want %t: %v", k.hasFile(), needed, err)
		}
		sealed = resealed(t, clusterKeys(d, &secrets{own: "old"}), sealed, needed)
	}
}

func TestMirrorKeysSurviveRotation(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	both := resealed(t, clusterKeys(d, &secrets{"old", "new"}), goldenSealed, true)
	resealed(t, clusterKeys(d, &secrets{own: "old"}), both, true)
	resealed(t, clusterKeys(d, &secrets{"new", "old"}), both, false)
	last := resealed(t, clusterKeys(d, &secrets{own: "new"}), both, true)

	s := secrets{own: "old"}
	if _, _, err := clusterKeys(d, &s).Open(last); err == nil {
		t.Fatal("the dropped secret still opens them")
	}
	running := clusterKeys(d, &s)
	s.own = "new"
	resealed(t, running, goldenSealed, true)
}

func FuzzMirrorKeys(f *testing.F) {
	f.Add(goldenSealed)
	f.Add(goldenSealed[:40])
	k := clusterKeys(memdisk.New(memdisk.Options{}), &secrets{own: "old"})
	f.Fuzz(func(t *testing.T, sealed string) {
		if plain, _, err := k.Open(sealed); err == nil && string(plain) != "password" {
			t.Fatalf("opened %q", plain)
		}
	})
}
