package iggyapi

import (
	"cmp"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/protocol/httpapi"
)

// params reads and validates the parameters of a request. It keeps the first error, and its results are valid only if
// there was no error.
type params struct {
	r     *httpapi.Request
	query url.Values
	text  []byte // of the body, once it is read
	err   error
}

func paramsOf(r *httpapi.Request) *params {
	p := &params{r: r}
	var err error
	// URL.Query would drop a pair that it cannot read, and a poll would then run as the default consumer.
	p.query, err = url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		p.fail(httpapi.Invalid("", "the query cannot be read: %v", err))
	}
	return p
}

// fail records err unless an error is already recorded. err may be nil.
func (p *params) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

// body decodes the JSON body, and ignores the members that into lacks. It may be called several times.
func (p *params) body(into any) {
	if p.text == nil && p.err == nil {
		p.text, p.err = p.r.ReadJSON()
	}
	if p.err == nil {
		p.fail(httpapi.JSONError(json.Unmarshal(p.text, into)))
	}
}

// id parses a path wildcard. Digits are an id even if a resource has them as its name.
func (p *params) id(wildcard string) galgo.Identifier {
	id, err := p.r.Identifier(wildcard)
	p.fail(err)
	return id
}

// name checks a name to be stored.
func (p *params) name(text string, code galgo.Code) string {
	if galgo.ValidateName(text) != nil {
		p.fail(refuseField("name", code, "the name has %d bytes, want 1 to %d of UTF-8", len(text), galgo.NameMax))
	}
	return text
}

// get returns a query parameter, or the default in the argument otherwise.
func (p *params) get(name, otherwise string) string { return cmp.Or(p.query.Get(name), otherwise) }

func (p *params) number(field, text string, bits int) uint64 {
	n, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		p.fail(httpapi.Invalid(field, "%s is %q, want a whole number from 0 to %d", field, text, ^uint64(0)>>(64-bits)))
	}
	return n
}

// queryNumber reads a parameter. A parameter without a default is required.
func (p *params) queryNumber(name, otherwise string) uint32 {
	return uint32(p.number(name, p.get(name, otherwise), 32))
}

func (p *params) pathNumber(wildcard string) uint32 {
	return uint32(p.number(wildcard, p.r.PathValue(wildcard), 32))
}

// oneOf returns the word that equals text, ignoring case.
func (p *params) oneOf(field, text string, words ...string) string {
	for _, word := range words {
		if strings.EqualFold(word, text) {
			return word
		}
	}
	p.fail(httpapi.Invalid(field, "%s is %q, want one of %s", field, text, strings.Join(words, ", ")))
	return ""
}

// required returns a body member that must be present, because defaulting to zero would be harmful.
func required[T any](p *params, field string, member *T) (value T) {
	if member == nil {
		p.fail(httpapi.Invalid(field, "the body has no %s", field))
		return value
	}
	return *member
}

// scalar is the text of a member that clients send as a string, a number or a bool. ok is false if the member is
// missing or null.
func (p *params) scalar(field string, member json.RawMessage) (text string, ok bool) {
	switch {
	case len(member) == 0 || string(member) == "null":
		return "", false
	case member[0] == '{' || member[0] == '[':
		p.fail(httpapi.Invalid(field, "%s is an object or an array, want a string or a number", field))
	case member[0] == '"':
		p.fail(httpapi.JSONError(json.Unmarshal(member, &text)))
		return text, true
	}
	return string(member), true
}

// refuseField returns the error for a field that has its own code in the protocol.
func refuseField(field string, code galgo.Code, format string, args ...any) *httpapi.Error {
	e := httpapi.Coded(code, format, args...)
	e.Field = field
	return e
}
