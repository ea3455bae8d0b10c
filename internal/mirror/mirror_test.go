package mirror

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

func TestALongAttemptGoesOnOnlyWhileItIsCalled(t *testing.T) {
	for _, c := range []struct {
		name           string
		timeout, pause time.Duration
		starts         int
		done           bool
	}{
		{"called again", time.Hour, time.Second, 1, true},
		{"abandoned", time.Hour, 2 * abandonAfter, 2, false},
		{"interrupted", time.Second, time.Second, 2, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			as := attempts{clock: clock.System{}, parked: map[string]*attempt{}}
			starts, completed := make(chan bool, 2), make(chan bool, 2)
			var last adminapi.Promotion
			for range 2 {
				ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
				last, _ = as.run(ctx, "m", func(ctx context.Context) (p adminapi.Promotion, _ error) {
					starts <- true
					if p.Done = clock.Sleep(ctx, as.clock, callTime*3/2); p.Done {
						completed <- true
					}
					return p, nil
				})
				cancel()
				time.Sleep(c.pause)
			}
			if as.tasks.Wait(as.clock); len(starts) != c.starts || last.Done != c.done || (len(completed) > 0) != c.done {
				t.Errorf("%s: %d attempts began and %d completed, and the last call gives %+v", c.name, len(starts), len(completed), last)
			}
		})
	}
}

func TestPatternsSelectTopics(t *testing.T) {
	for _, c := range []struct {
		topics, exclude []string
		name            string
		want            bool
	}{
		{nil, nil, "orders", true}, {nil, nil, "_schemas", true}, {nil, nil, "__amazon_msk_canary", false},
		{[]string{"*"}, nil, "__x", false}, {[]string{"*", "__x"}, nil, "__x", true},
		{[]string{"shop.*"}, nil, "shop.a.b", true}, {[]string{"shop.*"}, nil, "shops", false}, {[]string{"shop"}, nil, "shop.a", false},
		{[]string{"shop.*"}, []string{"*.tmp"}, "shop.tmp", false},
	} {
		if wants(&adminapi.MirrorSettings{Topics: c.topics, Exclude: c.exclude}, c.name) != c.want {
			t.Errorf("%q without %q selects %s: %t", c.topics, c.exclude, c.name, !c.want)
		}
	}
	for _, p := range []string{"", ".*", "a|b", "^a$", "a?", "[a]", `a\.b`, "a b"} {
		if checkPatterns([]string{p}) == nil {
			t.Errorf("%q is taken for a pattern", p)
		}
	}
}

func TestAStuckRoundNamesThePartitionThatItWaitsFor(t *testing.T) {
	for reached, want := range []string{"partition 0 of t reaches offset 5", "partition 1 of t reaches offset 7", "<nil>"} {
		c := coordinator{topicCopier: topicCopier{link: &link{Options: &Options{Clock: clock.System{}}}}, findings: &findings{clock: clock.System{}}}
		partitions := []mirrored{{there: source.Partition{Topic: "t"}}, {there: source.Partition{Topic: "t", Index: 1}}}
		c.watchProgress(&round{partitions: partitions, watermarks: []uint64{5, 7}, reached: reached}, false)
		if got := fmt.Sprint(c.findings.jobs[jobWatermarks].err); !strings.Contains(got, want) {
			t.Errorf("after %d partitions it reports %q, want %q", reached, got, want)
		}
	}
}

func TestNoTopicIsDueInADeletedMirror(t *testing.T) {
	c := topicCopier{link: &link{mirror: &mirrors.Mirror{ID: 7}}}
	if due := c.due(metadata.New().View(), sourceTopics{{Name: "t"}}, true); len(due) > 0 {
		t.Errorf("%v is due", due[0])
	}
}
