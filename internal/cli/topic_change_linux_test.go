package cli

import (
	"strings"
	"testing"
)

func TestAnUpdateAsksOnlyIfItDeletes(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "")
	for line, want := range map[string]string{
		"topic update shop.t --compact":                  "This deletes 90 of 100 stored messages of shop.t, by compaction.",
		"topic update shop.t --set retention.ms=7ms":     "This deletes 100 of 100 stored messages of shop.t.",
		"topic update shop.t --set retention.ms=7d":      "",
		"topic update shop.t --set compression.type=lz4": "",
	} {
		status, shown := atTerminal(t, t.Context(), environ, line, say("n"))
		if asked := strings.Contains(shown, "Continue?"); asked != (want != "") || asked == (status == 0) || !strings.Contains(shown, want) {
			t.Errorf("galgo %s: exit %d, %q, want %q", line, status, shown, want)
		}
	}
	if shown := must(t, environ, "topic get shop.t").stdout; strings.Contains(shown, "compact") {
		t.Errorf("the answer was no, but the topic is changed:\n%s", shown)
	}
	if status, shown := atTerminal(t, t.Context(), environ, "topic update shop.t --set retention.ms=7ms", say("y")); status != 0 {
		t.Fatalf("exit %d, %q", status, shown)
	}
	awaitStored(t, environ, 0)
}
