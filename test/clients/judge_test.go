//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestJudgeRead(t *testing.T) {
	for _, tt := range []struct {
		name  string
		acked int
		read  []int
		again int
		want  string // part of the error; "": none
	}{
		{"all, in order", 4, numbers(0, 4), 0, ""},
		{"more than was acknowledged", 4, numbers(0, 9), 0, ""},
		{"sent again", 6, slices.Concat(numbers(0, 4), numbers(2, 6)), 2, ""},
		{"one in the middle is missing", 4, []int{0, 1, 3}, 0, "message 3 follows message 1"},
		{"out of order", 4, []int{0, 2, 1, 3}, 0, "message 2 follows message 0"},
		{"the end is missing", 4, numbers(0, 3), 0, "4 messages were acknowledged"},
	} {
		again, err := judgeRead(tt.acked, tt.read)
		if again != tt.again || (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %d, %v, want %d, %q", tt.name, again, err, tt.again, tt.want)
		}
	}
}

// sentTo has the messages of the keys in three partitions, as JSON has them.
func sentTo(partitionOf func(key int) int) []any {
	partitions := []any{[]any{}, []any{}, []any{}}
	for n := range sentMessages {
		p := partitionOf(n / sentBatch % sentKeys)
		partitions[p] = append(partitions[p].([]any), float64(n))
	}
	return partitions
}

func TestJudgeSent(t *testing.T) {
	byKey := sentTo(func(key int) int { return key % 3 })
	swapped := sentTo(func(key int) int { return key % 3 })
	first := swapped[0].([]any)
	first[0], first[1] = first[1], first[0]
	for _, tt := range []struct {
		name string
		got  facts
		want string
	}{
		{"by key", facts{"partitions": byKey, "headers": float64(sentMessages)}, ""},
		{"without headers", facts{"partitions": byKey}, ""},
		{"some headers are lost", facts{"partitions": byKey, "headers": float64(7)}, "7 messages have their user headers"},
		{"a partition is lost", facts{"partitions": byKey[1:]}, "messages are there"},
		{"out of order", facts{"partitions": swapped}, "after message"},
		{"a key in two partitions", facts{"partitions": []any{[]any{0.0}, []any{1.0}}}, "are in partitions 0 and 1"},
	} {
		if err := judgeSent(tt.got); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestJudgeErrors(t *testing.T) {
	for answer, ok := range map[string]bool{
		"None": true, "null": true, "Stream with ID: 0 was not found.": true, "StreamIdNotFound(x)": true, "code 1009": true,
		"Disconnected": false, "[]": false, "error 42010": false, "": false,
	} {
		if err := judgeErrors(facts{"answers": map[string]any{"get": answer}}); (err == nil) != ok {
			t.Errorf("%q: got %v, want it accepted: %t", answer, err, ok)
		}
	}
}

func TestOnlyAFailedStepFailsTheRun(t *testing.T) {
	var r runner
	cells := []string{r.cell("create", nil), r.cell("group", fmt.Errorf("%w: join", errImpossible)), r.cell("kill", errors.New("it hangs"))}
	if want := []string{"yes", "–", failed}; !slices.Equal(cells, want) {
		t.Errorf("cells %q, want %q", cells, want)
	}
	if len(r.failures) != 1 || r.failures[0].Error() != "kill: it hangs" {
		t.Errorf("failures %q, want that of kill", r.failures)
	}
}

// Rows that say the same become one, with the transports and nodes for which it is true.
func TestTable(t *testing.T) {
	well := slices.Repeat([]string{"yes"}, len(scenario))
	ill := slices.Concat(well[1:], []string{failed})
	var made table
	made.rows = []row{
		{"A 1", []string{"tcp"}, []string{"1"}, well}, {"A 1", []string{"tcp"}, []string{"3"}, well},
		{"A 1", []string{"ws"}, []string{"1"}, well}, {"A 1", []string{"ws"}, []string{"3"}, well},
		{"A 1", []string{"quic"}, []string{"1"}, well}, {"A 1", []string{"quic"}, []string{"3"}, ill},
		{"B 1", []string{"tcp"}, []string{"1"}, well},
	}
	made.remark("A 1, kill", "tcp on 3", remark{"sent again", 10})
	made.remark("A 1, kill", "ws on 3", remark{"sent again", 20})
	lines := strings.Split(strings.TrimSpace(made.String()), "\n")
	for i, want := range []string{"| A 1 | tcp, ws | 1, 3 | yes", "| A 1 | quic | 1 | yes", "| A 1 | quic | 3 | yes", "| B 1 | tcp | 1 | yes", "", "- A 1, kill (tcp on 3: 10; ws on 3: 20): sent again"} {
		if len(lines) != 8 || !strings.HasPrefix(lines[2+i], want) {
			t.Fatalf("got\n%s\nwant line %d to begin %q", &made, 2+i, want)
		}
	}
}
