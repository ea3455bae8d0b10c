package v1

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"galgo"
	"galgo/internal/api/when"
	"galgo/internal/broker"
	"galgo/internal/message/jsonscan"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
)

const (
	jsonType   = "application/json"
	ndjsonType = "application/x-ndjson"
	// nameGuard may precede a name in a path, because browsers drop the segments . and .. however
	// they are escaped. No name contains this byte.
	nameGuard = "\xff"
	// timeLayout has a fixed width, so that times sort as text.
	timeLayout = "2006-01-02T15:04:05.000000Z"
	timeMax    = 253402300799999999 // µs; RFC 3339 ends with the year 9999
)

// request reads parameters. It keeps the first error in paramErr, which a route checks after it has
// read them all.
type request struct {
	*httpapi.Request
	*api
	path     broker.Path
	query    url.Values
	paramErr error
}

func (r *request) refuse(field, format string, args ...any) {
	if r.paramErr == nil {
		r.paramErr = httpapi.Invalid(field, format, args...)
	}
}

func (r *request) readQuery(known []parameter) {
	var err error
	r.query, err = url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		r.refuse("", "the query cannot be read: %v; write %% as %%25 and ; as %%3B", err)
	}
	for _, name := range slices.Sorted(maps.Keys(r.query)) {
		at := slices.IndexFunc(known, func(p parameter) bool { return p.Name == name })
		if at < 0 {
			var names []string
			for _, p := range known {
				names = append(names, p.Name)
			}
			r.refuse(name, "there is no parameter %q; this route takes %s", name, cmp.Or(strings.Join(names, ", "), "none"))
			return
		}
		switch s, values := known[at].Schema, r.query[name]; {
		case len(values) > max(s.MaxItems, 1):
			r.refuse(name, "%s is given %d times, want at most %d", name, len(values), max(s.MaxItems, 1))
		case s.Enum != nil && !slices.Contains(s.Enum, values[0]):
			r.refuse(name, "%s is %q, want %s", name, values[0], strings.Join(s.Enum, " or "))
		}
	}
}

func (r *request) readPath() {
	r.path = broker.Path{Stream: r.name("stream"), Topic: r.name("topic"), Group: r.name("group")}
	if r.path.Stream == "" && r.path.Topic != "" {
		r.refuse("topic", "topic is given without stream")
	}
}

// value returns a path wildcard or a query parameter.
func (r *request) value(name string) (_ string, given bool) {
	if v := r.PathValue(name); v != "" {
		return v, true
	}
	return r.query.Get(name), r.query.Has(name)
}

func (r *request) name(of string) string {
	name, given := r.value(of)
	if given {
		name = r.checkName(of, strings.TrimPrefix(name, nameGuard))
		r.SetPathValue(of, name) // for error responses
	}
	return name
}

func (r *request) checkName(field, name string) string {
	if galgo.ValidateName(name) != nil {
		r.refuse(field, "%s has %d bytes, want a name of 1 to %d bytes of UTF-8", field, len(name), galgo.NameMax)
	}
	return name
}

func (r *request) number(name string, absent, least, most uint64) uint64 {
	text, given := r.value(name)
	if !given {
		return absent
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n < least || n > most {
		r.refuse(name, "%s is %q, want a whole number from %d to %d", name, text, least, most)
	}
	return n
}

func (r *request) partition() broker.Chosen {
	text, given := r.value("partition")
	if given {
		r.SetPathValue("partition", text) // for error responses
	}
	return broker.Chosen{ID: uint32(r.number("partition", 0, 0, metadata.PartitionsMax-1)), Present: given}
}

// lostPlus matches a time zone whose + was not escaped in the query and has become a space.
var lostPlus = regexp.MustCompile(`(:\d\d(?:\.\d+)? ?) (\d\d:?\d\d)$`)

// time parses a time, and returns it in µs since the epoch.
func (r *request) time(field, text string) uint64 {
	µs, err := when.Parse(field, lostPlus.ReplaceAllString(text, "$1+$2"), time.Now().UTC())
	if err != nil {
		r.refuse(field, "%v; local time is UTC here", err)
	}
	return µs
}

// start parses the start position from at most one of a keyword, an offset and a time. The kind is 0 if none of the
// three is given.
func (r *request) start(wordField string, word *string, offset *uint64, at *string) (s galgo.PollingStrategy) {
	switch {
	case word != nil && (offset != nil || at != nil), offset != nil && at != nil:
		r.refuse("", "want only one of %s, offset and time", wordField)
	case offset != nil:
		return galgo.FromOffset(*offset)
	case at != nil:
		return galgo.FromTimestamp(r.time("time", *at))
	case word == nil:
	case *word == "start":
		return galgo.FromFirst()
	case *word == "end":
		return galgo.FromLast()
	default:
		r.refuse(wordField, "%s is %q, want start or end", wordField, *word)
	}
	return s
}

// decode reads a JSON body into v, and refuses members that v does not have.
func (r *request) decode(v any) error {
	text, err := r.ReadJSON()
	if err != nil {
		return err
	}
	if !utf8.Valid(text) { // the decoder would replace the bytes, and so change a name
		return httpapi.Invalid("", "the body is not UTF-8")
	}
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return httpapi.JSONError(err)
	}
	if jsonscan.HasHalfPair(text) {
		return httpapi.Invalid("", "the body %v", jsonscan.ErrHalfPair)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err = d.Decode(v); err != nil {
		if quoted, unknown := strings.CutPrefix(err.Error(), "json: unknown field "); unknown {
			name, _ := strconv.Unquote(quoted)
			name = brief([]byte(name))
			return httpapi.Invalid(name, "there is no member %q", name).Advise("GET /v1/openapi.json lists the members")
		}
	}
	return httpapi.JSONError(err)
}

// find looks up what the path names.
func (r *request) find() (*broker.Query, broker.Entry, error) {
	q, err := r.Query()
	if err != nil {
		return nil, broker.Entry{}, err
	}
	e, code := q.Find(r.path)
	return q, e, r.Refusal(code)
}

// timestamp is a time in µs since the epoch.
type timestamp uint64

func (m timestamp) append(b []byte) []byte {
	return time.UnixMicro(int64(min(m, timeMax))).UTC().AppendFormat(b, timeLayout)
}

func (m timestamp) MarshalText() ([]byte, error) { return m.append(nil), nil }

// optional is v, or nil for a member that is left out.
func optional[T any](v T, present bool) *T {
	if !present {
		return nil
	}
	return &v
}
