package cli

import (
	"strings"
	"testing"
)

func TestGroupLag(t *testing.T) {
	t.Parallel()
	environ := live(t, 2)
	must(t, environ, "group create orders events idle")
	must(t, environ, "stream create other")
	must(t, environ, "topic create other things 1")
	must(t, environ, "group create other things readers")
	for _, v := range []string{"", " orders", " orders events", " orders events workers"} {
		if r := must(t, environ, "group lag --over 0 -o json"+v); strings.Count(r.stdout, `"lag":0}`) != map[string]int{"": 5, " orders": 4, " orders events": 4, " orders events workers": 2}[v] {
			t.Errorf("group lag%s of empty partitions: %s", v, r.stdout)
		}
	}
	must(t, environ, "message send orders events -p 0 a b c")
	must(t, environ, "message send orders events -p 1 x")
	must(t, environ, "offset set -k group workers orders events 0 0")
	r := must(t, environ, "group lag orders events workers --over 3 -o json")
	if !strings.Contains(r.stdout, `"partition_id":0,"lag":2,"oldest_unread":"20`) || !strings.Contains(r.stdout, `"partition_id":1,"lag":1,"oldest_unread":"20`) {
		t.Errorf("after one message of four: %s", r.stdout)
	}
	if r := run(strings.Fields("group lag --over 2"), environ, ""); r.status != int(ExitError) || !strings.Contains(r.stderr, "workers of topic orders.events is 3 messages behind") || !strings.Contains(r.stdout, "readers") {
		t.Errorf("--over 2: exit %d, %s, %s, want %d, the table and who is slow", r.status, r.stdout, r.stderr, ExitError)
	}
	if r := must(t, environ, "offset get -k group workers orders events 0 -o json"); !strings.Contains(r.stdout, `"current_offset":2,"stored_offset":0,"lag":2`) {
		t.Errorf("offset get: %s", r.stdout)
	}
	must(t, environ, "offset set -k group workers orders events 1 0")
	if r := must(t, environ, "offset get -k group workers orders events 1 -o json"); !strings.Contains(r.stdout, `"current_offset":0,"stored_offset":0,"lag":0`) {
		t.Errorf("offset get after all is read: %s", r.stdout)
	}
	if r := run(strings.Fields("group lag orders events nobody"), environ, ""); r.status != int(ExitNotFound) {
		t.Errorf("of no group: exit %d, want %d: %s", r.status, ExitNotFound, r.stderr)
	}
}

// The scripted server has kept the messages from offset 10 to 11, and 4 is stored.
func TestLagIsWhatCanStillBeRead(t *testing.T) {
	_, environ := start(t)
	r := must(t, environ, "offset get 1 orders events 1 -o json")
	if !strings.Contains(r.stdout, `"lag":2`) {
		t.Errorf("got %s, want a lag of 2", r.stdout)
	}
}
