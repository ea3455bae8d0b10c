package kafka

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/metadata/schema"
)

// withValidation adds the configs for schema validation.
func (specs configSpecs) withValidation() configSpecs {
	strategies := []string{schema.TopicNameStrategy, schema.RecordNameStrategy, schema.TopicRecordNameStrategy}
	for _, short := range slices.Clone(strategies) {
		strategies = append(strategies, schema.StrategyPackage+short)
	}
	for _, part := range schema.RecordParts {
		specs[part.Config] = configSpec{kind: kmsg.ConfigTypeString, defaultValue: "off", oneOf: "off id full"}
		for _, name := range part.Switches {
			specs[name] = configSpec{kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"}
		}
		for _, name := range part.Strategies {
			specs[name] = configSpec{kind: kmsg.ConfigTypeString, defaultValue: schema.TopicNameStrategy, oneOf: strings.Join(strategies, " ")}
		}
	}
	return specs
}

// checkConfigsLevel refuses new values for the configs that nodes of an earlier release would ignore.
func checkConfigsLevel(configs map[string]string, old schema.TopicConfigs, level schema.Level) apiError {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if !level.Has(schema.SchemaValidation) && schema.IsValidationConfig(name) && configs[name] != old.Get(name) {
			return newAPIError(kerr.InvalidConfig, "%s", schema.SchemaValidation.For(name).Refusal())
		}
	}
	return apiError{}
}
