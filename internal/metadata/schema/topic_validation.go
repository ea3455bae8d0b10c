package schema

import (
	"maps"
	"slices"
	"strings"

	"galgo"
)

// A topic stores its schema validation only as Kafka configs, under the names that clients have used: galgo's, Confluent's
// or Redpanda's. The options of the other protocols are converted in requests and responses. The stored names never
// contradict each other, because setting one removes those that would.

// Validation says how much of a key or value is compared with the schema registry.
type Validation uint8

// The validations.
const (
	ValidationOff Validation = iota
	ValidationID
	ValidationFull
)

var validationNames = []string{galgo.ValidationOff, galgo.ValidationID, galgo.ValidationFull}

// The strategies that name the subject of a key or value. A config may have StrategyPackage before them.
const (
	TopicNameStrategy       = "TopicNameStrategy"
	RecordNameStrategy      = "RecordNameStrategy"
	TopicRecordNameStrategy = "TopicRecordNameStrategy"

	StrategyPackage = "io.confluent.kafka.serializers.subject."
)

// RecordPart is the key or the value of a record, with the names under which its validation is set.
type RecordPart struct {
	Name, Option string
	Config       string   // takes the values of Option
	Switches     []string // configs for which true means at least ValidationID
	Strategies   []string // configs
}

// RecordParts has the key, and then the value.
var RecordParts = [...]RecordPart{newRecordPart("key", galgo.OptionKeySchemaValidation), newRecordPart("value", galgo.OptionValueSchemaValidation)}

func newRecordPart(name, option string) RecordPart {
	return RecordPart{
		Name: name, Option: option, Config: name + ".schema.validation",
		Switches:   []string{"confluent." + name + ".schema.validation", "redpanda." + name + ".schema.id.validation"},
		Strategies: []string{"confluent." + name + ".subject.name.strategy", "redpanda." + name + ".subject.name.strategy"},
	}
}

// validationSettings returns the rows of TopicSettings for both parts.
func validationSettings() (all []Setting) {
	strategies := []string{TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy}
	for _, short := range slices.Clone(strategies) {
		strategies = append(strategies, StrategyPackage+short)
	}
	add := func(s Setting) {
		s.Foreign = true
		all = append(all, s)
	}
	for _, p := range RecordParts {
		add(Setting{Option: p.Option, level: SchemaValidation.Level, write: p.set, read: p.read, Forms: "off, id or full",
			Config: p.Config, ConfigSpec: ConfigSpec{Kind: ConfigString, Default: galgo.ValidationOff, OneOf: strings.Join(validationNames, " ")},
			Effect: "id: each " + p.Name + " must name a schema of its subject; full: it must also fit that schema"})
		for _, name := range p.Switches {
			add(Setting{Config: name, ConfigSpec: switchedOff, PartOf: p.Option, Effect: "whether each " + p.Name + " must name a schema of its subject"})
		}
		partOf := ""
		for _, name := range p.Strategies {
			add(Setting{Config: name, ConfigSpec: ConfigSpec{Kind: ConfigString, Default: TopicNameStrategy, OneOf: strings.Join(strategies, " ")},
				PartOf: partOf, Effect: "which subject the schema of a " + p.Name + " must belong to"})
			partOf = p.Strategies[0]
		}
	}
	return all
}

// IsValidationConfig reports whether a config is one of a RecordPart.
func IsValidationConfig(name string) bool {
	return slices.ContainsFunc(RecordParts[:], func(p RecordPart) bool {
		return name == p.Config || slices.Contains(p.Switches, name) || slices.Contains(p.Strategies, name)
	})
}

// MayValidate is a quick test for the path of every batch. If it is false, both parts have ValidationOff.
func (k TopicConfigs) MayValidate() bool { return strings.Contains(string(k), "validation=") }

// Validation returns what a topic with these configs demands of the part.
func (p *RecordPart) Validation(k TopicConfigs) Validation {
	if i := slices.Index(validationNames, k.Get(p.Config)); i >= 0 {
		return Validation(i)
	}
	if slices.ContainsFunc(p.Switches, func(name string) bool { return k.Get(name) == "true" }) {
		return ValidationID
	}
	return ValidationOff
}

// Strategy returns the part's strategy, without StrategyPackage.
func (p *RecordPart) Strategy(k TopicConfigs) string {
	for _, name := range p.Strategies {
		if value, ok := k.Lookup(name); ok {
			return meaningOf(value)
		}
	}
	return TopicNameStrategy
}

// set applies a value of the option.
func (p *RecordPart) set(o *TopicOptions, e galgo.Header) (err error) {
	value := strings.ToLower(string(e.Value.Data))
	if e.Value.Kind != galgo.KindString || !slices.Contains(validationNames, value) {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "option %q is %.40q, want off, id or full", p.Option, e.Value)
	}
	o.Configs, err = o.Configs.with(p.Config, value).settleValidation(o.Configs)
	if value == galgo.ValidationOff { // The topic is then like one that has never had the option.
		configs := maps.Collect(o.Configs.All)
		delete(configs, p.Config)
		o.Configs = NewTopicConfigs(configs)
	}
	return err
}

func (p *RecordPart) read(o *TopicOptions) (galgo.Value, bool) {
	v := p.Validation(o.Configs)
	return galgo.StringValue(validationNames[v]), v != ValidationOff
}

// settleValidation removes the configs that contradict one which has changed since old.
func (k TopicConfigs) settleValidation(old TopicConfigs) (TopicConfigs, error) {
	configs := maps.Collect(k.All)
	count := len(configs)
	for _, p := range RecordParts {
		for _, synonyms := range [][]string{append([]string{p.Config}, p.Switches...), p.Strategies} {
			if err := settle(configs, synonyms, old); err != nil {
				return k, err
			}
		}
	}
	if len(configs) == count {
		return k, nil
	}
	return NewTopicConfigs(configs), nil
}

func settle(configs map[string]string, synonyms []string, old TopicConfigs) error {
	changed := func(name string) bool { return configs[name] != "" && configs[name] != old.Get(name) }
	i := slices.IndexFunc(synonyms, changed)
	if i < 0 {
		return nil
	}
	for _, name := range synonyms {
		switch value := configs[synonyms[i]]; {
		case meaningOf(configs[name]) == meaningOf(value):
		case changed(name):
			return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s=%s contradicts %s=%s; leave out one of them", name, configs[name], synonyms[i], value)
		default:
			delete(configs, name)
		}
	}
	return nil
}

// meaningOf is equal for the values that agree.
func meaningOf(value string) string {
	switch value {
	case galgo.ValidationOff:
		return "false"
	case galgo.ValidationID, galgo.ValidationFull:
		return "true"
	}
	return strings.TrimPrefix(value, StrategyPackage)
}
