package restore

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
)

// timeline says which streams, topics and partitions are restored: those of one backup, or those that existed at a point
// in time between two. A backup knows when something was created, but not when it was deleted. So all that the earlier
// backup has counts, unless something that was created in time has taken its id or name.
type timeline struct {
	from    *contents
	earlier *contents // may be nil
	until   uint64    // 0 for all of from
}

func readTimeline(ctx context.Context, store objstore.Store, series *archive.Series, s *metadata.RestoreSource) (t timeline, err error) {
	t.until = s.Until
	if t.from, err = readContents(ctx, store, series, s.Backup); err == nil && s.Earlier != 0 {
		t.earlier, err = readContents(ctx, store, series, s.Earlier)
	}
	return t, err
}

// versions is an object in the earlier backup and in the later one. One of them may be nil.
type versions[T any] struct {
	earlier, from *T
	name          string // that it had at the point in time
}

// first returns the version whose properties are restored.
func (v versions[T]) first() *T { return cmp.Or(v.earlier, v.from) }

// identity tells an object from the others that have had its id.
type identity struct {
	id        uint32
	createdAt uint64
	name      string
}

// match pairs the objects of both backups, and returns them by id. Either sequence may be nil.
func match[T any](until uint64, earlier, from iter.Seq[*T], identify func(*T) identity) (list []versions[T]) {
	byID, taken := make(map[uint32]versions[T]), make(map[string]bool)
	if earlier != nil {
		for o := range earlier {
			byID[identify(o).id] = versions[T]{earlier: o, name: identify(o).name}
		}
	}
	if from != nil {
		for o := range from {
			now := identify(o)
			if v, ok := byID[now.id]; ok && identify(v.earlier).createdAt == now.createdAt {
				v.from = o
				byID[now.id] = v
			} else if until == 0 || now.createdAt <= until {
				byID[now.id], taken[now.name] = versions[T]{from: o, name: now.name}, true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		v := byID[id]
		if v.earlier != nil && v.name != "" && taken[v.name] { // It had been renamed or deleted by then.
			if v.from == nil {
				continue
			}
			v.name = identify(v.from).name
		}
		list = append(list, v)
	}
	return list
}

// of returns versions.first, and the backup that has it.
func of[T any](t timeline, v versions[T]) (*contents, *T) {
	if v.earlier != nil {
		return t.earlier, v.earlier
	}
	return t.from, v.from
}

// children returns the objects that belong to a parent, or nil if a backup lacks it.
func children[P, T any](c *contents, parent *P, list func(*contents, *P) iter.Seq[*T]) iter.Seq[*T] {
	if parent == nil {
		return nil
	}
	return list(c, parent)
}

func (t timeline) streams() []versions[metadata.Stream] {
	var earlier iter.Seq[*metadata.Stream]
	if t.earlier != nil {
		earlier = t.earlier.Streams()
	}
	return match(t.until, earlier, t.from.Streams(), func(s *metadata.Stream) identity { return identity{s.ID, s.CreatedAt, s.Name} })
}

func (t timeline) topics(s versions[metadata.Stream]) []versions[metadata.Topic] {
	return match(t.until, children(t.earlier, s.earlier, (*contents).completeTopics), children(t.from, s.from, (*contents).completeTopics),
		func(t *metadata.Topic) identity { return identity{t.ID, t.CreatedAt, t.Name} })
}

func (t timeline) partitions(topic versions[metadata.Topic]) []versions[metadata.Partition] {
	return match(t.until, children(t.earlier, topic.earlier, (*contents).Partitions), children(t.from, topic.from, (*contents).Partitions),
		func(p *metadata.Partition) identity { return identity{id: p.ID, createdAt: p.CreatedAt} })
}

// consumerGroups also returns the groups that were created after the point in time, because no backup says when that was.
func (t timeline) consumerGroups(topic versions[metadata.Topic]) (list []versions[metadata.ConsumerGroup]) {
	if topic.earlier != nil {
		for g := range t.earlier.ConsumerGroups(topic.earlier) {
			v := versions[metadata.ConsumerGroup]{earlier: g, name: g.Name}
			if topic.from != nil {
				v.from, _ = t.from.ConsumerGroup(topic.from, galgo.NamedID(g.Name))
			}
			list = append(list, v)
		}
	}
	if topic.from != nil {
		for g := range t.from.ConsumerGroups(topic.from) {
			if topic.earlier != nil {
				if _, known := t.earlier.ConsumerGroup(topic.earlier, galgo.NamedID(g.Name)); known {
					continue
				}
			}
			list = append(list, versions[metadata.ConsumerGroup]{from: g, name: g.Name})
		}
	}
	return list
}

// completeTopics leaves out the topics that were themselves being restored when the backup was made.
func (c *contents) completeTopics(s *metadata.Stream) iter.Seq[*metadata.Topic] {
	return slices.Values(slices.DeleteFunc(slices.Collect(c.Topics(s)), c.IsRestoring))
}
