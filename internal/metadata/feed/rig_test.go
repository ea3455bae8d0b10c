package feed

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

const (
	secretHash = "$argon2id$secret"
	clientsMax = 5 // so few that sessions are evicted
)

var (
	roomy = Capacity{Resources: 1 << 20, Activity: 1 << 20}
	root  = galgo.ClientID{1}
)

// rig is a node that is fed as by a primary. It remembers the ops for other nodes.
type rig struct {
	t *testing.T
	*Log
	ops []metadata.Input
}

func newLog(c Capacity) *Log {
	l := NewLog(c)
	l.Restart(metadata.New(), [16]byte{}, 0)
	return l
}

// newRig returns a cluster in which root has logged in.
func newRig(t *testing.T, c Capacity) *rig {
	r := &rig{t: t, Log: newLog(c)}
	r.raise()
	r.bootstrap()
	return r
}

func (r *rig) raise() {
	r.apply(metadata.Input{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{7}}.Encode()})
}

func (r *rig) bootstrap() {
	body, err := metadata.Bootstrap{
		Username: "iggy", PasswordHash: secretHash, Settings: metadata.Settings{ClientsMax: clientsMax, TokensMax: metadata.TokensDefault},
	}.Encode()
	codectest.Must(r.t, err)
	r.apply(metadata.Input{Operation: schema.OperationBootstrap, Body: body})
	r.login(root, metadata.RootUser)
}

func identityOf(op uint64) (id [16]byte) {
	le.PutUint64(id[:], op)
	return id
}

func timeOf(op uint64) uint64 { return 1000 * op }

func (r *rig) view() *metadata.View { return r.Snapshot().view }

func (r *rig) apply(in metadata.Input) {
	in.Op = uint64(len(r.ops) + 1)
	in.Timestamp = timeOf(in.Op)
	r.ops = append(r.ops, in)
	r.Apply(identityOf(in.Op), in)
	r.Publish()
}

func (r *rig) login(client galgo.ClientID, user uint32) {
	if u := userAt(r.view(), user); u != nil {
		r.apply(metadata.Input{Operation: schema.OperationRegister, Client: client, User: user, Body: metadata.PasswordOf(u).Append(nil)})
	}
}

// end logs a session out or detaches it.
func (r *rig) end(client galgo.ClientID, op schema.Operation) {
	if c, ok := r.view().Client(client); ok {
		r.apply(metadata.Input{Operation: op, Client: client, Session: c.Epoch})
	}
}

// as runs a request, if the client has a session.
func (r *rig) as(client galgo.ClientID, op schema.Operation, body schema.Body) {
	r.t.Helper()
	if c, ok := r.view().Client(client); ok {
		logged, b, err := metadata.Admit(r.view(), op, body.Append(nil))
		codectest.Must(r.t, err)
		r.apply(metadata.Input{Operation: logged, Client: client, Session: c.Epoch, Request: c.Watermark + 1, Body: b})
	}
}

func (r *rig) createStream(name string) {
	r.as(root, schema.OperationCreateStream, schema.CreateStreamRequest{Name: name})
}

// restored returns a node that has started from a snapshot of the rig.
func (r *rig) restored() *Log {
	v, l := r.view(), NewLog(roomy)
	m, err := metadata.Decode(v.EncodeState(), v.EncodeClients())
	codectest.Must(r.t, err)
	l.Restart(m, identityOf(v.Op()), timeOf(v.Op()))
	return l
}

// catchUp applies to another node the ops that it lacks.
func (r *rig) catchUp(l *Log) {
	for _, in := range r.ops[l.history.head:] {
		l.Apply(identityOf(in.Op), in)
	}
	l.Publish()
}

// read returns a page, by default of all groups and as long as possible.
func read(t *testing.T, l *Log, q Query, want Status) Page {
	t.Helper()
	if q.Groups == 0 {
		q.Groups = AllGroups
	}
	if q.Limit == 0 {
		q.Limit = LimitMax
	}
	codectest.Must(t, q.Validate())
	p := l.Snapshot().Read(q, 1<<30)
	if p.Status != want {
		t.Fatalf("%+v has status %v, want %v", q, p.Status, want)
	}
	return p
}

func (r *rig) head() Cursor { return *read(r.t, r.Log, Query{Start: Latest}, StatusOK).Next }

// fields is an Encoder that keeps the values by name.
type fields map[string]any

func fieldsOf(encode func(Encoder, Defaults)) fields {
	f := fields{}
	encode(f, Defaults{Replicas: 1})
	return f
}

func (f fields) Uint32(field string, v uint32)                  { f[field] = v }
func (f fields) Uint64(field string, v uint64)                  { f[field] = v }
func (f fields) Expiry(field string, v uint64)                  { f[field] = v }
func (f fields) Name(field, v string)                           { f[field] = v }
func (f fields) Enum(field string, _ uint8, v string)           { f[field] = v }
func (f fields) Client(field string, v galgo.ClientID)          { f[field] = v }
func (f fields) Numbers(field string, v []uint32)               { f[field] = v }
func (f fields) Permissions(field string, v *galgo.Permissions) { f[field] = fmt.Sprint(v) }
func (f fields) Options(field string, a, b codec.Options)       { f[field] = fmt.Sprintf("%x %x", a, b) }

func (f fields) Optional(field string, v uint32, present bool) {
	if present {
		f[field] = v
	}
}

// only returns a copy with some of the fields.
func (f fields) only(names ...string) fields {
	f = maps.Clone(f)
	maps.DeleteFunc(f, func(name string, _ any) bool { return !slices.Contains(names, name) })
	return f
}
