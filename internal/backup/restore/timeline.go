package restore

import (
	"cmp"
	"context"
	"fmt"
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
	from    *Contents
	earlier *Contents // may be nil
	until   uint64    // 0 for all of from
}

func readTimeline(ctx context.Context, store objstore.Store, series *archive.Series, s *metadata.RestoreSource) (t timeline, err error) {
	if s.Encrypted && !series.Encrypted() {
		return t, fmt.Errorf("the marker of series %v: %w: the series was encrypted when the restore began, and no longer is", series.ID(), archive.ErrCorrupt)
	}
	manifest := func(number uint64) (*archive.Manifest, error) {
		m, err := archive.ReadManifest(ctx, store, archive.ID{Series: series.ID(), Number: number})
		return &m, err
	}
	var c choice
	if c.from, err = manifest(s.Backup); err == nil && s.Earlier != 0 {
		c.earlier, err = manifest(s.Earlier)
	}
	if err != nil {
		return t, err
	}
	return c.read(ctx, series, s.Until)
}

// versions is an object in the earlier backup and in the later one. One of them may be nil.
type versions[T any] struct {
	earlier, from *T
	// name is the one that it is restored under, unless the request has another. The next two are those in the backups.
	name, earlierName, laterName string
	// replaced means that it was deleted, and that another object which existed at the point in time has got its name.
	replaced bool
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
	byID, earlierID := make(map[uint32]versions[T]), make(map[string]uint32)
	var taken []string
	if earlier != nil {
		for o := range earlier {
			then := identify(o)
			byID[then.id], earlierID[then.name] = versions[T]{earlier: o, name: then.name, earlierName: then.name}, then.id
		}
	}
	if from != nil {
		for o := range from {
			now := identify(o)
			if v, ok := byID[now.id]; ok && identify(v.earlier).createdAt == now.createdAt {
				v.from, v.laterName = o, now.name
				byID[now.id] = v
			} else if until == 0 || now.createdAt <= until {
				byID[now.id], taken = versions[T]{from: o, name: now.name, laterName: now.name}, append(taken, now.name)
			}
		}
	}
	// An object whose name was taken counts as deleted or renamed by then, and its new name may be that of a third one.
	for i := 0; i < len(taken); i++ {
		id, ok := earlierID[taken[i]]
		switch v := byID[id]; {
		case !ok || taken[i] == "" || v.earlier == nil:
		case v.from == nil:
			v.replaced = true
			byID[id] = v
		default:
			v.name = v.laterName
			byID[id], taken = v, append(taken, v.name)
		}
		delete(earlierID, taken[i])
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		list = append(list, byID[id])
	}
	return list
}

// selectByName returns the stream or topic that has a name in either backup, or all that are restored if name is empty.
// No backup says when something was renamed, so it refuses a name that has passed from one to another.
func selectByName[T any](all []versions[T], kind, name string, source *metadata.RestoreSource) ([]versions[T], error) {
	if name == "" {
		return slices.DeleteFunc(all, func(v versions[T]) bool { return v.replaced }), nil
	}
	found := slices.DeleteFunc(all, func(v versions[T]) bool { return v.earlierName != name && v.laterName != name })
	if len(found) < 2 {
		return found, nil
	}
	if found[0].earlierName != name {
		slices.Reverse(found)
	}
	way := func(otherName string, backup uint64) string {
		if otherName == "" {
			return fmt.Sprintf("use --backup %d without --at", backup)
		}
		return fmt.Sprintf("give its other name %q, or use --backup %d without --at", otherName, backup)
	}
	return nil, invalidf("the name %q is that of one %s in backup %d and of another in backup %d, and no backup says which of them had it at that time; "+
		"for the first %s; for the second %s", name, kind, source.Earlier, source.Backup, way(found[0].laterName, source.Earlier), way(found[1].earlierName, source.Backup))
}

// of returns versions.first, and the backup that has it.
func of[T any](t timeline, v versions[T]) (*Contents, *T) {
	if v.earlier != nil {
		return t.earlier, v.earlier
	}
	return t.from, v.from
}

// children returns the objects that belong to a parent, or nil if a backup lacks it.
func children[P, T any](c *Contents, parent *P, list func(*Contents, *P) iter.Seq[*T]) iter.Seq[*T] {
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
	return match(t.until, children(t.earlier, s.earlier, (*Contents).CompleteTopics), children(t.from, s.from, (*Contents).CompleteTopics),
		func(t *metadata.Topic) identity { return identity{t.ID, t.CreatedAt, t.Name} })
}

func (t timeline) partitions(topic versions[metadata.Topic]) []versions[metadata.Partition] {
	return match(t.until, children(t.earlier, topic.earlier, (*Contents).Partitions), children(t.from, topic.from, (*Contents).Partitions),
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

// hasFinished is false for a stream that had nothing but what was being restored. An older backup then has its topics.
func (t timeline) hasFinished(s versions[metadata.Stream]) bool {
	backup, stream := of(t, s)
	return !backup.IsRestoringStream(stream) || len(t.topics(s)) > 0
}
