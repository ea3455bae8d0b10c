package classic

import (
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// vector is a line of testdata: a request that a released client sent, or a response that it
// accepted, with its decoded fields. The lines of one client form one connection, in order.
type vector struct {
	Name       string         `json:"name"`
	SDK        string         `json:"sdk"`
	Generation string         `json:"generation"`
	Code       wire.Command   `json:"code"`
	Status     Status         `json:"status"`
	Fields     map[string]any `json:"fields"`
	Hex        string         `json:"hex"`
}

const vectorsCount = 292

func (v *vector) generation(t testing.TB) Generation {
	t.Helper()
	for _, g := range []Generation{G5, G6, G7} {
		if g.String() == v.Generation {
			return g
		}
	}
	t.Fatalf("%s: generation %q", v.Name, v.Generation)
	return 0
}

func (v *vector) bytes(t testing.TB) []byte {
	t.Helper()
	b, err := hex.DecodeString(v.Hex)
	if err != nil {
		t.Fatalf("%s: %v", v.Name, err)
	}
	return b
}

// words reads the fields of a vector, and tracks which of them were never read. Ids are numbered as
// the client numbers them.
type words struct {
	t    *testing.T
	g    Generation
	m    map[string]any
	used map[string]bool
}

func newWords(t *testing.T, g Generation, m any) *words {
	fields, ok := m.(map[string]any)
	if !ok {
		t.Fatalf("%v are no fields", m)
	}
	return &words{t, g, fields, map[string]bool{}}
}

// finish fails for fields that were not compared.
func (w *words) finish() {
	w.t.Helper()
	for k := range w.m {
		if !w.used[k] {
			w.t.Errorf("field %q was not compared", k)
		}
	}
}

func (w *words) get(key string) any {
	w.t.Helper()
	v, ok := w.m[key]
	if !ok {
		w.t.Fatalf("no field %q", key)
	}
	w.used[key] = true
	return v
}

func (w *words) str(key string) string {
	w.t.Helper()
	s, ok := w.get(key).(string)
	if !ok {
		w.t.Fatalf("field %q is not a string", key)
	}
	return s
}

func (w *words) u64(key string) uint64 { return number(w.t, w.get(key)) }
func (w *words) u32(key string) uint32 { return uint32(w.u64(key)) }
func (w *words) u8(key string) uint8   { return uint8(w.u64(key)) }
func (w *words) bool(key string) bool  { return w.get(key) == true || w.m[key] == json.Number("1") }

func (w *words) f32(key string) float32 {
	f, err := w.get(key).(json.Number).Float64()
	if err != nil {
		w.t.Fatal(err)
	}
	return float32(f)
}

func number(t *testing.T, v any) uint64 {
	t.Helper()
	text, ok := v.(string)
	if n, isNumber := v.(json.Number); isNumber {
		text, ok = n.String(), true
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if !ok || err != nil {
		t.Fatalf("%v is no number: %v", v, err)
	}
	return n
}

// id is a number that galgo counts from 0.
func (w *words) id(key string) uint32 { return w.own(w.u32(key)) }

func (w *words) own(id uint32) uint32 {
	if w.g == G5 {
		return id - 1
	}
	return id
}

func (w *words) ident(key string) galgo.Identifier {
	if name, ok := w.get(key).(string); ok {
		return galgo.NamedID(name)
	}
	return galgo.NumericID(w.id(key))
}

// each reads a list; all words of its elements must be used.
func each[T any](w *words, key string, one func(*words) T) []T {
	var all []T
	for _, item := range w.get(key).([]any) {
		e := newWords(w.t, w.g, item)
		all = append(all, one(e))
		e.finish()
	}
	return all
}

// flags reads rights by their names.
func flags(t *testing.T, v any, rights map[string]*bool) {
	t.Helper()
	for _, name := range v.([]any) {
		right := rights[name.(string)]
		if right == nil {
			t.Fatalf("right %v", name)
		}
		*right = true
	}
}

func (w *words) permissions() *galgo.Permissions {
	v := w.get("permissions")
	if v == nil {
		return nil
	}
	m := newWords(w.t, w.g, v)
	p := &galgo.Permissions{}
	g := &p.Global
	flags(w.t, m.get("global"), map[string]*bool{
		"manage_servers": &g.ManageServers, "read_servers": &g.ReadServers, "manage_users": &g.ManageUsers, "read_users": &g.ReadUsers,
		"manage_streams": &g.ManageStreams, "read_streams": &g.ReadStreams, "manage_topics": &g.ManageTopics, "read_topics": &g.ReadTopics,
		"poll_messages": &g.PollMessages, "send_messages": &g.SendMessages,
	})
	for id, stream := range m.get("streams").(map[string]any) { // at most one
		p.Streams = append(p.Streams, m.streamPermissions(id, stream))
	}
	m.finish()
	return p
}

func (w *words) streamPermissions(id string, v any) galgo.StreamPermissions {
	m := newWords(w.t, w.g, v)
	s := galgo.StreamPermissions{StreamID: w.own(uint32(number(w.t, id)))}
	flags(w.t, m.get("flags"), map[string]*bool{
		"manage_stream": &s.ManageStream, "read_stream": &s.ReadStream, "manage_topics": &s.ManageTopics, "read_topics": &s.ReadTopics,
		"poll_messages": &s.PollMessages, "send_messages": &s.SendMessages,
	})
	for id, rights := range m.get("topics").(map[string]any) { // at most one
		topic := galgo.TopicPermissions{TopicID: w.own(uint32(number(w.t, id)))}
		flags(w.t, rights, map[string]*bool{
			"manage_topic": &topic.ManageTopic, "read_topic": &topic.ReadTopic,
			"poll_messages": &topic.PollMessages, "send_messages": &topic.SendMessages,
		})
		s.Topics = append(s.Topics, topic)
	}
	m.finish()
	return s
}

// userHeaders reads the one kind of header that the vectors have, in the form that is stored.
func (w *words) userHeaders() []byte {
	var headers []galgo.Header
	for _, v := range w.get("user_headers").([]any) {
		m := newWords(w.t, w.g, v)
		key, isText := strings.CutPrefix(m.str("key"), "string ")
		value, isNumber := strings.CutPrefix(m.str("value"), "uint32 ")
		if !isText || !isNumber {
			w.t.Fatalf("header %v", v)
		}
		headers = append(headers, galgo.Header{Key: galgo.StringValue(key), Value: galgo.Uint32Value(uint32(number(w.t, value)))})
	}
	b, err := codec.AppendUserHeaders(nil, headers)
	if err != nil {
		w.t.Fatal(err)
	}
	return b
}
