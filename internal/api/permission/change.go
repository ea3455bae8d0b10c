package permission

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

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

// Rewriter makes a Change where permissions can only be replaced as a whole: at a server of an earlier release.
type Rewriter struct {
	Read  func() (*galgo.Permissions, error)
	Write func(*galgo.Permissions) error
	// CreatedAt returns the creation time of a stream or topic, or of the user for an empty target. Names and ids are reused.
	CreatedAt func(Target) (uint64, error)
	Now       func() time.Time
	Sleep     func(time.Duration)
}

const (
	rewritesMax = 20
	// A Rewriter waits for settleMin, and settleFactor times as long as its own read and write took, but at most for settleMax.
	settleMin    = 200 * time.Millisecond
	settleFactor = 4
	settleMax    = 2 * time.Second
)

// Run writes the change until it stays. A concurrent writer that has read the earlier permissions overwrites it, so Run
// gives such a writer the time to finish before it looks again. It misses only one that is slower than that.
func (r Rewriter) Run(c Change) error {
	checkUnchanged := r.watchObjects(c)
	for written := 0; ; written++ {
		begun := r.Now()
		old, err := r.Read()
		changed := c.Apply(old)
		switch {
		case err != nil && written > 0:
			return galgo.Errorf(galgo.CodeTransientNotCommitted, "the permissions are written, but cannot be read back: %v", err)
		case err != nil || changed == old:
			return err
		case written == rewritesMax:
			return galgo.Errorf(galgo.CodeError, "concurrent changes have overwritten this one %d times; try again, or upgrade all nodes", written)
		case written > 0:
			if err := checkUnchanged(); err != nil {
				return galgo.Errorf(galgo.CodeError, "a concurrent change has undone this one or a part of it, and it is not repeated: %v; check the user's permissions", err)
			}
		}
		if err := r.Write(changed); err != nil {
			return err
		}
		r.Sleep(min(settleMin+settleFactor*r.Now().Sub(begun), settleMax))
	}
}

// watchObjects returns a check that the user and the targets of the grants are still the ones that they are now.
func (r Rewriter) watchObjects(c Change) (check func() error) {
	targets := []Target{nil}
	for _, g := range Grants(c.Grant) {
		if len(g.Target) > 0 && len(g.Names) > 0 {
			targets = append(targets, g.Target)
		}
	}
	read := func() (times []uint64, _ error) {
		for _, on := range targets {
			at, err := r.CreatedAt(on)
			if err != nil {
				return nil, err
			}
			times = append(times, at)
		}
		return times, nil
	}
	before, unread := read() // The first write needs no right to read the targets.
	return func() error {
		now, err := read()
		if err = cmp.Or(unread, err); err == nil && !slices.Equal(before, now) {
			return errors.New("its user, stream or topic was deleted")
		}
		return err
	}
}
