package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"galgo/client"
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

func TestAProtectedTopicStopsTheDeletionOfAll(t *testing.T) {
	environ := live(t, 1)
	for _, line := range []string{"topic create z.a", "topic create z.b --set protected=true", "topic create z.c"} {
		must(t, environ, line)
	}
	wantExit(t, environ, "topic delete --yes z.a z.b z.c", ExitError, "0 of 3 topics are deleted")
	wantOutput(t, environ, "topic list", "z.a", "z.b", "z.c")
}

func TestAFailedChangeTellsWhatIsUncertain(t *testing.T) {
	var steps []*seekStep
	for id := range uint32(7) {
		steps = append(steps, &seekStep{Partition: id})
	}
	outcomes := map[uint32]client.Outcome{3: client.NotApplied, 4: client.Unknown, 5: client.Unknown}
	c, err := changeEach(t.Context(), steps, func(_ context.Context, s *seekStep) error {
		outcome, fails := outcomes[s.Partition]
		if !fails {
			return nil
		}
		return &client.Error{Outcome: outcome, Err: context.Canceled}
	})
	got := fmt.Sprintf("%s; %s; %s", placesOf(c.done), placesOf(c.uncertain), c.count(len(steps), "are moved"))
	if err == nil || got != "partition 0 to 2, partition 6; partition 4 to 5; 4 of 7 are moved, and perhaps 2 more" {
		t.Errorf("got %q, %v", got, err)
	}
}
