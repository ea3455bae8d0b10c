package cli

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

func TestHeldRetentionIsExplained(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create orders small 1 -m 1MiB --keep-unread")
	send := "message send orders small -p 0 " + string(testenv.Noise(100<<10))
	must(t, environ, send)
	must(t, environ, "offset set 7 orders small 0 0")
	for range 20 {
		must(t, environ, send)
	}
	for !strings.Contains(must(t, environ, "topic get orders small").stdout, "Held by consumer 7") && !t.Failed() {
		time.Sleep(10 * time.Millisecond)
	}
	for line, want := range map[string]string{
		"topic get orders small -o json":   `"held_by":[{"kind":"consumer","name":"7","held_bytes":`,
		"offset list orders small -o json": `[{"kind":"consumer","name":"7","partition":0,"stored_offset":0,"lag":20,"held_bytes":1`,
	} {
		if r := must(t, environ, line); !strings.Contains(r.stdout, want) {
			t.Errorf("galgo %s: %s, want %s", line, r.stdout, want)
		}
	}
	if r := must(t, environ, "segment delete orders small 0 1 --yes"); !strings.Contains(r.stderr, "Deleted 0 segments") || !strings.Contains(r.stderr, "next offset of consumer 7 is 1") {
		t.Errorf("behind a consumer: %s", r.stderr)
	}
	if r := must(t, environ, "topic update orders small --retention 1s"); !strings.Contains(r.stderr, "consumer 7 is 20 messages behind") {
		t.Errorf("a lower retention: %s", r.stderr)
	}
}

func TestCompressionHasItsEffect(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create orders small 1 gzip")
	must(t, environ, "message send orders small -p 0 "+strings.Repeat("m", 100<<10))
	if r := must(t, environ, "topic get orders small"); !strings.Contains(r.stdout, "gzip") || strings.Contains(r.stdout, "no effect") {
		t.Error(r.stdout)
	}
	if r := must(t, environ, "topic get orders small -o json"); !regexp.MustCompile(`"size[a-z_]*":\d{3},`).MatchString(r.stdout) {
		t.Errorf("100 KiB of one letter take more than 999 bytes: %s", r.stdout)
	}
}

func TestSegmentDeleteCounts(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create orders small 1 --set segment_size=1MiB")
	for range 5 {
		must(t, environ, "message send orders small -p 0 "+string(testenv.Noise(600<<10)))
	}
	if r := must(t, environ, "segment delete orders small 0 5 --yes"); !strings.Contains(r.stderr, "Deleted 2 segments with 4 messages") || !strings.Contains(r.stderr, "The active segment is not deleted") {
		t.Error(r.stderr)
	}
}

func TestDeletionsWarnOfPartitionsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	nodes := []wire.ClusterNode{{Name: "a", Address: "a"}, {Name: "b", Address: "b"}}
	s.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{Name: "two", Nodes: nodes}.Append(nil)))
	s.Script(wire.Command(adminapi.ListProblems.Command), listed(`{"severity":"error","code":"partitions_unavailable","reason":"unavailable: 1","next":"start b"}`))
	for _, line := range []string{"stream purge orders", "topic purge orders events", "segment delete orders events 0 1", "topic update orders events --retention 1h"} {
		if r := must(t, environ, line); !strings.Contains(r.stderr, "Unavailable: 1. Start b.") {
			t.Errorf("galgo %s: %s", line, r.stderr)
		}
	}
}
