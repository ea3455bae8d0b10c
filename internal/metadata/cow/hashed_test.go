package cow

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

type named struct {
	name string
	size int
}

func (n named) Key() string { return n.name }

// All names have one of three hashes, of which the highest makes the search for a slot wrap around.
func TestHashedAgainstAMap(t *testing.T) {
	usual := hashOf
	defer func() { hashOf = usual }()
	hashOf = func(name string) uint64 { return uint64(name[0]%3) - 1 }
	names := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i"}
	rapid.Check(t, func(t *rapid.T) {
		type version struct {
			h    Hashed[named]
			want map[string]named
		}
		now := version{NewHashed(func(n named) int { return n.size }), map[string]named{}}
		var kept []version
		for size := range rapid.IntRange(1, 60).Draw(t, "steps") {
			v := named{rapid.SampledFrom(names).Draw(t, "name"), size}
			if rapid.IntRange(0, 2).Draw(t, "puts") > 0 {
				old := Put(&now.h, v)
				if old != now.want[v.name] {
					t.Fatalf("%v replaces %v, want %v", v, old, now.want[v.name])
				}
				now.want[v.name] = v
			} else {
				Remove(&now.h, v.name)
				delete(now.want, v.name)
			}
			kept = append(kept, version{CloneHashed(now.h), maps.Clone(now.want)})
		}
		for i, k := range kept {
			var got, want []named
			size := 0
			for _, name := range names {
				v, found := Find(&k.h, name)
				if v != k.want[name] || found != (v.name != "") {
					t.Fatalf("version %d has %v, %t, want %v", i, v, found, k.want[name])
				}
				if found {
					want, size = append(want, v), size+v.size
				}
			}
			ByName(&k.h, func(v named) bool { got = append(got, v); return true })
			if !slices.Equal(got, want) || Count(&k.h) != len(want) || TotalSize(&k.h) != size {
				t.Fatalf("version %d lists %v, and counts %d of size %d; want %v", i, got, Count(&k.h), TotalSize(&k.h), want)
			}
		}
	})
}
