package share

import (
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
)

var now = time.Unix(1_000_000, 0)

func TestMemberOfAFormerCoordinatorIsAdopted(t *testing.T) {
	var g Groups
	for i, step := range []struct {
		id     string
		topics []string
		after  time.Duration
		want   *kerr.Error
	}{
		{"a", nil, 0, kerr.CoordinatorLoadInProgress},
		{"b", nil, 0, kerr.CoordinatorLoadInProgress},
		{"a", []string{"jobs"}, 0, nil},
		{"a", nil, 2 * subscriptionWait, nil},
		{"b", nil, 2 * subscriptionWait, kerr.UnknownMemberID},
	} {
		if _, err := g.Heartbeat("g", Member{Key: Key{ID: step.id}, Epoch: 3, Topics: step.topics, Expires: now.Add(time.Hour)}, now.Add(step.after)); err != step.want {
			t.Errorf("heartbeat %d: got %v, want %v", i, err, step.want)
		}
	}
}

func TestMembersOfOneUserLeaveRoomAndExpire(t *testing.T) {
	var g Groups
	join := func(user uint32, id string, entries int) *kerr.Error {
		_, err := g.Heartbeat("g", Member{Key: Key{id, schema.Actor{User: user}}, Topics: make([]string, entries-OwnEntries), Expires: now}, now)
		return err
	}
	if got := []*kerr.Error{join(1, "a", EntriesMax/2), join(1, "b", 5), join(2, "a", 5)}; !slices.Equal(got, []*kerr.Error{nil, kerr.GroupMaxSizeReached, nil}) {
		t.Errorf("got %v", got)
	}
	if used, _ := g.Fullest(now.Add(time.Minute)); used > 0 || len(g.Names(now)) > 0 {
		t.Errorf("silent members keep %d entries and the groups %v", used, g.Names(now))
	}
}

func TestEachPartitionHasTwoMembers(t *testing.T) {
	for _, partitions := range []int{1, windowMin, windowMin + 1, 1000} {
		for _, members := range []int{1, 2, 7, 100} {
			var g Groups
			for i := range 2 * members {
				m, _ := g.Heartbeat("g", Member{Key: Key{ID: strconv.Itoa(i % members)}, Topics: []string{"jobs"}, Expires: now}, now)
				g.Assign("g", m.Key, []Topic{{Partitions: partitions}})
			}
			readers := make([]int, partitions)
			for _, m := range g.Members("g", now) {
				for _, p := range m.Assigned[0].Indexes() {
					readers[p]++
				}
			}
			if least, most := slices.Min(readers), slices.Max(readers); least < min(members, 2) || most > 3+members*windowMin/partitions {
				t.Errorf("%d members: each of %d partitions has %d to %d", members, partitions, least, most)
			}
		}
	}
}

func TestAcknowledgementsBecomeFewValidSteps(t *testing.T) {
	batch := func(first, last int64, types ...int8) Batch {
		return Batch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
	}
	got, _ := Lease{Base: 10, Renewal: 7}.Steps([]Batch{batch(10, 12, 1), batch(13, 14, 1, 4), batch(16, 16, 4)})
	if want := []queue.Step{{Action: queue.Accept, To: 4}, {Action: queue.Renew, From: 4, To: 5, Time: 7}, {Action: queue.Renew, From: 6, To: 7, Time: 7}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, wrong := range [][]Batch{
		{batch(9, 10, 1)}, {batch(-1, 10, 1)}, {batch(11, 10, 1)}, {batch(10, 10)}, {batch(10, 12, 1, 1)}, {batch(10, 10, 4)}, {batch(10, 10, 5)},
		{batch(10, 10, -1)}, {batch(10, math.MaxInt64, 1)}, {batch(10, 11, 1), batch(11, 12, 1)},
	} {
		if _, err := (Lease{Base: 10}).Steps(wrong); err == nil {
			t.Errorf("%v is accepted", wrong)
		}
	}
}

func TestParseStart(t *testing.T) {
	for value, want := range map[string]queues.Start{
		"earliest": {}, "latest": {Latest: true}, "by_duration:P9999D": {}, "by_duration:P1DT1h1M1.5S": {Time: 909_938_500_000},
	} {
		if got, ok := ParseStart(value, now); !ok || got != want {
			t.Errorf("%s: got %v, want %v", value, got, want)
		}
	}
	for _, value := range []string{"", "none", "by_duration:P", "by_duration:P1DT", "by_duration:P1M", "by_duration:-PT1H"} {
		if _, ok := ParseStart(value, now); ok {
			t.Errorf("%q is accepted", value)
		}
	}
}
