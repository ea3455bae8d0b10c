package cli

import (
	"encoding/json"
	"galgo/internal/cli/bench"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

// benchNode is a server for benchmarks that keep their topic.
type benchNode struct {
	t       *testing.T
	environ []string
	client  *client.Client
}

func newBenchNode(t *testing.T) benchNode {
	n := galgotest.Start(t)
	c := n.Client()
	token, err := c.CreateToken(t.Context(), "bench", 0)
	if err != nil {
		t.Fatal(err)
	}
	return benchNode{t, []string{"GALGO_ADDRESS=" + n.Addr(), "GALGO_TOKEN=" + token, "GALGO_HOME=" + t.TempDir()}, c}
}

// run runs a benchmark of small messages. Each of its rows must have counted so many of them.
func (n benchNode) run(line string, rows int, messages uint64) []bench.Result {
	n.t.Helper()
	r := must(n.t, n.environ, "bench "+line+" -m 10 --keep --reuse --set enforce_fsync=false -o json")
	var v struct{ Results []bench.Result }
	if err := json.Unmarshal([]byte(r.stdout), &v); err != nil || len(v.Results) != rows {
		n.t.Fatalf("%s: %s, %v; want %d results", line, r.stdout, err, rows)
	}
	for _, s := range v.Results {
		if s.Messages != messages {
			n.t.Errorf("%s: %s: %d messages, want %d", line, s.Name, s.Messages, messages)
		}
	}
	return v.Results
}

// stored counts the messages of each partition.
func (n benchNode) stored(topic string) (each []uint64) {
	n.t.Helper()
	details, err := n.client.Topic(n.t.Context(), galgo.NamedID("bench"), galgo.NamedID(topic))
	if err != nil {
		n.t.Fatal(err)
	}
	for _, p := range details.Partitions {
		each = append(each, p.MessagesCount)
	}
	return each
}

func TestBenchSpreadsOverPartitions(t *testing.T) {
	t.Parallel()
	n := newBenchNode(t)
	n.run("producer -c 1 --partitions 3 -b 10 -n 65", 1, 65)
	if got := n.stored("bench"); !slices.Equal(got, []uint64{25, 20, 20}) {
		t.Errorf("pinned: %v, want 25, 20, 20", got)
	}
	// Pinned, one of the two clients would have one partition and the other two.
	n.run("producer --topic balanced --balanced -c 2 --partitions 3 -b 10 -n 3000", 1, 3000)
	if got := n.stored("balanced"); slices.Max(got)-slices.Min(got) > 20 || got[0]+got[1]+got[2] != 3000 {
		t.Errorf("balanced: %v, want 3000 in all, and at most a batch of each client apart", got)
	}
}

func TestBenchConsumersGetEachMessageOnce(t *testing.T) {
	t.Parallel()
	n := newBenchNode(t)
	n.run("producer -c 1 --partitions 5 -b 10 -n 500", 1, 500)
	for _, flags := range []string{"-c 2", "-c 9", "--group -c 1", "--group -c 3", "--group -c 9"} {
		// Only the last poll of each partition is short: one that came twice would change the sum.
		if r := n.run("consumer -b 7 "+flags, 1, 500); r[0].Batches != 5*15 {
			t.Errorf("%s: %d polls, want 15 of each partition", flags, r[0].Batches)
		}
	}
	if groups, err := n.client.ConsumerGroups(t.Context(), galgo.NamedID("bench"), galgo.NamedID("bench")); err != nil || len(groups) > 0 {
		t.Errorf("groups that are left: %v, %v", groups, err)
	}
}

// All runs use one topic: each must poll its own messages, and none of the runs before it.
func TestBenchFromSendToPoll(t *testing.T) {
	t.Parallel()
	n := newBenchNode(t)
	for i, line := range []string{
		"both -c 3", "both -c 2 --balanced --in-flight 3", "both -c 4 --consumers 2 --balanced --group",
		"end-to-end -c 3", "end-to-end -c 5 --partitions 3", "end-to-end -c 2 --balanced --group", "end-to-end -c 5 --group",
	} {
		start := time.Now()
		delay := n.run(line+" -b 10 -n 205", 3, 205)[2]
		if most := time.Since(start).Seconds() * 1000; delay.Name != "send to poll" || delay.P50 <= 0 || delay.Max > most {
			t.Errorf("%s: %+v, want delays above 0 and within the %.1f ms of the run", line, delay, most)
		}
		if got := n.stored("bench"); got[0]+got[1]+got[2] != uint64(205*(i+1)) {
			t.Errorf("%s: the partitions have %v, want %d in all", line, got, 205*(i+1))
		}
	}
}

func TestBenchKeepsToItsRateLimit(t *testing.T) {
	t.Parallel()
	n := newBenchNode(t)
	for _, c := range []struct {
		kind string
		rows int
	}{{"producer", 1}, {"consumer", 1}, {"both", 3}, {"end-to-end --balanced --group", 3}} {
		start := time.Now()
		r := n.run(c.kind+" -c 2 -b 10 -n 200 --rate-limit 10KB", c.rows, 200)
		if took := time.Since(start); took < 200*time.Millisecond {
			t.Errorf("%s: 2 KB at 10 KB a second took %v", c.kind, took)
		}
		if c.rows == 3 && r[2].P50 > r[2].Seconds*1000*0.45 {
			t.Errorf("%s: %+v: the delay counts from the start of the run, not from the send", c.kind, r[2])
		}
	}
}

func TestBenchAllocatesNothingForAMessage(t *testing.T) {
	n := newBenchNode(t)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	n.run("end-to-end --balanced --group -c 1 -b 5000 -n 200000", 3, 200_000)
	runtime.ReadMemStats(&after)
	if got := after.Mallocs - before.Mallocs; got > 50_000 {
		t.Errorf("%d allocations for 200000 messages, with those of the server", got)
	}
}

func TestBenchRefusesBadValues(t *testing.T) {
	_, environ := start(t)
	for line, want := range map[string]string{
		"producer --rate-limit fast": "such as 50MB",
		"consumer --rate-limit -1":   "such as 50MB",
		"both --consumers -1":        "--consumers -1: want 1..4096",
		"both --consumers 4097":      "--consumers 4097: want 1..4096",
		"end-to-end --in-flight 2":   "galgo bench both",
		"producer --group":           "--group",
		"consumer --balanced":        "--balanced",
	} {
		if r := run(strings.Fields("bench "+line), environ, ""); r.status != int(ExitUsage) || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: exit %d, %s; want %d and %q", line, r.status, r.stderr, ExitUsage, want)
		}
	}
}
