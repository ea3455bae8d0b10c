package iggyapi

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// option is an option in a response. Clients fail on a whole list of topics if one value is empty
// or not a string.
type option struct {
	Value    string `json:"value"`
	Kind     string `json:"kind"`
	Explicit bool   `json:"explicit"`
}

func optionsOf(explicit, derived codec.Options) map[string]option {
	all := map[string]option{}
	for i, block := range []codec.Options{explicit, derived} {
		entries, _ := block.Entries() // stored blocks always decode
		for _, e := range entries {
			all[string(e.Key.Data)] = option{e.Value.String(), e.Value.Kind.String(), i == 0}
		}
	}
	return all
}

// sentOptions are the options of a request.
type sentOptions map[string]json.RawMessage

func (sent sentOptions) has(key string) bool { return sent[key] != nil }

// dropCopied prepares the options of an update whose client has copied them from the description of the topic. It removes
// those that have their current value and either cannot be updated or are in the form of a response. Of the others in
// that form it keeps the value.
func (sent sentOptions) dropCopied(current map[string]option) {
	for _, o := range galgo.TopicOptionCatalogue() {
		var described struct{ Value json.RawMessage }
		isDescribed := json.Unmarshal(sent[o.Key], &described) == nil && described.Value != nil
		if isDescribed {
			sent[o.Key] = described.Value
		}
		if now, ok := current[o.Key]; ok && (isDescribed || !o.Updatable) && strings.Trim(string(sent[o.Key]), `"`) == now.Value {
			delete(sent, o.Key)
		}
	}
}

// noOptions refuses the options of a stream or a user, none of which can be set beside the fields of a request.
func (p *params) noOptions(scope galgo.OptionScope, sent sentOptions) {
	if bytes.HasPrefix(sent[schema.OptionEncryptionKeySource], []byte("{")) {
		delete(sent, schema.OptionEncryptionKeySource) // The client has copied it from the description of a stream.
	}
	p.fail(schema.CheckCreateOptions(scope, p.options(scope, map[string]galgo.Value{}, sent)))
}

var scopes = map[galgo.OptionScope]string{galgo.ScopeTopic: "topic", galgo.ScopeStream: "stream", galgo.ScopeUser: "user"}

// options adds the request's options to values, and encodes them all. They are sorted, so that a
// retry has the same bytes.
func (p *params) options(scope galgo.OptionScope, values map[string]galgo.Value, sent sentOptions) codec.Options {
	for key, member := range sent {
		if schema.IsMark(key) {
			continue // The client has copied it from the description of a topic.
		}
		info, known := schema.FindOption(scope, key)
		if !known {
			p.fail(refuseField("options", galgo.CodeUnsupportedOptionKey, "%ss have no option %q", scopes[scope], key).Advise("GET /options/" + scopes[scope] + " lists the options"))
			return nil
		}
		if text, ok := p.scalar(key, member); ok {
			values[key] = p.optionValue(&info, text)
		}
	}
	block, err := codec.NewOptions(each(slices.Sorted(maps.Keys(values)), func(key string) galgo.Header {
		return galgo.Header{Key: galgo.StringValue(key), Value: values[key]}
	}))
	p.fail(err)
	block = schema.DigitsAsNumbers(block)
	p.fail(schema.CheckOptionsLevel(block, p.r.Conn.View().Level()))
	return block
}

func (p *params) optionValue(o *schema.OptionInfo, text string) galgo.Value {
	if len(text) < galgo.ValueMin || len(text) > galgo.ValueMax {
		p.fail(refuseField(o.Key, galgo.CodeInvalidOptionValue, "option %q has %d bytes, want %d to %d", o.Key, len(text), galgo.ValueMin, galgo.ValueMax))
	}
	return galgo.StringValue(text)
}

type optionSpec struct {
	Key         string `json:"key"`
	Kind        string `json:"kind"`
	Default     []int  `json:"default_value"` // bytes, not as base64
	Description string `json:"description"`
	Updatable   bool   `json:"updatable"`
	Resettable  bool   `json:"resettable"`
	Secret      bool   `json:"secret"`
	ReadOnly    bool   `json:"read_only"`
	Critical    bool   `json:"critical"`
}

func optionSpecOf(o schema.OptionInfo) optionSpec {
	is := func(flag schema.OptionFlags) bool { return o.Flags&flag != 0 }
	return optionSpec{
		o.Key, o.Default.Kind.String(), asNumbers(o.Default.Data), o.Description,
		is(schema.FlagUpdatable), is(schema.FlagResettable), is(schema.FlagSecret), is(schema.FlagReadOnly), is(schema.FlagCritical),
	}
}

func describeOptions(r *httpapi.Request) error {
	p := paramsOf(r)
	word := p.oneOf("scope", r.PathValue("scope"), "topic", "stream", "user")
	for scope := range scopes {
		if scopes[scope] == word && p.err == nil {
			return r.JSON(http.StatusOK, each(schema.OptionsOf(scope), optionSpecOf))
		}
	}
	return p.err
}
