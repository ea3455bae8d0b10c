package cli

import (
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
)

func TestUpgradeAsksAtATerminal(t *testing.T) {
	t.Parallel()
	n, environ := startBeforeUpgrade(t, withTolerated...)
	_, shown := atTerminal(t, t.Context(), environ, "cluster upgrade", say("n"))
	before, _, asked := strings.Cut(shown, "Continue?")
	if !asked || !strings.Contains(before, "User app would lose") {
		t.Errorf("the terminal shows %q, want the lost access before the question", shown)
	}
	wantLevel(t, n, schema.LevelServed)
	atTerminal(t, t.Context(), environ, "cluster upgrade", say("y"))
	wantLevel(t, n, schema.LevelKnown)
}
