package cli

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestEveryOptionHasItsForms(t *testing.T) {
	for _, o := range galgo.TopicOptionCatalogue() {
		if schema.SettingOf(o.Key).Forms == "" {
			t.Errorf("option %s: nothing says which values it takes", o.Key)
		}
	}
}

// What a list prints of a topic makes another topic with the same options.
func TestPrintedOptionsRoundTrip(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "stream create shop")
	for _, expiry := range []string{"never", "7 days", "1.5s", "90 min", "1152921504606846976µs"} {
		var first, second topic
		made := must(t, environ, "topic create shop first 1 none "+expiry+" -o json")
		if err := json.Unmarshal([]byte(made.stdout), &first); err != nil {
			t.Fatal(err)
		}
		made = must(t, environ, "topic create shop second 1 "+first.Compression+" "+first.Expiry+" -m "+first.MaxSize+" -o json")
		if err := json.Unmarshal([]byte(made.stdout), &second); err != nil {
			t.Fatal(err)
		}
		if first.Expiry != second.Expiry || first.MaxSize != second.MaxSize || first.Compression != second.Compression {
			t.Errorf("%s: %+v, and given back %+v", expiry, first, second)
		}
		line := strings.Fields("topic create shop third 1")
		rows := strings.Split(must(t, environ, "topic get shop first").stdout, "\n")
		for _, row := range rows[7:] { // behind the header and what is no option
			if key, value, found := strings.Cut(strings.TrimSuffix(row, " (default)"), " "); found {
				line = append(line, "--set", key+"="+strings.TrimSpace(value))
			}
		}
		if r := run(line, environ, ""); r.status != 0 || slices.Contains(line, "enforce_fsync=false") {
			t.Fatalf("galgo %q: exit %d, %s; want a topic that is synced like the first", line, r.status, r.stderr)
		}
		must(t, environ, "topic delete shop third")
		must(t, environ, "topic delete shop first")
		must(t, environ, "topic delete shop second")
	}
	must(t, environ, "pat create ci never")
	must(t, environ, "pat create until 2100-01-31 12:00:00 UTC")
	r := run([]string{"user", "create", "ann", "secret", "-g", "read_streams poll_messages"}, environ, "")
	if r.status != 0 || !strings.Contains(r.stdout, "read_streams poll_messages") {
		t.Errorf("exit %d, %q, %q, want both rights", r.status, r.stdout, r.stderr)
	}
}

func TestRefusedOptionsAreNamed(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "stream create shop")
	must(t, environ, "topic create shop invoices 1")
	for line, says := range map[string]string{
		"topic create shop x 1 none 0":                                               "message_expiry=0: want a time with its unit",
		"topic create shop x 1 -m 2MiB --set segment_size=1MiB --set colour=red":     "colour=red: there is no such option",
		"topic create shop x 1 --set durability=persisted --set enforce_fsync=false": "enforce_fsync",
		"topic update shop invoices invoices -m 5":                                   "max_topic_size: want bytes or a size",
		"topic create shop x 1 zip":                                                  "compression_algorithm=zip: want none or gzip",
		"topic create shop x 1 none soon":                                            "message_expiry=soon: want a time with its unit",
		"topic create shop x 1 none 7":                                               "message_expiry=7: want a time with its unit", // not 7 µs
		"topic create shop x 1 -m lots":                                              "max_topic_size=lots: want bytes or a size",
		"topic create shop x 1 -m 5":                                                 "max_topic_size=5 B: want bytes or a size such as \"10 GiB\", at least segment_size",
		"topic create shop x 1 --set enforce_fsync=maybe":                            "enforce_fsync=maybe: want true or false",
		"topic create shop x 1 none never --set colour=red":                          "colour=red: there is no such option",
		"topic update shop invoices invoices none soon":                              "message_expiry=soon: want a time with its unit",
		"topic update shop invoices invoices --set segment_size=1MiB":                "segment_size=1 MiB: it can only be set when a topic is created",
	} {
		wantExit(t, environ, line, ExitError, says)
	}
}

func TestCompactionOptions(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create orders table 1 --set compaction=true --set compaction_min_lag=1.5s --set tombstone_retention=0")
	must(t, environ, "topic update orders table table --set compaction_max_lag=2h --set segment_age=never")
	shown := must(t, environ, "topic get orders table --output words").stdout
	for _, want := range []string{`cleanup.policy +compact\n`, `min.compaction.lag.ms +1 second 500`, `max.compaction.lag.ms +2 hours`, `delete.retention.ms +0\n`, `segment.ms +unlimited`} {
		if !regexp.MustCompile(want).MatchString(shown) {
			t.Errorf("no %s in:\n%s", want, shown)
		}
	}
	for line, want := range map[string]string{
		"create orders t 1 --set compaction_min_lag=1h":                                                   "only with compaction=true",
		"create orders t 1 --set compaction=true --set segment_age=1h --set compaction_max_lag=5":         "compaction_max_lag=5: want a time",
		"create orders t 1 --set compaction=true --set compaction_min_lag=1h --set compaction_max_lag=1s": "compaction_min_lag is above",
		"update orders table table --set compaction_min_lag=3h":                                           "compaction_min_lag is above compaction_max_lag",
	} {
		if r := run(strings.Fields("topic "+line), environ, ""); r.status == 0 || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: status %d, %s", line, r.status, r.stderr)
		}
	}
}
