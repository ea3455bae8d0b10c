package queues

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

func wantGolden(f *testing.F, b []byte, golden string) {
	if hex.EncodeToString(b) != strings.ReplaceAll(golden, " ", "") {
		f.Fatalf("the format has changed: %x", b)
	}
	f.Add(b)
}

func FuzzChange(f *testing.F) {
	c := Change{Update, 1, 2, 3, 4, Definition{Name: "q", Start: Start{Time: 5}, Patch: Patch{Attempts: new(uint32(6)), Backoff: new([]time.Duration)}}, false, nil}
	wantGolden(f, c.Append(nil), "01 02 01000000 02000000 0300000000000000 04000000 0171 00 0500000000000000 00 00 0106000000 0100000000 00 00 00")
	c.Definition = Definition{Name: "q", Patch: Patch{Controls: Controls{Ordered: new(true), Paused: new(false), DeadLetterAge: new(NoAge)}}}
	wantGolden(f, c.Append(nil), "01 02 01000000 02000000 0300000000000000 04000000 0171 00 0000000000000000 02 00 00 00 00 00 00 0101 00 0100 01c0bdf0ffffffffff")
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := DecodeChange(b); err == nil && !bytes.Equal(c.Append(nil), b) {
			t.Errorf("it encodes to %x", c.Append(nil))
		}
	})
}

func FuzzSection(f *testing.F) {
	table := New()
	table.Put(&Queue{1, 2, 3, "q", 4, Start{Latest: true}, true, Settings{Lease: 1 << 32, Attempts: 5, Backoff: []time.Duration{6}, LeasedMax: 7, Uncommitted: true, DeadLetterTopic: "d"}, schema.Actor{User: 8, Born: 9}, true, schema.Actor{User: 10, Born: 11}, TopicID{12, 13, 14}})
	wantGolden(f, table.AppendSection(nil), "01000000 01000000 02000000 03000000 0400000000000000 08000000 0900000000000000 01 0a000000 0b00000000000000"+
		"0c000000 0d000000 0e00000000000000 0171 01 0000000000000000 01 010000000001000000 0105000000 01010000000600000000000000 0107000000 0101 010164")
	f.Fuzz(func(t *testing.T, b []byte) {
		table, r := New(), stored.NewReader("section", b)
		table.DecodeSection(r, func(*Queue) bool { return true })
		if r.End() == nil && table.Len() > 0 && (!bytes.Equal(table.AppendSection(nil), b) || table.Size() != 1+len(b)) {
			t.Errorf("it encodes to %x, and has the size %d", table.AppendSection(nil), table.Size())
		}
	})
}

func TestInvalidDefinitionsNameTheirCause(t *testing.T) {
	for want, d := range map[string]Definition{
		"name of a queue": {Name: strings.Repeat("q", 256)},
		"not at both":     {Name: "q", Start: Start{true, 1}},
		"999ms":           {Name: "q", Patch: Patch{Lease: new(999 * time.Millisecond)}},
		"13h":             {Name: "q", Patch: Patch{Lease: new(13 * time.Hour)}},
		"attempts":        {Name: "q", Patch: Patch{Attempts: new(uint32(AttemptsMax + 1))}},
		"17 steps":        {Name: "q", Patch: Patch{Backoff: new(make([]time.Duration, 17))}},
		"-1s":             {Name: "q", Patch: Patch{Backoff: &[]time.Duration{-time.Second}}},
		"leased":          {Name: "q", Patch: Patch{LeasedMax: new(uint32(0))}},
		"dead-letter":     {Name: "q", Patch: Patch{DeadLetterTopic: new("\xff")}},
		"age of dead":     {Name: "q", Patch: Patch{Controls: Controls{DeadLetterAge: new(-time.Second)}}},
	} {
		if err := d.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestEveryGroupConfigHasItsEffect(t *testing.T) {
	configs := map[string]string{ConfigLease: "15000", ConfigAttempts: "2", ConfigLeasedMax: "100", ConfigIsolation: "read_committed", ConfigDeadLetterTopic: "dlq.x"}
	for _, headersOnly := range []bool{true, false} {
		got := Defaults(true).WithConfigs(schema.NewTopicConfigs(configs))
		if want := (Settings{Lease: 15 * time.Second, Attempts: 2, LeasedMax: 100, DeadLetterTopic: "dlq.x", DeadLetterHeadersOnly: headersOnly}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		configs[ConfigDeadLetterCopy] = "TRUE"
	}
}

func TestOneUserCannotTakeAllQueues(t *testing.T) {
	table, ann, bob := New(), schema.Actor{Born: 1}, schema.Actor{Born: 2}
	fill := func(who schema.Actor, topicOf func(int) int) (n int, limit string) {
		for ; ; n++ {
			q := &Queue{Topic: uint32(topicOf(n)), ID: uint32(table.Len()), Name: strconv.Itoa(table.Len()), Creator: who}
			if limit, _ = table.CheckRoom(0, q.Topic, who); limit != "" {
				return n, limit
			}
			table.Put(q)
		}
	}
	for i, who := range []schema.Actor{ann, bob} {
		if n, limit := fill(who, func(int) int { return 0 }); n != PerTopicMax/2>>i || limit != LimitPerTopic {
			t.Errorf("user %d gets %d queues in a topic, and then reaches %s", i, n, limit)
		}
	}
	_, limit := fill(ann, func(n int) int { return n + 1 })
	const share = (PerClusterMax - PerTopicMax/4) / 2
	if perTopic, perUser := table.Fullest(); limit != LimitPerUser || perTopic.Used < perTopic.Max || perUser != (Usage{share, share}) {
		t.Errorf("%s is reached at %v and %v", limit, perTopic, perUser)
	}
	if _, err := table.CheckRoom(0, 1, bob); err != nil {
		t.Error(err)
	}
}
