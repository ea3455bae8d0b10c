package cli

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/api/when"
	"galgo/internal/cli/human"
	"galgo/internal/metadata/schema"
)

func TestHumanReadableValuesRoundTrip(t *testing.T) {
	for bytes, want := range map[uint64]string{galgo.Never: "unlimited", 10 << 30: "10 GiB", 1536 << 20: "1536 MiB", 5e9: "5 GB", 1<<30 + 1: "1073741825 B"} {
		if back, _ := schema.ParseTopicSize(want); human.Limit(bytes) != want || back != bytes {
			t.Errorf("%d bytes are %q and come back as %d, want %q", bytes, human.Limit(bytes), back, want)
		}
	}
	for µs, want := range map[uint64]string{7 * 86400e6: "7 days", 5400e6: "1 hour 30 minutes", 1_500_001: "1 second 500 ms 1 µs"} {
		if back, _ := schema.ParseExpiry(want); human.Duration(µs) != want || back != µs {
			t.Errorf("%d µs are %q and come back as %d, want %q", µs, human.Duration(µs), back, want)
		}
	}
	now := time.UnixMicro(someTime).Add(26 * time.Hour).In(time.FixedZone("east", 7200))
	for _, printed := range []string{human.Date(someTime), when.Timestamp(someTime), human.Age(26*3600+61) + " ago"} {
		if back, err := parseWhen("time", printed, now); back != someTime {
			t.Errorf("%q comes back as %d, %v", printed, back, err)
		}
	}
}

func TestTablesHaveNoLongNumbers(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic update orders events events none 7 days -m 10GiB")
	if r := run(strings.Fields("message send orders events"), environ, strings.Repeat("x", 2e6)); r.status != 0 {
		t.Fatal(r.stderr)
	}
	long := regexp.MustCompile(`(?m)^.*(  [0-9]{6,}\b|1970-|0m0s).*$`)
	for _, line := range []string{"stream list", "topic list orders", "topic get orders events", "partition list orders events", "options topic", "stats", "user list", "group lag"} {
		for _, row := range long.FindAllString(must(t, environ, line+" -o words").stdout, -1) {
			if !strings.HasPrefix(row, "Process ID") && !strings.HasPrefix(row, "Hostname") {
				t.Errorf("galgo %s prints %s", line, row)
			}
		}
	}
}

func TestTablesInAPipeSplitIntoColumns(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic update orders events events none 7 days -m 10GiB")
	if r := run(strings.Fields("message send orders events"), environ, strings.Repeat("x\n", 1000)); r.status != 0 {
		t.Fatal(r.stderr)
	}
	got := must(t, environ, "topic list orders").stdout
	if !regexp.MustCompile(`\n0 +\S+Z +events +[0-9]+ +10737418240 +none +168h0m0s +1000 +1\n`).MatchString(got) {
		t.Errorf("a script cannot read\n%s", got)
	}
}
