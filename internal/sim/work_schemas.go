package sim

import (
	"fmt"
	"slices"

	"galgo/internal/broker/schemas"
	"galgo/internal/metadata"
	"galgo/internal/metadata/subjects"
)

const partSchemas part = 1 << 37

// schemaClients compete for few subjects. Only the first deletes, so that the check knows whose deletion an op is.
const schemaClients = 3

// favorSchemas leaves more steps of a run to the registry, in which each change takes three ops.
func (p *plan) favorSchemas() {
	if !p.schemas {
		return
	}
	w := &p.work
	p.clients, w.apps, w.window = 2, min(w.apps, 1), 1
	w.streams, w.topics, w.partitions = 1, min(w.topics, 2), min(w.partitions, 2)
}

// schemaClient makes requests as the registry's protocols do: at any node, and without a session.
type schemaClient struct {
	*client
	check    *schemaCheck
	deletes  bool
	password uint64 // the op that had set root's when the request began
}

func (c *clientSet) beginSchemaClients() {
	for i := range schemaClients {
		cl := &client{w: c.w, clientSet: c, index: len(c.clients) + len(c.producers) + len(c.apps), rng: stream(c.w.seed, partSchemas+1+part(i))}
		c.apps = append(c.apps, cl)
		cl.reconnect((&schemaClient{client: cl, check: c.w.schemas, deletes: i == 0}).connect)
	}
}

func (s *schemaClient) connect() {
	a := s.dial()
	defer a.hangUp()
	for left := 1 + s.rng.IntN(8); left > 0 && a.pause(); left-- {
		a.serve(func() bool {
			s.password = s.w.model.users.password[metadata.RootUser]
			who, ok := a.authenticate()
			if ok {
				s.refresh(a)
				pick(s.rng, s.register, s.register, s.register, s.registerAgain, s.readLatest, s.read, s.read, s.manage, s.manage)(a.conn.Schemas(a.ctx, &who))
			}
			return ok
		})
	}
}

// refresh does what a send to /v1 does before it concludes that its topic has no schema.
func (s *schemaClient) refresh(a *appConn) {
	all := s.check.acknowledged
	if len(all) == 0 || !oneIn(s.rng, 3) || !a.conn.Refresh(a.ctx) {
		return
	}
	want := all[len(all)-1]
	if _, err := a.conn.View().Registry().Version(want.name, want.number, subjects.WithDeleted); err != nil && !s.check.removed[want.schemaVersion] {
		s.w.fail("schemas", "%v was acknowledged, but %v lacks it after a refresh: %v", want, s.node, err)
	}
}

// sharedSubject belongs to no topic.
var sharedSubject = subjects.Name{Subject: "Event"}

func (s *schemaClient) anySubject() subjects.Name {
	view := s.w.model.metadata.View()
	if all := slices.Collect(view.AllPartitions()); len(all) > 0 && oneIn(s.rng, 3) {
		t, _ := view.TopicOf(pick(s.rng, all...))
		return valueSubject(view, t)
	}
	return pick(s.rng, sharedSubject, sharedSubject, subjects.Name{Context: "other", Subject: "Event"})
}

// register changes one field of the latest version. Two clients that do so at once often conflict only with each other.
func (s *schemaClient) register(c *schemas.Caller) {
	n, table := s.anySubject(), s.w.model.metadata.View().Registry()
	record := avroRecord{Type: "record", Name: "R", Fields: make([]avroField, 1)}
	if latest, err := table.Version(n, subjects.Latest, subjects.OnlyLive); err == nil {
		record = s.check.parse(table.SchemaOf(latest))
	}
	changed := avroField{pick(s.rng, "a", "b"), pick(s.rng, "", "int", "long"), pick(s.rng, nil, new(0), new(0))}
	if record.Fields = slices.DeleteFunc(record.Fields, func(f avroField) bool { return f.Name == changed.Name }); changed.Type != "" {
		record.Fields = append(record.Fields, changed)
	}
	record.Fields[0] = avroField{fmt.Sprintf("u%x", s.rng.Uint64()), "int", new(0)}
	if err := s.propose(c, n, record); s.isRefusal("a registration", err, subjects.Incompatible) {
		s.check.refusedSchema(record)
	}
}

func (s *schemaClient) registerAgain(c *schemas.Caller) {
	if len(s.check.acknowledged) > 0 {
		s.isRefusal("a repeated registration", s.propose(c, s.anySubject(), pick(s.rng, s.check.acknowledged...).record), subjects.Incompatible)
	}
}

func (s *schemaClient) propose(c *schemas.Caller, n subjects.Name, record avroRecord) error {
	e, err := c.Register(schemas.Proposal{Name: n, Definition: subjects.Definition{Type: subjects.Avro, Text: record.String()}})
	if err == nil {
		s.check.acknowledge(acknowledgedVersion{versionOf(e.Version), record})
		s.w.cover.SchemasRegistered++
	}
	return err
}

// readLatest acknowledges what it gets, because a producer would write that id.
func (s *schemaClient) readLatest(c *schemas.Caller) {
	if e, err := c.Version(s.anySubject(), subjects.Latest, subjects.OnlyLive); err == nil {
		s.check.acknowledge(acknowledgedVersion{versionOf(e.Version), s.check.parse(e.Schema)})
	}
}

// read mostly asks for the newest acknowledged version, which a node is most likely to lack.
func (s *schemaClient) read(c *schemas.Caller) {
	all := s.check.acknowledged
	if len(all) == 0 {
		return
	}
	want := pick(s.rng, all[len(all)-1], all[len(all)-1], pick(s.rng, all...))
	var got schemas.Entry
	var err error
	if oneIn(s.rng, 2) {
		got, err = c.Version(want.name, want.number, subjects.WithDeleted)
	} else {
		got.Schema, err = c.ByID(want.id, want.name)
	}
	switch {
	case s.check.removed[want.schemaVersion], subjects.CodeOf(err) == subjects.TemporarilyUnavailable:
	case err != nil || s.check.parse(got.Schema).mark() != want.record.mark():
		s.w.fail("schemas", "%v was acknowledged, but %v reads %+v, %v", want, s.node, got.Schema, err)
	default:
		s.w.cover.SchemasRead++
	}
}

func (s *schemaClient) manage(c *schemas.Caller) {
	n, view := s.anySubject(), s.w.model.metadata.View()
	if !s.deletes {
		to := subjects.Compatibility(s.rng.IntN(int(subjects.FullTransitive) + 1))
		_, err := c.Configure(pick(s.rng, n, n, subjects.Name{}), false, func(own *subjects.Settings) { own.Compatibility = to })
		s.isRefusal("a configuration", err)
		return
	}
	latest, err := view.Registry().Version(n, subjects.Latest, subjects.WithDeleted)
	if err != nil {
		return
	}
	_, err = c.Delete(n, pick[uint32](s.rng, 0, latest.Number, subjects.Latest), latest.Deleted)
	if s.isRefusal("a deletion", err, subjects.SubjectNotFound, subjects.VersionNotFound,
		subjects.SubjectSoftDeleted, subjects.SubjectNotSoftDeleted, subjects.VersionSoftDeleted, subjects.VersionNotSoftDeleted) {
		s.check.refusedDeletion(view.Op())
	}
}

// isRefusal reports whether an error says that nothing was done. It fails the run for one that the request cannot deserve.
func (s *schemaClient) isRefusal(what string, err error, deserved ...subjects.Code) bool {
	s.w.logf("%s at %v: %v", what, s.node, err)
	switch code := subjects.CodeOf(err); {
	case err == nil, code == subjects.OutcomeUnknown:
		return false
	case code == subjects.Unauthenticated && s.password != s.w.model.users.password[metadata.RootUser]:
	case code != subjects.TemporarilyUnavailable && !slices.Contains(deserved, code):
		s.w.fail("schemas", "%s at %v fails with %d: %v", what, s.node, code, err)
	}
	s.w.cover.SchemaRefusals++
	return true
}
