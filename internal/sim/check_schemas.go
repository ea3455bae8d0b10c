package sim

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
	"galgo/internal/vsr"
)

// avroRecord is a schema of the workload, with its own rules of compatibility.
type avroRecord struct {
	Type   string      `json:"type"`
	Name   string      `json:"name"`
	Fields []avroField `json:"fields"`
}

type avroField struct {
	Name    string `json:"name"`
	Type    string `json:"type"` // int or long
	Default *int   `json:"default,omitempty"`
}

// mark returns the name of the first field, which no other schema has.
func (r avroRecord) mark() string { return r.Fields[0].Name }

func (r avroRecord) String() string {
	text, _ := json.Marshal(r) // It has only strings and numbers.
	return string(text)
}

func (r avroRecord) reads(writer avroRecord) bool {
	return !slices.ContainsFunc(r.Fields, func(f avroField) bool {
		i := slices.IndexFunc(writer.Fields, func(written avroField) bool { return written.Name == f.Name })
		return i < 0 && f.Default == nil || i >= 0 && f.Type == "int" && writer.Fields[i].Type == "long"
	})
}

type schemaID struct {
	context string
	id      uint32
}

type schemaVersion struct {
	name       subjects.Name
	number, id uint32
}

func versionOf(v *subjects.Version) schemaVersion { return schemaVersion{v.Name, v.Number, v.ID} }

func versionsIn(view *metadata.View) (all []*subjects.Version) {
	for s := range view.Registry().SubjectsFrom(subjects.Name{}, subjects.WithDeleted) {
		all = slices.AppendSeq(all, view.Registry().Versions(s.Name, 0, subjects.WithDeleted))
	}
	return all
}

func hasVersion(view *metadata.View, v *subjects.Version) bool {
	there, err := view.Registry().Version(v.Name, v.Number, subjects.WithDeleted)
	return err == nil && there.ID == v.ID
}

type acknowledgedVersion struct {
	schemaVersion
	record avroRecord
}

// schemaCheck follows the schema registry in the log, and compares it with what clients were told.
type schemaCheck struct {
	w *world

	given        map[schemaID]subjects.Hash // also by the cluster whose backup this one has restored
	logged       map[schemaVersion]string   // the marks
	removed      map[schemaVersion]bool
	removedIDs   map[uint32]bool // during the last restore
	acknowledged []acknowledgedVersion
	// effects says for each request whether it has had an effect, or was refused. A registration is known by its mark, and a
	// deletion by the op that it has seen.
	effects map[string]bool
}

func newSchemaCheck(w *world) *schemaCheck {
	return &schemaCheck{
		w: w, given: map[schemaID]subjects.Hash{}, logged: map[schemaVersion]string{}, removed: map[schemaVersion]bool{}, removedIDs: map[uint32]bool{}, effects: map[string]bool{},
	}
}

// inherit leaves out the contexts of restores, which give no ids.
func (c *schemaCheck) inherit(lost *schemaCheck) {
	for _, v := range lost.acknowledged {
		id := schemaID{v.name.Context, v.id}
		c.given[id] = lost.given[id]
	}
}

func (c *schemaCheck) parse(s *subjects.Schema) (r avroRecord) {
	if err := json.Unmarshal([]byte(s.Text), &r); err != nil {
		c.w.fail("schemas", "schema %d is %s: %v", s.ID, s.Text, err)
	}
	return r
}

// learn is called when the model has applied an op of the metadata.
func (c *schemaCheck) learn(p *vsr.Prepare, before, after *metadata.View) {
	if was, is := before.Restore(), after.Restore(); is.Number > was.Number {
		clear(c.removedIDs)
	} else if is.Phase == metadata.RestoreDone && was.Phase != is.Phase {
		c.checkRestored(before, c.w.backups.restores.check.from)
	}
	c.checkRenames(before, after)
	if after.Registry().ChangedOp() != after.Op() {
		return
	}
	c.checkIDs(after)
	restores := p.Operation == uint8(schema.OperationRestore)
	renames := p.Operation == uint8(schema.OperationUpdateTopic) || p.Operation == uint8(schema.OperationBundle)
	for _, v := range versionsIn(before) {
		if now, _ := after.Registry().Version(v.Name, v.Number, subjects.WithDeleted); restores && now != v {
			c.w.fail("schemas", "op %d of a restore changes %+v to %+v", p.Op, v, now)
		} else if now == nil {
			c.removed[versionOf(v)], c.removedIDs[v.ID] = true, true
			c.w.cover.SchemasRemoved++
		}
	}
	for _, v := range versionsIn(after) {
		if hasVersion(before, v) {
			continue
		}
		record := c.parse(after.Registry().SchemaOf(v))
		if c.logged[versionOf(v)] = record.mark(); !restores && !renames {
			c.noteEffect(record.mark(), true)
			c.checkCompatible(before.Registry(), v.Name, record)
		}
	}
	if restores || renames {
		return
	}
	if change, err := subjects.DecodeChange(p.Body); err != nil {
		c.w.fail("log", "op %d changes the schemas: %v", p.Op, err)
	} else if d, ok := change.(*subjects.Deletion); ok {
		c.noteEffect(deletionAt(d.Seen), true)
	}
}

// checkRenames checks that a topic has its schemas under a new name.
func (c *schemaCheck) checkRenames(before, after *metadata.View) {
	if before.Registry().ChangedOp() == 0 {
		return
	}
	for p := range before.AllPartitions() {
		kept, exists := after.PartitionOf(p.Group)
		if !exists {
			continue
		}
		was, _ := before.TopicOf(p)
		is, _ := after.TopicOf(kept)
		from, to := valueSubject(before, was), valueSubject(after, is)
		for v := range before.Registry().Versions(from, 0, subjects.WithDeleted) {
			if from != to && after.Registry().VersionWith(before.Registry().SchemaOf(v), to.Subject, subjects.WithDeleted) == nil {
				c.w.fail("schemas", "op %d renames the topic of %+v, and %v lacks that schema", after.Op(), v, to)
			}
		}
	}
}

// hasHadSubjects reports whether each of the topics has had a schema, so that a rename of one to the other may be refused.
func (c *schemaCheck) hasHadSubjects(stream string, topics ...string) bool {
	logged := slices.Collect(maps.Keys(c.logged))
	return !slices.ContainsFunc(topics, func(topic string) bool {
		return !slices.ContainsFunc(logged, func(v schemaVersion) bool { own, _ := v.name.Topic(); return own == topicname.Join(stream, topic) })
	})
}

func (c *schemaCheck) checkIDs(view *metadata.View) {
	for _, v := range versionsIn(view) {
		s, id := view.Registry().SchemaOf(v), schemaID{v.Name.Context, v.ID}
		if sum, given := c.given[id]; given && sum != s.Sum {
			c.w.fail("schemas", "at op %d the id %+v has the schema %s, and it has had another", view.Op(), id, s.Text)
		}
		c.given[id] = s.Sum
	}
}

func (c *schemaCheck) checkCompatible(before *subjects.View, n subjects.Name, record avroRecord) {
	rule := before.Settings(n).Compatibility
	is := func(rules ...subjects.Compatibility) bool { return slices.Contains(rules, rule) }
	for v := range before.NewestFirst(n, subjects.OnlyLive) {
		old := c.parse(before.SchemaOf(v))
		if is(subjects.Backward, subjects.BackwardTransitive, subjects.Full, subjects.FullTransitive) && !record.reads(old) ||
			is(subjects.Forward, subjects.ForwardTransitive, subjects.Full, subjects.FullTransitive) && !old.reads(record) {
			c.w.fail("schemas", "%v follows %v in %v, whose compatibility is %v", record, old, n, rule)
		}
		if !is(subjects.BackwardTransitive, subjects.ForwardTransitive, subjects.FullTransitive) {
			return
		}
	}
}

func (c *schemaCheck) acknowledge(v acknowledgedVersion) {
	if c.logged[v.schemaVersion] != v.record.mark() {
		c.w.fail("schemas", "%v is acknowledged, but not in the log", v)
	}
	c.acknowledged = append(c.acknowledged, v)
}

func deletionAt(seen uint64) string { return fmt.Sprint("the deletion that has seen op ", seen) }

func (c *schemaCheck) noteEffect(request string, has bool) {
	if other, known := c.effects[request]; known && other != has {
		c.w.fail("schemas", "%s was refused, but has had an effect", request)
	}
	c.effects[request] = has
}

func (c *schemaCheck) refusedSchema(r avroRecord) { c.noteEffect(r.mark(), false) }

// refusedDeletion gets the op at which the request began. Each attempt logs a session after the op that it has seen, so no
// two requests share such an op.
func (c *schemaCheck) refusedDeletion(since uint64) {
	for op := since; op < c.w.model.metadata.View().Op(); op++ {
		c.noteEffect(deletionAt(op), false)
	}
}

// checkRestored checks, before the topics open, that their readers get the schemas that they got in the backup.
func (c *schemaCheck) checkRestored(view *metadata.View, backup *checkedBackup) {
	r, old := view.Restore(), backup.view.Registry()
	for _, v := range versionsIn(backup.view) {
		if now, err := view.Registry().Version(v.Name, v.Number, subjects.WithDeleted); r.Whole() && (err != nil || now.ID != v.ID || now.Deleted != v.Deleted) {
			c.w.fail("schemas", "a whole restore makes %+v of %+v", now, v)
		}
		for t := range view.RestoringTopics() {
			source := sourceTopic(backup, view, t)
			if source == nil || r.Until > 0 && source.CreatedAt > r.Until || c.removedIDs[v.ID] || v.Name != sharedSubject && v.Name != valueSubject(backup.view, source) {
				continue
			}
			if s := view.Registry().Resolve(v.ID, valueSubject(view, t)); s == nil || s.Text != old.SchemaOf(v).Text {
				c.w.fail("schemas", "in the restored topic %s the id of %+v means %+v", t.Name, v, s)
			}
			c.w.cover.SchemasRestored++
		}
	}
}

// explains reports whether clients may have made a restore fail. A cluster's own schemas fit unless one was deleted permanently,
// or a client has begun the subject of a restored topic.
func (c *schemaCheck) explains(failure string) bool {
	return strings.Contains(failure, "cannot restore the schemas") && (len(c.removed) > 0 || strings.Contains(failure, `-value" has another schema`))
}

func valueSubject(view *metadata.View, t *metadata.Topic) subjects.Name {
	return subjects.Name{Subject: topicname.Join(streamOf(view, t).Name, t.Name) + "-value"}
}

// checkRecovered leaves out a registry that has lost all its changes, because that skips its ids only at the next one.
func (c *schemaCheck) checkRecovered(view *metadata.View) {
	c.checkIDs(view)
	comesAgain := func(given schemaID) bool { return given.id > view.Registry().LastID(given.context) }
	if view.Registry().ChangedOp() > 0 && slices.ContainsFunc(slices.Collect(maps.Keys(c.given)), comesAgain) {
		c.w.fail("schemas", "the recovered registry would give an id again")
	}
}

// progress checks that schemas are registered and read once the faults have ended.
func (c *schemaCheck) progress() {
	if !c.w.plan.schemas || c.w.excused(excuseSpoiled, len(c.w.memoryFaults.groups) > 0) {
		return
	}
	given, read := len(c.given), c.w.cover.SchemasRead
	c.w.awaitUnderLoad(func() string {
		if len(c.given) == given || c.w.cover.SchemasRead == read {
			return "no schema is registered, or none is read"
		}
		return ""
	})
}
