package permission

import (
	"fmt"
	"slices"

	"galgo"
)

// Change grants and revokes some permissions, and keeps the others. One that is in both lists is revoked. A list may be nil.
type Change struct{ Grant, Revoke *galgo.Permissions }

// Apply returns the changed permissions, sorted, or p itself if nothing changes. It does not modify p.
func (c Change) Apply(p *galgo.Permissions) *galgo.Permissions {
	var b builder
	b.setAll(p, true)
	before := b.result()
	b.setAll(c.Grant, true)
	b.setAll(c.Revoke, false)
	after := b.result()
	if slices.EqualFunc(Grants(before), Grants(after), func(x, y Grant) bool { return slices.Equal(x.Target, y.Target) && slices.Equal(x.Names, y.Names) }) {
		return p
	}
	return after
}

// FromGrants is the inverse of Grants. It accepts abbreviations.
func FromGrants(grants []Grant) (*galgo.Permissions, error) {
	var b builder
	for _, g := range grants {
		if len(g.Target) > int(OnTopic) {
			return nil, fmt.Errorf("a target has %d ids, want at most those of a stream and a topic", len(g.Target))
		}
		if err := b.entry(g.Target).set(g.Names, true); err != nil {
			return nil, err
		}
	}
	return b.result(), nil
}

// builder indexes the entries of permissions, because Set searches them for each target.
type builder struct {
	p       galgo.Permissions
	streams map[uint32]int
	topics  map[[2]uint32]int
}

func (b *builder) entry(on Target) flags {
	if len(on) == 0 {
		return serverFlags(&b.p.Global)
	}
	s := indexed(&b.streams, on[0], &b.p.Streams, galgo.StreamPermissions{StreamID: on[0]})
	if len(on) == 1 {
		return streamFlags(s)
	}
	return topicFlags(indexed(&b.topics, [2]uint32(on), &s.Topics, galgo.TopicPermissions{TopicID: on[1]}))
}

// indexed returns the element of a list that has a key, after it has appended empty if there is none.
func indexed[K comparable, T any](index *map[K]int, key K, list *[]T, empty T) *T {
	if *index == nil {
		*index = map[K]int{}
	}
	if _, ok := (*index)[key]; !ok {
		(*index)[key], *list = len(*list), append(*list, empty)
	}
	return &(*list)[(*index)[key]]
}

func (b *builder) setAll(p *galgo.Permissions, granted bool) {
	for _, g := range Grants(p) {
		f := b.entry(g.Target)
		for _, name := range g.Names {
			*f[Name(name)] = granted
		}
	}
}

func (b *builder) result() *galgo.Permissions {
	p := b.p.Clone()
	Prune(&p)
	p.Sort()
	return &p
}
