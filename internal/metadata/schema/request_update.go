package schema

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/message/codec"
)

// UpdateResourceRequest sets some options of a stream, topic or user, resets others to their defaults, and keeps the
// rest.
//
//	off  size  field
//	  0     1  scope    1 topic, 2 stream, 3 user
//	  1     n  target   identifiers as on the wire: stream and topic, stream, or user
//	        1  reset    count; each:
//	      1+n    key
//	        n  options  to the end
type UpdateResourceRequest struct {
	Scope   galgo.OptionScope
	Stream  galgo.Identifier // with ScopeStream and ScopeTopic
	Topic   galgo.Identifier // with ScopeTopic
	User    galgo.Identifier // with ScopeUser
	Reset   []string         // at most ResetKeysMax
	Options codec.Options    // see OptionsOf
}

// ResetKeysMax limits the keys that one request resets.
const ResetKeysMax = 255

// targets returns the identifiers that the scope has on the wire.
func (r *UpdateResourceRequest) targets() []*galgo.Identifier {
	switch r.Scope {
	case galgo.ScopeTopic:
		return []*galgo.Identifier{&r.Stream, &r.Topic}
	case galgo.ScopeStream:
		return []*galgo.Identifier{&r.Stream}
	case galgo.ScopeUser:
		return []*galgo.Identifier{&r.User}
	}
	return nil
}

func (r UpdateResourceRequest) Append(b []byte) []byte {
	b = append(b, byte(r.Scope))
	for _, id := range r.targets() {
		b = codec.AppendIdentifier(b, *id)
	}
	b = append(b, byte(len(r.Reset)))
	for _, key := range r.Reset {
		b = codec.AppendBytes8(b, key)
	}
	return append(b, r.Options...)
}

func DecodeUpdateResourceRequest(body []byte) (UpdateResourceRequest, error) {
	c := codec.NewReader("update resource", body)
	r := UpdateResourceRequest{Scope: galgo.OptionScope(c.Uint8("scope"))}
	if r.targets() == nil {
		c.Fail("scope", "unknown scope "+strconv.Itoa(int(r.Scope)))
	}
	for _, id := range r.targets() {
		*id = c.Identifier("resource")
	}
	for range c.Uint8("reset count") {
		r.Reset = append(r.Reset, c.Name("reset key"))
	}
	r.Options = c.Options()
	if c.Err() != nil {
		return UpdateResourceRequest{}, c.Err()
	}
	return r, nil
}

// Update is the meaning of a valid UpdateResourceRequest.
type Update struct {
	Name   *string           // of the stream, topic or user; nil keeps it
	Status *galgo.UserStatus // nil keeps it

	set   []galgo.Header // the other options of a topic
	reset []string
}

// Check returns the error of Parse.
func (r UpdateResourceRequest) Check() error {
	_, err := r.Parse()
	return err
}

// Parse validates all that does not depend on the resource. The error is a *galgo.Error that names the option.
func (r UpdateResourceRequest) Parse() (Update, error) {
	entries, err := DigitsAsNumbers(r.Options).Entries()
	if err != nil {
		return Update{}, galgo.Errorf(galgo.CodeInvalidCommand, "%v", err)
	}
	keys := append(keysOf(entries), r.Reset...)
	if err := cmp.Or(
		checkDistinct(keys),
		checkKeys(r.Scope, keys, mustBeKnown, mustBeWritable, mustBeUpdatable),
		checkKeys(r.Scope, r.Reset, mustBeResettable),
	); err != nil {
		return Update{}, err
	}
	u := Update{reset: r.Reset}
	for _, e := range entries {
		if !isField(string(e.Key.Data)) {
			u.set = append(u.set, e)
		} else if err := u.parseField(r.Scope, e); err != nil {
			return Update{}, err
		}
	}
	if err := CheckTopicUpdate(encodeSorted(u.set)); err != nil {
		return Update{}, err
	}
	return u, nil
}

func checkDistinct(keys []string) error {
	if len(keys) == 0 {
		return galgo.Errorf(galgo.CodeInvalidCommand, "the update neither sets nor resets an option")
	}
	sorted := slices.Sorted(slices.Values(keys))
	for i := 1; i < len(sorted); i++ {
		if sorted[i] == sorted[i-1] {
			return galgo.Errorf(galgo.CodeInvalidCommand, "the update names option %q twice", sorted[i])
		}
	}
	return nil
}

func (u *Update) parseField(scope galgo.OptionScope, e galgo.Header) error {
	text, isStatus := string(e.Value.Data), string(e.Key.Data) == OptionStatus
	switch {
	case e.Value.Kind != galgo.KindString:
		return invalidValue(e, wrongKind(e.Value, "a string"))
	case !isStatus:
		u.Name = &text
		return validateName(scope, text)
	case strings.EqualFold(text, "active"):
		u.Status = new(galgo.UserActive)
	case strings.EqualFold(text, "inactive"):
		u.Status = new(galgo.UserInactive)
	default:
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "option %q: want active or inactive", OptionStatus)
	}
	return nil
}

func validateName(scope galgo.OptionScope, name string) error {
	switch err := galgo.ValidateName(name); {
	case scope == galgo.ScopeUser:
		return ValidateIggyUsername(name)
	case err == nil:
		return nil
	case scope == galgo.ScopeStream:
		return galgo.Errorf(galgo.CodeInvalidStreamName, "option %q: %v", OptionName, err)
	default:
		return galgo.Errorf(galgo.CodeInvalidTopicName, "option %q: %v", OptionName, err)
	}
}

// Apply returns the options of a topic after the update, with the errors of UpdateAtLevel. Unlike that, it records values
// in their canonical form, and a reset option counts as never set.
func (u Update) Apply(old TopicOptions, level Level, partitions uint32) (TopicOptions, error) {
	return old.Edited(partitions, func(old TopicOptions) (TopicOptions, error) { return u.applyExpanded(old, level) })
}

func (u Update) applyExpanded(old TopicOptions, level Level) (TopicOptions, error) {
	block := encodeSorted(u.set)
	for _, key := range u.reset {
		info, _ := FindOption(galgo.ScopeTopic, key)
		if optionNamed(key).tune != nil {
			info.Default = galgo.StringValue("server_default") // This removes the Kafka config, which a number would set.
		}
		block = AppendOption(block, key, info.Default)
	}
	o, err := old.updateExpanded(block, max(level, Level3))
	if err != nil {
		return TopicOptions{}, err
	}
	for _, e := range u.set {
		if i, ok := optionIndex(string(e.Key.Data)); ok {
			o.sent[i] = old.sent[i]
			if isDefault, _ := optionSpecs[i].set(&o, e.Value); !isDefault { // UpdateAtLevel has accepted the value.
				o.send(i, optionSpecs[i].get(&o))
			}
		}
	}
	for _, key := range u.reset {
		if i, ok := optionIndex(key); ok {
			o.sent[i] = sentOption{}
		}
	}
	return o, nil
}
