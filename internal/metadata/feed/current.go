package feed

import (
	"cmp"
	"iter"
	"slices"

	"galgo/internal/metadata"
)

// readItems fills a page of a scan whose anchor is p.Next.
func (s *Snapshot) readItems(p *Page, q *Query, bytesMax int) {
	var from PageToken
	if q.Token != nil {
		from = *q.Token
	}
	next := PageToken{anchor: *p.Next, head: s.head, groups: q.Groups}
	for g := range q.Groups.all() {
		if g < from.group {
			continue
		}
		if g > from.group {
			from.last = key{}
		}
		for k, found := range scan(s.view, g, from.last) {
			if g == from.group && !from.last.before(k) {
				continue
			}
			if !p.take(&found, q.Limit, bytesMax) {
				p.Token = &next
				return
			}
			p.Items, next.group, next.last = append(p.Items, Item{g, found}), g, k
		}
	}
}

func (k key) before(other key) bool {
	return cmp.Or(slices.Compare(k.ids[:], other.ids[:]), cmp.Compare(k.name, other.name)) < 0
}

func keyOf(ids ...uint32) (k key) {
	copy(k.ids[:], ids)
	return k
}

// scan yields the items of a group in the order of their keys. It begins at the key from, or shortly before it.
func scan(v *metadata.View, g Group, from key) iter.Seq2[key, subject] {
	id := from.ids
	switch g {
	case Streams:
		return items(v.ScanStreams(id[0]), func(s *metadata.Stream) (key, subject) { return keyOf(s.ID), subject{stream: s} })
	case Topics, Partitions:
		return items(v.ScanTopics(id[0], id[1]), func(t *metadata.Topic) (key, subject) {
			return keyOf(t.Stream, t.ID), topicSubject(v, t)
		})
	case ConsumerGroups:
		return items(v.ScanConsumerGroups(id[0], id[1], id[2]), func(g *metadata.ConsumerGroup) (key, subject) {
			return keyOf(g.Stream, g.Topic, g.ID), groupSubject(v, g)
		})
	case Members:
		return scanMembers(v, from)
	case Users:
		return items(v.ScanUsers(id[0]), func(u *metadata.User) (key, subject) { return keyOf(u.ID), userSubject(u) })
	case Tokens:
		return items(v.ScanTokens(id[0], from.name), func(t *metadata.Token) (key, subject) {
			return key{[4]uint32{t.User}, t.Name}, tokenSubject(userAt(v, t.User), t)
		})
	}
	return scanSessions(v, from)
}

func items[T any](all iter.Seq[T], as func(T) (key, subject)) iter.Seq2[key, subject] {
	return func(yield func(key, subject) bool) {
		all(func(v T) bool { return yield(as(v)) })
	}
}

func scanMembers(v *metadata.View, from key) iter.Seq2[key, subject] {
	return func(yield func(key, subject) bool) {
		for g := range v.ScanConsumerGroups(from.ids[0], from.ids[1], from.ids[2]) {
			for i := range g.Members {
				m := &g.Members[i]
				s := groupSubject(v, g).withMember(m)
				s.partitions = slices.Sorted(slices.Values(m.Partitions))
				if !yield(keyOf(g.Stream, g.Topic, g.ID, m.ID), s) {
					return
				}
			}
		}
	}
}

func scanSessions(v *metadata.View, from key) iter.Seq2[key, subject] {
	return func(yield func(key, subject) bool) {
		for c := range v.ScanClients(from.ids[0]) {
			if isShown(c) && !yield(keyOf(c.Slot), sessionSubject(userAt(v, c.User), c)) {
				return
			}
		}
	}
}
