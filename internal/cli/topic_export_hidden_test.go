package cli

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

// hide stores three messages in each partition of s/from, as one of Iggy's SDKs does, and returns the export.
func (x *copying) hide(partitions uint32) string {
	for i := range 3 * partitions {
		noError(x.T, x.copyHidden("from", i%partitions, partitions, galgo.Message{ID: galgo.MessageID{1, 2, byte(i), byte(partitions)}, Timestamp: 1, Payload: []byte("job")}))
	}
	return x.must("topic export s from").stdout
}

// wantOneJobOfEachPartition expects that the queue q of a topic lets no job overtake another.
func (x *copying) wantOneJobOfEachPartition(topic string, partitions int) {
	x.Helper()
	for running := 0; running < partitions; {
		got, err := x.client.Queue(topic, "q").Receive(x.Context(), client.ReceiveOptions{Max: 10})
		noError(x.T, err)
		for _, job := range got {
			if job.Offset > 0 {
				x.Fatalf("in %s, job %d:%d runs beside an earlier one", topic, job.Partition, job.Offset)
			}
		}
		running += len(got)
	}
}

func TestImportKeepsTheOrderOfHiddenKeys(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	whole := x.hide(2)
	x.pipe(whole, "topic import s to", ExitOK, "")
	x.wantCopy()
	x.must("queue create s.to q --ordered")
	x.wantOneJobOfEachPartition("s.to", 2)

	x.must("topic create s half 1")
	x.must("queue create s.half q --ordered")
	x.pipe(whole, "topic import s half --by-key", ExitOK, "")
	x.wantOneJobOfEachPartition("s.half", 1)
}

func TestImportRefusesHiddenKeysThatWouldLoseTheirOrder(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	whole := x.hide(2)
	x.must("topic create s three 3")
	x.pipe(whole, "topic import s three", ExitError, "--without order")
	x.pipe(whole, "topic import s three --without order", ExitOK, "")
	x.write(whole)
	x.pipe("", "topic import s to --partition 0 "+x.file, ExitError, "from partition 1 of 2 to 0 of 2")

	x.must("queue create s.to q --ordered")
	x.must("topic update s.to --key-hash librdkafka")
	x.pipe(whole, "topic import s to", ExitError, "--key-hash iggy")
	got := x.messages("to")
	if len(got) > 0 {
		t.Errorf("refused imports have left %q", got)
	}

	x.must("topic update s.from --partitions 3")
	x.pipe(x.hide(3), "topic import s three --append", ExitError, "that key may be in two")
	x.must("topic purge s from")
	x.pipe(x.hide(3), "topic import s three --append", ExitOK, "")
}

func TestImportRefusesHiddenDeadLettersOfOtherPartitions(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.hide(2)
	for i, want := range []Exit{ExitOK, ExitError} {
		headers := fields(galgo.StringValue("__dlq.errors.partition"), galgo.StringValue("0"), galgo.StringValue("__dlq.errors.partition.count"), galgo.StringValue(fmt.Sprint(4-i)))
		x.fill(0, galgo.Message{ID: galgo.MessageID{9, byte(i)}, Timestamp: 1, UserHeaders: headers})
		x.pipe(x.must("topic export s from").stdout, "topic import s to --append", want, strings.Repeat("placed for 3 partitions", i))
	}
}

func TestAClusterAtLevel6ImportsHiddenKeys(t *testing.T) {
	t.Parallel()
	from, to := newCopying(t), copyingAt(t, galgotest.StartWith(t, "cluster.level_max=6").Addr())
	to.pipe(from.hide(2), "topic import s to", ExitOK, "")
	got := to.messages("to")
	if len(got) != 6 {
		t.Errorf("the copy has %q", got)
	}
}

func (x *copying) copyHidden(topic string, partition, partitions uint32, m galgo.Message) error {
	_, err := x.client.CopyHiddenKeys(x.Context(), galgo.NamedID("s"), galgo.NamedID(topic), partition, partitions, []galgo.Message{m})
	return err
}

func TestTheServerRefusesCopiesOfHiddenKeysThatDoNotFit(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	before, _, _ := x.client.Admin().HiddenKeys(x.Context(), galgo.NamedID("s"), galgo.NamedID("to"))
	job := galgo.Message{ID: galgo.MessageID{1, 2, 3}, Timestamp: 1}
	stray := job
	stray.UserHeaders = fields(galgo.StringValue("__dlq.errors.partition"), galgo.StringValue("0"), galgo.StringValue("__dlq.errors.partition.count"), galgo.StringValue("3"))
	refused := func(err error, reason string) {
		t.Helper()
		code, _ := galgo.CodeOf(err)
		if code != galgo.CodeKeyMisplaced || !strings.Contains(err.Error(), reason) {
			t.Errorf("got %v, want a refusal with %q", err, reason)
		}
	}
	refused(x.copyHidden("to", 0, 3, job), "placed for 3 partitions")
	x.must("queue create s.to q --ordered")
	refused(x.copyHidden("to", 0, 3, job), "placed for 3 partitions")
	refused(x.copyHidden("to", 0, 2, stray), "this dead letter")
	noted, _, err := x.client.Admin().HiddenKeys(x.Context(), galgo.NamedID("s"), galgo.NamedID("to"))
	if noted != before || err != nil {
		t.Errorf("refused sends have changed the topic: %t, %v", noted, err)
	}
	noError(t, x.copyHidden("to", 0, 2, job))
	got := x.messages("to")
	if len(got) != 1 {
		t.Errorf("the topic has %q", got)
	}
}

func TestImportOfHiddenKeysFailsAfterAResize(t *testing.T) {
	t.Parallel()
	for resize, want := range map[string]string{
		"topic update s.to --partitions 3": "placed for 2 partitions",
		"partition delete s.to 1 --yes":    "partition 1 was deleted during the import",
	} {
		x := newCopying(t)
		whole := x.hide(2)
		in, feed := io.Pipe()
		wait := x.background(x.Context(), "topic import s to", in, io.Discard)
		lastMessage := strings.LastIndex(whole[:strings.LastIndex(whole[:len(whole)-1], "\n")], "\n") + 1
		io.WriteString(feed, whole[:lastMessage])
		x.awaitImported(5)
		x.must(resize)
		io.WriteString(feed, whole[lastMessage:])
		feed.Close()
		got := wait()
		if got.status != int(ExitError) || !strings.Contains(got.stderr, want) {
			t.Errorf("galgo %s: got %+v", resize, got)
		}
	}
}
