package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// newCompacted is newCopying with compacted topics. The server runs a pass whenever a segment is full.
func newCompacted(t *testing.T) *copying {
	x := newCopying(t)
	for _, topic := range []string{"from", "to"} {
		x.must(fmt.Sprintf("topic update s %s %[1]s --set compaction=true --set compaction_dirty_ratio=0", topic))
	}
	return x
}

// put sends one batch to partition 0. Each message is given as key=value, which is also its payload.
func (x *copying) put(topic string, pairs ...string) {
	x.Helper()
	var messages []galgo.Message
	for _, pair := range pairs {
		key, _, _ := strings.Cut(pair, "=")
		m, err := client.KeyedMessage([]byte(key), []byte(pair))
		noError(x.T, err)
		messages = append(messages, m)
	}
	_, err := x.client.SendMessages(x.Context(), galgo.NamedID("s"), galgo.NamedID(topic), galgo.ToPartition(0), messages)
	noError(x.T, err)
}

// compact fills the open segment of s/from with one message, and waits for the pass.
func (x *copying) compact() {
	x.Helper()
	x.put("from", "large="+string(testenv.Noise(1<<20)))
	x.awaitPass("from")
}

func (x *copying) awaitPass(topic string) {
	x.Helper()
	for !strings.Contains(x.must("topic get s "+topic+" -o json").stdout, `"uncompacted_messages":0,"partitions"`) {
		time.Sleep(10 * time.Millisecond)
	}
}

func TestExportOfACompactedTopicHasEveryKey(t *testing.T) {
	t.Parallel()
	x := newCompacted(t)
	x.put("from", "a=0", "b=1", "c=2", "a=3", "a=4", "d=5", "e=6")
	x.compact()
	whole := x.must("topic export s from").stdout
	x.pipe(whole, "topic import s to", ExitOK, "")
	x.wantCopy()

	// An export is interrupted, and compaction replaces messages that it has not reached, the first one included.
	lines := slices.Collect(strings.Lines(whole))
	x.put("from", "b=8", "d=9")
	x.compact()
	x.write(lines[0])
	x.must("topic export s from --resume " + x.file)
	extended := slices.Collect(strings.Lines(readFile(t, x.file)))
	for n := 1; n < len(extended); n++ {
		x.write(strings.Join(extended[:n], ""))
		x.must("topic export s from --resume " + x.file)
		if readFile(t, x.file) != strings.Join(extended, "") {
			t.Fatalf("the export differs if it is resumed after %d lines", n)
		}
	}
	x.anew()
	x.must("topic import s to " + x.file)
	x.wantCopy()

	x.must("topic purge s from")
	x.put("from", "a=0", "b=1", "c=2", "c=3", "c=4", "c=5", "c=6", "c=7", "c=8")
	x.compact()
	x.write(lines[0] + lines[1])
	x.pipe("", "topic export s from --resume "+x.file, ExitError, "purged")
}

func TestImportResumesInACompactedTopic(t *testing.T) {
	t.Parallel()
	x := newCompacted(t)
	var lines []string
	for i, key := range []string{"a", "b", "a", "a", "large", "c"} {
		value := fmt.Sprint(i)
		if key == "large" {
			value = string(testenv.Noise(1 << 20))
		}
		lines = append(lines, fmt.Sprintf(`{"key":{"text":%q},"payload":{"text":%q}}`+"\n", key, value))
	}
	x.pipe(strings.Join(lines[:5], ""), "topic import s to", ExitOK, "")
	x.awaitPass("to")
	x.pipe(lines[5], "topic import s to --resume", ExitError, "offset 0 of partition 0 was removed by compaction")
	x.pipe(lines[5]+lines[5], "topic import s to --resume", ExitError, "offset 1 of partition 0 is not the message of line 2")
	x.pipe(strings.Join(lines, ""), "topic import s to --resume --from-offsets 0,0", ExitError, "was removed by compaction")
	x.pipe(strings.Join(lines, ""), "topic import s to --resume", ExitOK, "")
	if got := len(x.messages("to")); got != 4 {
		t.Errorf("the topic has %d messages, want 4", got)
	}
}

func TestCommandsPassGaps(t *testing.T) {
	t.Parallel()
	x := newCompacted(t)
	want := func(line string, texts ...string) {
		t.Helper()
		got := strings.Join(strings.Fields(x.must(line).stdout), " ")
		for _, text := range texts {
			if !strings.Contains(got, text) {
				t.Errorf("galgo %s prints no %q: %.1000s", line, text, got)
			}
		}
	}
	x.put("from", "a=0", "b=1", "c=2", "a=3", "a=4", "a=5", "a=6")
	want("topic get s from", "Last compacted never", "Messages not yet compacted 7")
	x.compact()
	want("topic get s from", "Last compacted 2", "Messages not yet compacted 0")
	want("message poll s from 0 --offset 3 -o json", `"offset":6,`)
	want("message poll s from 0 --last -m 3 -o json", `"offset":2,`)
	x.must("offset set 1 s from 0 3")
	want("offset get 1 s from 0 -o json", `"lag":2`)
	x.must("group create s from g")
	want("group seek s from g --partition 0 --offset 4 -o json", `"from_offset":1,"to_offset":6,`)

	x.must("stream update s orders")
	x.must("topic update orders from events")
	f := startTail(t, x.environ, "-n 3 --grep 2")
	f.want("0/2  c=2")
	x.must("message send orders events -p 0 22")
	f.want("0/8  22")
	f.stop()
}
