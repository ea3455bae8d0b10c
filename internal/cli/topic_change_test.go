package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
	"galgo/internal/testutil/testenv"
)

// withKeyedTopic creates shop.t with 100 messages of 10 keys.
func withKeyedTopic(t *testing.T, flags string) (environ []string) {
	t.Helper()
	environ = live(t, 1)
	must(t, environ, "topic create shop.t "+flags)
	var lines strings.Builder
	for i := range 100 {
		fmt.Fprintf(&lines, "k%d:%d\n", i%10, i)
	}
	if r := run(strings.Fields("produce shop.t --key-separator :"), environ, lines.String()); r.status != 0 {
		t.Fatalf("produce: %s", r.stderr)
	}
	return environ
}

func effectOf(t *testing.T, environ []string, flags string) (effect client.TopicChangeEffect) {
	t.Helper()
	if err := json.Unmarshal([]byte(must(t, environ, "topic update shop.t --dry-run -o json "+flags).stdout), &effect); err != nil {
		t.Fatal(err)
	}
	return effect
}

func awaitStored(t *testing.T, environ []string, want uint64) {
	t.Helper()
	for {
		stored := effectOf(t, environ, "--set flush.ms=1").Stored
		if stored < want {
			t.Fatalf("%d messages are left, want %d", stored, want)
		}
		if stored == want {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func wantRefusal(t *testing.T, environ []string, line, want string) {
	t.Helper()
	if r := run(strings.Fields(line), environ, ""); r.status == 0 || !strings.Contains(r.stderr, want) {
		t.Errorf("galgo %s: exit %d, %q, want a refusal with %q", line, r.status, r.stderr, want)
	}
}

func TestTheForecastIsWhatAChangeDeletes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, created, change string
		deleted, compacted    uint64
	}{
		{"an age", "--partitions 3", "--set retention.ms=1ms", 100, 0},
		{"compaction", "--partitions 3", "--compact --set segment.ms=100", 90, 90},
		{"a lag that ends", "--compact --set min.compaction.lag.ms=30d --set segment.ms=100", "--delete-config min.compaction.lag.ms", 90, 90},
		{"a policy that begins to delete", "--set cleanup.policy=compact --set retention.ms=1", "--set cleanup.policy=delete", 100, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			environ := withKeyedTopic(t, c.created)
			want := client.TopicChangeEffect{KeepsLess: true, Stored: 100, Deleted: c.deleted, ByCompaction: c.compacted}
			if got := effectOf(t, environ, c.change); got != want {
				t.Fatalf("got %+v, want %+v", got, want)
			}
			if said := must(t, environ, "topic update shop.t "+c.change).stderr; !strings.Contains(said, fmt.Sprintf("This deletes %d of 100", c.deleted)) {
				t.Errorf("a script is told %q", said)
			}
			awaitStored(t, environ, 100-c.deleted)
		})
	}
}

func TestTheForecastSparesWhatIsHeld(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "--set keep.unread=true")
	must(t, environ, "consume shop.t --group slow --from start --count 10")
	wantRefusal(t, environ, "topic update shop.t --set retention.ms=30", "would delete up to 100 of 100 stored messages once they are read")
	if got, want := effectOf(t, environ, "--set retention.ms=1ms"), (client.TopicChangeEffect{KeepsLess: true, Stored: 100, OnceRead: 100}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	must(t, environ, "topic update shop.t --set retention.ms=1ms")
	for change, want := range map[string]client.TopicChangeEffect{
		"--set keep.unread=false":                       {KeepsLess: true, Stored: 100, Deleted: 100},
		"--set keep.unread=false --set retention.ms=1d": {KeepsLess: true, Stored: 100},
		"--set retention.ms=1d":                         {Stored: 100},
	} {
		if got := effectOf(t, environ, change); got != want {
			t.Errorf("%s: got %+v, want %+v", change, got, want)
		}
	}
}

func TestTheForecastNamesUnfinishedJobs(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "")
	must(t, environ, "queue create shop.t q")
	for _, takesJobs := range []bool{true, false} {
		said := must(t, environ, "topic update shop.t --retention 1ms --dry-run").stderr
		if !strings.Contains(said, "100 of 100") || strings.Contains(said, "perhaps also jobs that a queue has not finished") != takesJobs {
			t.Errorf("with unfinished jobs: %t: %q", takesJobs, said)
		}
		must(t, environ, "queue seek shop.t q --to end --yes")
	}
}

func largeLines(n int) string {
	var lines strings.Builder
	for range n {
		fmt.Fprintf(&lines, "%s\n", testenv.Noise(60_000))
	}
	return lines.String()
}

func TestTheForecastOfASize(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create shop.t --set segment.bytes=1MiB")
	for range 6 {
		if r := run(strings.Fields("produce shop.t"), environ, largeLines(10)); r.status != 0 {
			t.Fatal(r.stderr)
		}
	}
	effect := effectOf(t, environ, "--set retention.bytes=1MiB")
	if effect.Deleted == 0 || effect.Deleted >= 60 || effect.AtMost {
		t.Fatalf("got %+v, want some of 60 messages, exactly", effect)
	}
	must(t, environ, "topic update shop.t --set retention.bytes=1MiB")
	must(t, environ, "produce shop.t last") // A send applies the limit without a pass.
	awaitStored(t, environ, 61-effect.Deleted)
}

func TestTheForecastOfASegmentThatIsTooLarge(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create shop.t")
	produce := func(n int) {
		r := run(strings.Fields("produce shop.t"), environ, largeLines(n))
		if r.status != 0 {
			t.Fatal(r.stderr)
		}
	}
	want := func(flags string, want client.TopicChangeEffect) {
		t.Helper()
		got := effectOf(t, environ, flags)
		if got != want {
			t.Fatalf("%s: got %+v, want %+v", flags, got, want)
		}
	}
	produce(60)
	want("-m 4MiB", client.TopicChangeEffect{KeepsLess: true, Stored: 60})
	want("--set retention.bytes=1MiB", client.TopicChangeEffect{KeepsLess: true, Stored: 60, OnceDisplaced: 60})
	must(t, environ, "group create shop.t lagging")
	want("-m 2MiB --keep-unread", client.TopicChangeEffect{KeepsLess: true, Stored: 60, OnceDisplaced: 60}) // A read would free nothing.
	said := must(t, environ, "topic update shop.t -m 2MiB").stderr
	if !strings.Contains(said, "up to 60 of 60 stored messages of shop.t once their segment is sealed and enough newer messages follow it") {
		t.Errorf("it says %q", said)
	}
	produce(1)
	want("-m 1MiB", client.TopicChangeEffect{KeepsLess: true, Stored: 61, OnceDisplaced: 60})
	want("--retention 1d", client.TopicChangeEffect{KeepsLess: true, Stored: 61}) // The present size takes them as soon.
	want("--set retention.bytes=4MiB", client.TopicChangeEffect{Stored: 61})
	produce(29)
	awaitStored(t, environ, 30)
}

func TestAnAgeThatDeletesNeedsAUnit(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "")
	for _, flags := range []string{"--set retention.ms=30", "--set retention.ms=30 --yes", "--set retention.ms=0"} {
		wantRefusal(t, environ, "topic update shop.t "+flags, "has no unit, and as milliseconds it would delete 100 of 100 stored messages")
	}
	must(t, environ, "topic update shop.t --set retention.ms=604800000")
	must(t, environ, "topic update shop.t --set retention.ms=-1")
	// Here compaction deletes, and the age does not.
	must(t, environ, "topic update shop.t --set cleanup.policy=compact,delete --set retention.ms=604800000")
	must(t, environ, "topic update shop.t --set min.compaction.lag.ms=30d")
	wantRefusal(t, environ, "topic update shop.t --set min.compaction.lag.ms=30", "would delete 90 of 100")
}

func TestAChangeIsStoredWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "")
	must(t, environ, "topic create shop.taken")
	before := must(t, environ, "topic get shop.t -o json").stdout
	for line, want := range map[string]string{
		"topic update shop.t --set retention.ms=1h -m 10gigs":                      "max_topic_size",
		"topic update shop.t --compact --partitions 2 --set segment.ms=soon":       "segment.ms",
		"topic update shop.t taken --set retention.ms=1h --partitions 2":           "already exists",
		"topic update shop.t --retention 1h --set retention.ms=2h":                 "one setting",
		"topic update shop.t u --partitions 2 --set partition_resize_policy=fixed": "",
	} {
		wantRefusal(t, environ, line, want)
	}
	if after := must(t, environ, "topic get shop.t -o json").stdout; after != before {
		t.Errorf("refused changes have changed the topic from\n%s\nto\n%s", before, after)
	}
	must(t, environ, "topic update shop.t u --partitions 2 --set retention.ms=1h -m 10GiB --set cleanup.policy=compact,delete --set compaction_min_lag=2h")
	shown := strings.Join(strings.Fields(must(t, environ, "topic get shop.u -o words").stdout), " ")
	for _, want := range []string{"1 hour", "10 GiB", "compact,delete", "2 hours", "Partitions 2"} {
		if !strings.Contains(shown, want) {
			t.Errorf("no %q in %s", want, shown)
		}
	}
}

func TestProtectionCoversAllThatKeepsLess(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "--compact --set min.compaction.lag.ms=30d --set protected=true")
	for _, flags := range []string{
		"--delete-config min.compaction.lag.ms", "--set compaction_min_lag=1d", "--set delete.retention.ms=0", "--set tombstone_retention=1h",
		"--set segment.ms=1s", "--set max.compaction.lag.ms=31d", "--set min.cleanable.dirty.ratio=0", "--set segment.bytes=1MiB",
	} {
		wantRefusal(t, environ, "topic update shop.t "+flags, "galgo topic update shop.t --set protected=false")
	}
	must(t, environ, "topic update shop.t --set min.compaction.lag.ms=60d --set delete.retention.ms=2d")

	if r := run(strings.Fields("schema register shop.t-value - --type avro"), environ, `"string"`); r.status != 0 {
		t.Fatal(r.stderr)
	}
	must(t, environ, "schema delete shop.t-value")
	wantRefusal(t, environ, "schema delete shop.t-value --permanent", "protected topic")
	must(t, environ, "topic update shop.t --set protected=false --set delete.retention.ms=0")
	must(t, environ, "schema delete shop.t-value --permanent")
}

func TestASizeKeepsLessUnderEitherName(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	for i, c := range []struct {
		created, change string
		keepsLess       bool
	}{
		{"-m 64MiB", "--set retention.bytes=8MiB", true},
		{"-m 64MiB", "--set retention.bytes=32MiB", false},
		{"-m 64MiB", "--partitions 3", true},
		{"--set retention.bytes=32MiB", "--set retention.bytes=8MiB", true},
		{"--set retention.bytes=1000", "--set retention.bytes=999", true},
		{"--set retention.bytes=32MiB", "-m 70MiB", true},
		{"--set retention.bytes=32MiB", "-m 128MiB", false},
		{"--set retention.bytes=32MiB", "--partitions 3", false},
	} {
		must(t, environ, fmt.Sprintf("topic create shop.t%d --partitions 2 --set protected=true %s", i, c.created))
		r := run(strings.Fields(fmt.Sprintf("topic update shop.t%d %s", i, c.change)), environ, "")
		if refused := strings.Contains(r.stderr, "protected=false"); refused != c.keepsLess || refused == (r.status == 0) {
			t.Errorf("%s, then %s: exit %d, %q, want a refusal: %v", c.created, c.change, r.status, r.stderr, c.keepsLess)
		}
	}
}

func TestATombstoneThatDeletesNothingIsRefused(t *testing.T) {
	t.Parallel()
	environ := withKeyedTopic(t, "")
	lines := []string{"produce shop.t --tombstone --key k1", "message send shop t --tombstone --message-key k1"}
	for _, line := range lines {
		wantRefusal(t, environ, line, "is not compacted")
	}
	awaitStored(t, environ, 100)
	for _, line := range lines {
		must(t, environ, line+" --force")
	}
	awaitStored(t, environ, 102)
}

// Iggy's update passes the broker unplanned, so the metadata must know the rule too.
func TestTheMetadataProtectsTheRulesOfCompaction(t *testing.T) {
	t.Parallel()
	option := func(key, value string) galgo.Header {
		return galgo.Header{Key: galgo.StringValue(key), Value: galgo.StringValue(value)}
	}
	n := galgotest.Start(t)
	n.CreateTopic("shop.t", 1, option("compaction", "true"), option("compaction_min_lag", "30d"), option("protected", "true"))
	for _, o := range []galgo.Header{option("compaction_min_lag", "server_default"), option("tombstone_retention", "0")} {
		err := n.Client().UpdateTopic(t.Context(), galgo.NamedID("shop"), galgo.NamedID("t"), "t", o)
		if code, _ := galgo.CodeOf(err); code != galgo.CodeTopicProtected {
			t.Errorf("%v: got %v, want a refusal for protection", o.Key, err)
		}
	}
}
