package schema

import (
	"testing"

	"galgo"
)

func TestProtectionNeedsItsLevelAndLeavesNoTrace(t *testing.T) {
	block := func(on bool) []byte { return AppendOption(nil, galgo.OptionProtected, galgo.BoolValue(on)) }
	if CheckOptionsLevel(block(true), Level5) == nil || CheckOptionsLevel(block(true), Level6) != nil {
		t.Error("the option does not begin at level 6")
	}
	on, err := DefaultTopicOptions().UpdateAtLevel(block(true), Level6, 1)
	if err != nil || on.Configs != "galgo.protected=true\n" {
		t.Fatalf("%q, %v", on.Configs, err)
	}
	if off, err := on.UpdateAtLevel(block(false), Level6, 1); err != nil || off != DefaultTopicOptions() {
		t.Errorf("%+v, %v", off, err)
	}
}
