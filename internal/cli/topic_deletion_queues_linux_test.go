package cli

import (
	"strings"
	"testing"
)

func TestDeletingCountsWhatQueuesLose(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	for _, line := range []string{
		"stream create shop", "stream create other", "topic create shop jobs 3",
		"message send shop jobs -p 0 one two three",
	} {
		must(t, environ, line)
	}
	queueWithDeadLetter(t, environ, "shop.jobs")
	must(t, environ, "message send shop jobs -p 1 four")
	for line, want := range map[string]string{
		"topic purge shop jobs":                         "3 unfinished messages and 1 dead letter",
		"topic delete shop.jobs":                        "3 unfinished messages",
		"stream delete shop":                            "3 unfinished messages",
		"stream delete other":                           "",
		"partition delete shop jobs 2":                  "1 unfinished message ",
		"partition delete shop jobs 1":                  "",
		"topic trim shop.jobs --partition 0 --offset 2": "at most 1 unfinished message and 1 dead letter",
	} {
		_, shown := atTerminal(t, t.Context(), environ, line, say("n"))
		before, _, asked := strings.Cut(shown, "Continue?")
		if !asked || strings.Contains(before, "Queue crew of shop.jobs loses "+want) != (want != "") {
			t.Errorf("galgo %s: %q, want the loss %q before the question", line, shown, want)
		}
	}
}
