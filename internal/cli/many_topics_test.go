package cli

import (
	"fmt"
	"strings"
	"testing"
)

// The topics are more than a connection has requests in flight, and than one request deletes a group in.
func TestCommandsOnManyTopics(t *testing.T) {
	const topics = 300
	environ := live(t, 1)
	names := make([]string, topics)
	for i := range names {
		names[i] = fmt.Sprint("many.t", i)
		must(t, environ, "topic create "+names[i])
		must(t, environ, "produce "+names[i]+" a b")
	}
	want := func(line, text string, count int) {
		t.Helper()
		r := must(t, environ, line)
		got := strings.Count(r.stdout+r.stderr, text)
		if got != count {
			t.Fatalf("galgo %.40s has %q %d times, want %d: %.500s%.500s", line, text, got, count, r.stdout, r.stderr)
		}
	}
	want("consume many.* --to end --group g --format %v!", "!", 2*topics)
	want("group lag many.* -o json", `"lag":0`, topics)
	want("group seek g --all-topics --by -1 -o json", `"to_offset":1`, topics)
	want("group lag many.* -o json", `"lag":1`, topics)
	want("consume many.* --to end --group g --format %v!", "b!", topics)
	want("group delete g --all-topics --yes", "is deleted", topics)
	want("group lag many.* -o json", `"lag"`, 0)
	want("topic delete --yes "+strings.Join(names, " "), "is deleted", topics)
	want("topic list", "many.", 0)
}
