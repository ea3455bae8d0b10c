package metadata

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"unicode/utf8"

	"galgo"
	"galgo/internal/api/longname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// copiedGroupsMax is the charge of all groups up to which mirrors may add to it. They leave as much as one user would.
const copiedGroupsMax = quotaBytes / 2

var errCopiedGroupsFull = mirrorExceeds(GroupStateFull, LimitCoordinatedGroupBytes, copiedGroupsMax)

func (g *ConsumerGroup) isCopied() bool { return g.Subscription != nil && g.Subscription.Copied }

func (s *state) copiedGroups(e *mirrors.Topic) []*ConsumerGroup {
	t, _ := s.topicOfMirror(e)
	return slices.DeleteFunc(slices.Collect(s.groups.ConsumerGroups(t)), func(g *ConsumerGroup) bool { return !g.isCopied() })
}

// CopiedGroups returns the sorted names of the groups that have copied commits in the following topics of a mirror.
func (v *View) CopiedGroups(mirror uint64) (names []string) {
	for e := range v.s.mirrors.Topics(mirror) {
		if isFollowing(e) {
			for _, g := range v.s.copiedGroups(e) {
				names = append(names, g.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// groupForCopy returns the group of a name in a partition's topic, which may be nil, or why it takes no copied commits (M11).
func (s *state) groupForCopy(p *Partition, name string) (_ *ConsumerGroup, conflict string) {
	t, _ := s.catalog.TopicOf(p)
	switch g, exists := s.groups.ConsumerGroup(t, galgo.NamedID(name)); {
	case exists && g.MemberCount() > 0:
		conflict = "it has members here in topic %q; stop them"
	case exists && !g.isCopied():
		conflict = "it was created here or has committed here in topic %q; delete it here to have it copied again"
	case !exists && t.NextConsumerGroup >= ConsumerGroupsMax:
		conflict = "topic %q has used up its ids for consumer groups; delete the topic here to have it copied again"
	default:
		return g, ""
	}
	return nil, fmt.Sprintf(conflict, s.authorizer().nameOf(t))
}

// copiedOffset has no leader epoch, since those of the source mean nothing here (M16).
func copiedOffset(p *Partition, c *mirrors.Commit) schema.CommittedOffset {
	return schema.CommittedOffset{Partition: p.ID, Next: p.FromMonotonicOffset(int64(min(c.Offset, math.MaxInt64))), Epoch: NoEpoch, Text: c.Text}
}

func (s *state) putCopiedCommits(m *mirrors.Mirror, commits []mirrors.Commit) error {
	charged, byName := s.coordinated.quota.total, map[string][]mirrors.Commit{}
	for _, c := range commits {
		if p, ok := s.followingPartition(m.ID, c.Group); ok {
			if _, conflict := s.groupForCopy(p, c.Name); conflict == "" {
				byName[c.Name] = append(byName[c.Name], c)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		s.putCopiedGroup(name, byName[name], m.Creator)
	}
	if s.coordinated.quota.total > max(charged, copiedGroupsMax) {
		return errCopiedGroupsFull
	}
	return nil
}

// putCopiedGroup gives the group no owner, so that its own program can take it.
func (s *state) putCopiedGroup(name string, commits []mirrors.Commit, payer schema.Actor) {
	e := subscriptionEdit{s: s, name: name}
	for _, c := range commits {
		p, _ := s.catalog.PartitionOf(c.Group)
		g := e.groupIn(p)
		if g == nil {
			continue
		}
		k := e.of(g)
		if c.Forget {
			k.forget(p.ID)
		} else {
			k.store(copiedOffset(p, &c))
		}
		k.Copied = true
	}
	e.finish()
	k := CoordinatedGroup{Name: name, Version: s.applied}
	if old, ok := cow.Find(&s.coordinated.records, name); ok { // It keeps its version, or each copy would fence its members in other topics.
		k = *old
	}
	k.Used = s.timestamp
	s.putCoordinatedAs(&k, payer.Born)
	s.removeIfEmpty(name)
}

// DiffCommits returns the changes after which the copied commits in those of the topics that are following equal the source's,
// and the groups for which that is impossible. Both are sorted by the group's name. The unread groups keep their commits.
func (v *View) DiffCommits(topics []*mirrors.Topic, source []mirrors.Commit, unread ...mirrors.Conflict) (changes []mirrors.Commit, conflicts []mirrors.Conflict) {
	wanted := v.s.wantedCommits(topics, source)
	for _, c := range unread {
		delete(wanted, longname.Stored(c.Group))
	}
	room := copiedGroupsMax - int(min(v.s.coordinated.quota.total, copiedGroupsMax))
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		changed, growth, conflict := v.s.diffGroup(name, wanted[name])
		if growth > room {
			conflict = fmt.Sprintf("it would exceed the limit %s; delete groups that are not needed", LimitCoordinatedGroupBytes)
		} else {
			changes, room = append(changes, changed...), room-growth
		}
		if conflict != "" {
			conflicts = append(conflicts, mirrors.Conflict{Group: name, Reason: conflict})
		}
	}
	conflicts = append(conflicts, unread...)
	slices.SortStableFunc(conflicts, func(a, b mirrors.Conflict) int { return cmp.Compare(a.Group, b.Group) })
	return changes, conflicts
}

// wantedCommits returns the source's commits by name and partition, and a Forget for each other one that was copied.
func (s *state) wantedCommits(topics []*mirrors.Topic, source []mirrors.Commit) map[string]map[uint64]mirrors.Commit {
	wanted, selected := map[string]map[uint64]mirrors.Commit{}, map[*mirrors.Topic]bool{}
	want := func(c mirrors.Commit) {
		if wanted[c.Name] == nil {
			wanted[c.Name] = map[uint64]mirrors.Commit{}
		}
		wanted[c.Name][c.Group] = c
	}
	for _, e := range topics {
		if e = s.mirrors.Resolve(e.Mirror, e.Ref()); !isFollowing(e) {
			continue
		}
		selected[e] = true
		for _, g := range s.copiedGroups(e) {
			for _, o := range g.Subscription.Offsets {
				if p, ok := s.catalog.PartitionAt(g.Stream, g.Topic, o.Partition); ok && g.MemberCount() == 0 {
					want(mirrors.Commit{Name: g.Name, Group: p.Group, Forget: true})
				}
			}
		}
	}
	for _, c := range source {
		if _, e := s.mirroredPartition(c.Group); selected[e] && !c.Forget {
			c.Name = longname.Stored(c.Name)
			want(c)
		}
	}
	return wanted
}

// diffGroup also returns an upper bound of the bytes by which the changes raise the group's charge.
func (s *state) diffGroup(name string, wanted map[uint64]mirrors.Commit) (changes []mirrors.Commit, growth int, conflict string) {
	if name == "" || !utf8.ValidString(name) {
		return nil, 0, "its name is empty or not UTF-8; give its program another group"
	}
	for q := range s.queues.Named(name) {
		if q.ShareGroup {
			return nil, 0, "a share group here has its name; delete that"
		}
	}
	newIn := map[topicKey]bool{}
	for _, group := range slices.Sorted(maps.Keys(wanted)) {
		c := wanted[group]
		p, _ := s.catalog.PartitionOf(group)
		g, why := s.groupForCopy(p, name)
		if len(c.Text) > schema.CommitTextMax {
			why = fmt.Sprintf("the metadata of a commit has %d bytes, and at most %d can be stored; set its offsets by hand", len(c.Text), schema.CommitTextMax)
		}
		if conflict = cmp.Or(conflict, why); why != "" {
			continue
		}
		old, had := schema.CommittedOffset{}, false
		if g == nil {
			newIn[keyOfTopic(p.Stream, p.Topic)] = true
		} else if old, had = g.Subscription.Offset(p.ID); had && !c.Forget && old == copiedOffset(p, &c) {
			continue
		}
		changes, growth = append(changes, c), growth+max(len(c.Text)-len(old.Text), 0)
		if !had {
			growth += stored.CommittedOffsetSizeMin
		}
	}
	return changes, growth + len(newIn)*chargeMin, conflict
}
