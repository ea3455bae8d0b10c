package schema

import (
	"testing"

	"galgo"
)

func TestTheLastSpellingOfValidationWins(t *testing.T) {
	const confluent, redpanda, own = "confluent.value.schema.validation", "redpanda.value.schema.id.validation", "value.schema.validation"
	o := DefaultTopicOptions()
	for i, step := range []struct {
		name, value string
		want        Validation
		stored      TopicConfigs
	}{
		{confluent, "true", ValidationID, confluent + "=true\n"},
		{galgo.OptionValueSchemaValidation, "Full", ValidationFull, confluent + "=true\n" + own + "=full\n"},
		{redpanda, "false", ValidationOff, redpanda + "=false\n"},
		{galgo.OptionValueSchemaValidation, "id", ValidationID, own + "=id\n"},
		{redpanda, "true", ValidationID, redpanda + "=true\n" + own + "=id\n"},
		{galgo.OptionValueSchemaValidation, "off", ValidationOff, ""},
	} {
		var err error
		if old := o.Configs; IsConfigOption(step.name) {
			o, err = o.UpdateAtLevel(rawBlock(step.name, galgo.StringValue(step.value)), Level5, 1)
		} else {
			o.Configs = old.with(step.name, step.value)
			o, err = o.Reconfigured(o.Configs, old, 1, false, false)
		}
		got, shown := RecordParts[1].Validation(o.Configs), len(o.ShownExplicit()) > 0
		if err != nil || got != step.want || o.Configs != step.stored || shown != (got != ValidationOff) || shown && !o.Configs.MayValidate() {
			t.Fatalf("step %d: got %d with %q, shown %v, %v; want %+v", i, got, o.Configs, shown, err, step)
		}
	}
	o.Configs = confluent + "=true\n" + redpanda + "=false\n"
	if _, err := o.Reconfigured(o.Configs, "", 1, false, false); err == nil {
		t.Errorf("%q is accepted", o.Configs)
	}
}

func TestValidationNeedsLevel5(t *testing.T) {
	block := rawBlock(galgo.OptionKeySchemaValidation, galgo.StringValue("id"))
	for _, r := range []UpdateResourceRequest{{Options: block}, {Reset: []string{galgo.OptionKeySchemaValidation}}} {
		if below, at := r.CheckLevel(Level4), r.CheckLevel(Level5); below == nil || at != nil {
			t.Errorf("%+v: got %v at level 4, and %v at level 5", r, below, at)
		}
	}
}
