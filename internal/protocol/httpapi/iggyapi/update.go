package iggyapi

import (
	"encoding/json"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// A PUT of a stream, a topic or a user has two forms. The clients of Iggy 0.10 send a flat object of options, the name
// among them, and a list "reset". Earlier clients send fields, and often further members that mean nothing. A body that
// is valid in both forms means the same in both.

// fieldsForm is the earlier form of an update.
type fieldsForm struct {
	op       schema.Operation
	read     func(*params) schema.Body
	required []string // a body has at least one of these fields
	numbers  []string // fields that the flat form may have as text
	others   []string // further fields that are also the key of an option
}

var fieldsForms = map[galgo.OptionScope]fieldsForm{
	galgo.ScopeStream: {op: schema.OperationUpdateStream, read: streamUpdate, required: []string{schema.OptionName}},
	galgo.ScopeUser:   {op: schema.OperationUpdateUser, read: userUpdate, required: []string{schema.OptionUsername, schema.OptionStatus}},
	galgo.ScopeTopic: {
		op: schema.OperationUpdateTopic, read: topicUpdate, required: []string{schema.OptionName},
		numbers: []string{galgo.OptionMessageExpiry, galgo.OptionMaxTopicSize},
		others:  []string{galgo.OptionCompressionAlgorithm, galgo.OptionReplicationFactor},
	},
}

// fits reports whether the form can express all options of a body.
func (f *fieldsForm) fits(scope galgo.OptionScope, members sentOptions) bool {
	if members.has("reset") {
		return false
	}
	for _, o := range schema.OptionsOf(scope) {
		switch {
		case !members.has(o.Key), slices.Contains(f.required, o.Key), slices.Contains(f.others, o.Key):
		case !slices.Contains(f.numbers, o.Key), members[o.Key][0] == '"':
			return false
		}
	}
	return len(members) == 0 || slices.ContainsFunc(f.required, members.has)
}

// updating returns the route for the PUT of a resource.
func updating(scope galgo.OptionScope) handler {
	fields := fieldsForms[scope]
	return func(r *httpapi.Request) error {
		p := paramsOf(r)
		var members sentOptions
		p.body(&members)
		op, read := fields.op, fields.read
		if !fields.fits(scope, members) {
			op, read = schema.OperationUpdateResource, func(p *params) schema.Body { return flatUpdate(p, scope, members) }
		}
		if _, err := p.change(op, read(p)); err != nil {
			return err
		}
		return r.NoContent()
	}
}

func flatUpdate(p *params, scope galgo.OptionScope, members sentOptions) schema.Body {
	u := schema.UpdateResourceRequest{Scope: scope}
	switch scope {
	case galgo.ScopeUser:
		u.User = p.user()
	case galgo.ScopeStream:
		u.Stream = p.id("stream")
	case galgo.ScopeTopic:
		u.Stream, u.Topic = p.id("stream"), p.id("topic")
	}
	if members.has("reset") && json.Unmarshal(members["reset"], &u.Reset) != nil {
		p.fail(httpapi.Invalid("reset", "reset is not a list of the keys of options"))
	}
	delete(members, "reset")
	u.Options = p.options(scope, map[string]galgo.Value{}, members)
	p.fail(u.Check()) // The primary checks this too, but its error does not name the option.
	return u
}
