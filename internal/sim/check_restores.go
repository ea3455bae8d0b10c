package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// restoreCheck follows the restores in the metadata. model_imports.go checks their partitions.
type restoreCheck struct {
	w *world

	// These are about the running restore.
	from, earlier *checkedBackup // earlier may be nil
	groups        []vsr.GroupID
	streams       []string // that it has created
	unmounted     int      // Coverage.StoresEmpty before it began

	removed []vsr.GroupID // of all restores that did not complete
}

func streamOf(v *metadata.View, t *metadata.Topic) *metadata.Stream {
	s, _ := v.Stream(galgo.NumericID(t.Stream))
	return s
}

// learn is called when the model has applied an op of a restore.
func (c *restoreCheck) learn(before, after *metadata.View, changes []metadata.Change) {
	was, is := before.Restore(), after.Restore()
	if is.Number > was.Number {
		c.begins(&is)
	}
	for _, change := range changes {
		if change.Kind == metadata.GroupCreated {
			c.groups = append(c.groups, vsr.GroupID(change.Group))
		}
	}
	for s := range after.Streams() {
		if s.CreatedOp == after.Op() {
			c.streams, c.w.history.restored = append(c.streams, s.Name), append(c.w.history.restored, s.Name)
		}
	}
	c.changesNothing(before, after)
	switch {
	case is.Phase == was.Phase:
	case is.Phase == metadata.RestoreDone:
		c.opens(before, &is)
	case is.Phase == metadata.RestoreRemoving && is.Failure != "":
		c.fails(after, &is)
	case !is.Running():
		c.leavesNothing(after)
	}
}

func (c *restoreCheck) begins(r *metadata.Restore) {
	b := c.w.backups
	backup := func(number uint64) *checkedBackup {
		return b.check.backups[archive.ID{Series: archive.SeriesID(r.Series), Number: number}]
	}
	c.from, c.earlier, c.groups, c.streams, c.unmounted = backup(r.Backup), backup(r.Earlier), nil, nil, c.w.cover.StoresEmpty
	if b.store.unmounted != (refusedWrites{}) {
		c.unmounted--
	}
	switch {
	case c.from == nil || c.earlier == nil && r.Earlier > 0:
		c.w.fail("restore", "restore %d uses the backups %d and %d, of which one was never whole", r.Number, r.Earlier, r.Backup)
	case r.Until > 0 && (c.from.Time <= r.Until || c.earlier != nil && c.earlier.Time > r.Until):
		c.w.fail("restore", "restore %d uses the backups %d and %d, which are not on either side of its time", r.Number, r.Earlier, r.Backup)
	}
}

// changesNothing checks that an op leaves the streams and topics alone that the restore has not created.
func (c *restoreCheck) changesNothing(before, after *metadata.View) {
	for s := range before.Streams() {
		if now, ok := after.Stream(galgo.NamedID(s.Name)); ok && now.CreatedOp != s.CreatedOp || !ok && !slices.Contains(c.streams, s.Name) {
			c.w.fail("restore", "op %d replaces or removes stream %s", after.Op(), s.Name)
		}
		for t := range before.Topics(s) {
			if now, err := after.Topic(galgo.NamedID(s.Name), galgo.NamedID(t.Name)); !before.IsRestoring(t) && (err != nil || now.CreatedOp != t.CreatedOp || now.Partitions != t.Partitions) {
				c.w.fail("restore", "op %d changes topic %s in stream %s", after.Op(), t.Name, s.Name)
			}
		}
	}
}

// opens checks the topics of a restore, in the view before they are opened.
func (c *restoreCheck) opens(v *metadata.View, r *metadata.Restore) {
	w := c.w
	w.cover.Restores++
	if r.Until > 0 {
		w.cover.RestoresToATime++
	}
	for t := range v.RestoringTopics() {
		for p := range v.Partitions(t) {
			if w.model.group(vsr.GroupID(p.Group)).imports.ended == 0 {
				w.fail("restore", "op %d opens topic %s, but group %d is not imported", v.Op()+1, t.Name, p.Group)
				return
			}
		}
		c.checkCommits(v, t, r)
	}
	if r.Whole() {
		c.checkWhole(v)
	}
	w.backups.restores.opened()
}

// sourceTopic returns the topic of a backup that has the name which a restored one had, or nil. b may be nil.
func sourceTopic(b *checkedBackup, v *metadata.View, t *metadata.Topic) *metadata.Topic {
	if b == nil {
		return nil
	}
	r, stream, topic := v.Restore(), streamOf(v, t).Name, t.Name
	if !r.Whole() {
		stream = r.Stream
	}
	if r.Topic != "" {
		topic = r.Topic
	}
	source, err := b.view.Topic(galgo.NamedID(stream), galgo.NamedID(topic))
	if err != nil || b.view.IsRestoring(source) {
		return nil
	}
	return source
}

// topicCommit identifies a commit within its topic.
type topicCommit struct {
	group     string
	partition uint32
}

// commitsOf returns the next offsets of the coordinated groups of a topic, which may be nil.
func commitsOf(v *metadata.View, t *metadata.Topic) map[topicCommit]int64 {
	all := map[topicCommit]int64{}
	for key, o := range commitsIn(v) { // order-free: it fills a map
		if t != nil && key.stream == t.Stream && key.topic == t.ID && key.partition < t.Partitions {
			all[topicCommit{key.name, key.partition}] = o.Next
		}
	}
	return all
}

// checkCommits compares the offsets that the metadata keeps for a topic with the backup. For a point in time each is
// that of the earlier backup, or else the first offset.
func (c *restoreCheck) checkCommits(v *metadata.View, t *metadata.Topic, r *metadata.Restore) {
	got := commitsOf(v, t)
	if r.Until == 0 {
		want := commitsOf(c.from.view, sourceTopic(c.from, v, t))
		for key, next := range want { // order-free: the entries are independent.
			if p, ok := v.Partition(t, key.partition); ok {
				want[key] = c.w.model.group(vsr.GroupID(p.Group)).imports.restoredCommit(next)
			}
		}
		if !maps.Equal(got, want) {
			c.w.fail("restore", "topic %s has the commits %v, and its backup %v", t.Name, got, want)
		}
		return
	}
	for p := range v.Partitions(t) {
		g := c.w.model.group(vsr.GroupID(p.Group))
		var want map[topicCommit]int64
		if source := g.imports.committed; source != nil {
			topic, _ := c.earlier.view.TopicOf(source)
			want = commitsOf(c.earlier.view, topic)
		}
		for key, next := range got { // order-free: any wrong one fails the run in the same way
			if earlier, ok := want[key]; key.partition == p.ID && (ok && next != g.imports.restoredCommit(earlier) || !ok && uint64(next) > g.imports.first) {
				c.w.fail("restore", "partition %d of topic %s has the commits %v, and the earlier backup %v", p.ID, t.Name, got, want)
			}
		}
	}
}

// checkWhole checks that a whole restore has all streams, topics, groups and users of its backup, with their ids.
func (c *restoreCheck) checkWhole(v *metadata.View) {
	if got, want := describeCatalog(v, false), describeCatalog(c.from.view, true); got != want {
		c.w.fail("restore", "the cluster has %s, and its backup %s", got, want)
	}
}

func describeCatalog(v *metadata.View, onlyComplete bool) string {
	var b strings.Builder
	for s := range v.Streams() {
		fmt.Fprintf(&b, "stream %d %s; ", s.ID, s.Name)
		for t := range v.Topics(s) {
			if onlyComplete && v.IsRestoring(t) {
				continue
			}
			fmt.Fprintf(&b, "topic %d %s with %d partitions, %v; ", t.ID, t.Name, t.Partitions, t.Options.Durability() == schema.DurabilityMemory)
			for g := range v.ConsumerGroups(t) {
				fmt.Fprintf(&b, "group %d %s; ", g.ID, g.Name)
			}
		}
	}
	for u := range v.Users() {
		if u.ID != metadata.RootUser {
			fmt.Fprintf(&b, "user %d %s %s %t %+v with %d tokens; ", u.ID, u.Name, u.PasswordHash, u.Active, u.Permissions, u.Tokens)
		}
	}
	return b.String()
}

// fails checks that a restore fails only if its stream was deleted, its name or a version of a schema was taken, or the store has
// lost or spoiled an object, and that it names the cause.
func (c *restoreCheck) fails(v *metadata.View, r *metadata.Restore) {
	store := c.w.backups.store
	objects := c.from.objects
	if c.earlier != nil {
		objects = slices.Concat(objects, c.earlier.objects)
	}
	switch _, exists := v.Stream(galgo.NamedID(r.AsStream)); {
	case !r.Whole() && !exists && strings.Contains(r.Failure, fmt.Sprintf("stream %q was deleted", r.AsStream)):
	case !r.Whole() && strings.Contains(r.Failure, galgo.CodeTopicNameAlreadyExists.String()): // A client has taken the name since.
	case !r.Whole() && r.Topic == "" && r.Batches == 0 && strings.Contains(r.Failure, galgo.CodeStreamNameAlreadyExists.String()): // The restore has created none.
	case c.w.schemas.explains(r.Failure):
	case !strings.Contains(r.Failure, archive.SeriesID(r.Series).String()+"/"):
		c.w.fail("restore", "restore %d fails, and names no object: %s", r.Number, r.Failure)
	case slices.ContainsFunc(objects, func(name string) bool { return store.deleted[name] }):
		// The backup can expire between the check of its objects and the op that begins the restore.
	case !store.spoilsReads && c.w.cover.StoresEmpty-c.unmounted < 2: // A second loss of the mount can hide an object from both reads.
		c.w.fail("restore", "restore %d fails, although the store has its backup: %s", r.Number, r.Failure)
	}
}

func (c *restoreCheck) leavesNothing(v *metadata.View) {
	c.w.cover.RestoresRemoved++
	c.removed = append(c.removed, c.groups...)
	if i := slices.IndexFunc(c.groups, c.w.model.exists); i >= 0 {
		c.w.fail("restore", "restore %d has not completed, but leaves group %d", v.Restore().Number, c.groups[i])
	}
	for _, name := range c.streams {
		if _, ok := v.Stream(galgo.NamedID(name)); ok {
			c.w.fail("restore", "restore %d has not completed, but leaves stream %s", v.Restore().Number, name)
		}
	}
}

// leavesNoFiles checks the disks of a cluster that has converged.
func (c *restoreCheck) leavesNoFiles() {
	for _, n := range c.w.nodes {
		for _, name := range n.disk.Names() {
			left := slices.ContainsFunc(c.removed, func(g vsr.GroupID) bool { return strings.HasPrefix(name, segment.Dir(uint64(g))+"/") })
			if left && !c.w.excused(excuseLeftFile, n.faulted) {
				c.w.fail("restore", "%v still has %s, of a restore that has not completed", n, name)
			}
		}
	}
}
