package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

// toolsRig is a node with the topic s.t of a Kafka client, for comparing what commands, /v1 and Kafka's protocol say.
type toolsRig struct {
	*kafkatest.Node
	t       *testing.T
	environ []string
}

const toolsTopic = " /v1/streams/s/topics/t"

func newToolsRig(t *testing.T, partitions int32, configs ...string) toolsRig {
	r := newToolsRigWith(t, func(c *config.Config) { c.DataMaintenance.Messages.Interval = 50 * time.Millisecond })
	r.Topic("s.t", partitions, configs...)
	return r
}

// newToolsRigWith has no topic yet.
func newToolsRigWith(t *testing.T, change func(*config.Config)) toolsRig {
	t.Parallel()
	n := kafkatest.Start(t, change)
	return toolsRig{n, t, []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}}
}

func (r toolsRig) producer(options ...kgo.Opt) *kgo.Client {
	return r.Kafka(append(options, kgo.DefaultProduceTopic("s.t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// send sends a record for each word, which is its key and its value.
func (r toolsRig) send(c *kgo.Client, partition int32, words string) {
	var all []*kgo.Record
	for word := range strings.FieldsSeq(words) {
		all = append(all, &kgo.Record{Partition: partition, Key: []byte(word), Value: []byte(word)})
	}
	noError(r.t, c.ProduceSync(r.t.Context(), all...).FirstErr())
}

func (r toolsRig) commit(offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset("s.t", 0, offset, -1)
	noError(r.t, kadm.NewClient(r.Kafka()).CommitAllOffsets(r.t.Context(), "g", offsets))
}

func (r toolsRig) values(flags string) string {
	return strings.Join(strings.Fields(must(r.t, r.environ, "consume s.t --to end "+flags).stdout), " ")
}

func (r toolsRig) until(what string, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			r.t.Fatal("gave up waiting until", what)
		}
	}
}

func (r toolsRig) wantValues(flags, want string) {
	r.t.Helper()
	if got := r.values(flags); got != want {
		r.t.Errorf("consume %s prints %q, want %q", flags, got, want)
	}
}

// wantLag checks what all tools count from offset 1 on.
func (r toolsRig) wantLag(n uint64) {
	r.t.Helper()
	r.commit(1)
	for _, line := range []string{"group lag g", "group lag s t g", "group get g", "offset list s t"} {
		if out := strings.ReplaceAll(must(r.t, r.environ, line+" -o json").stdout, " ", ""); !strings.Contains(out, fmt.Sprintf(`"lag":%d,`, n)) || strings.Contains(out, "at_most") {
			r.t.Errorf("%s prints %s, want a lag of exactly %d", line, out, n)
		}
	}
	wantOutput(r.t, r.environ, "group seek g --to end --dry-run", fmt.Sprintf(" %d are passed over", n))
	r.Do("GET"+toolsTopic+"/groups/g", "").Want(200, fmt.Sprintf(`"lag":%d,"lag_seconds"`, n))
	r.Do("POST"+toolsTopic+"/groups/g/seek", `{"to":"end","dry_run":true}`).Want(200, fmt.Sprintf(`"skipped":%d}`, n))
	r.Do("GET /metrics", "").Want(200, fmt.Sprintln("galgo_consumer_group_max_lag_messages", n))
	reader, err := client.NewReader(r.Client(), client.ReaderConfig{Topics: []string{"s.t"}, Start: client.AtOffset(1)})
	noError(r.t, err)
	defer reader.Close(r.t.Context())
	if lags, err := reader.Lag(r.t.Context()); err != nil || lags[0].Lag != n {
		r.t.Errorf("a reader has the lag %+v, %v; want %d", lags, err, n)
	}
}

func TestCountsLeaveOutCompactedMessages(t *testing.T) {
	r := newToolsRig(t, 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	r.send(r.producer(), 0, "a b "+strings.Repeat("c d ", 500)+"e")
	r.until("the topic is compacted", func() bool { return r.values("") == "a b c d e" })
	r.wantLag(4)
	r.wantValues("--from -4", "b c d e")
	wantOutput(t, r.environ, "group seek g --by 3", "0 1 1002 3 are passed over")
	wantOutput(t, r.environ, "group seek g --by -3", "0 1002 1 3 come again")
}

func TestCountsLeaveOutAbortedAndOpenTransactions(t *testing.T) {
	r := newToolsRig(t, 1)
	c := r.producer(kgo.TransactionalID("x"))
	for _, words := range []string{"a b", strings.Repeat("x ", 500), "c"} {
		noError(t, c.BeginTransaction())
		r.send(c, 0, words)
		noError(t, c.EndTransaction(t.Context(), words[0] != 'x'))
	}
	noError(t, c.BeginTransaction())
	r.send(c, 0, "y y y y")
	r.until("the commit is visible", func() bool { return r.values("") == "a b c" })
	r.wantLag(2)
	r.Do("GET"+toolsTopic+"/messages?limit=1", "").Want(200, `"remaining":2}`)
	r.wantValues("--from -2", "b c")
	wantOutput(t, r.environ, "group seek g --by 2", "0 1 503 2 are passed over")
	r.Do("GET"+toolsTopic, "").Want(200, `"hidden":{"readable_messages":3,"aborted_messages":500,"pending_messages":4}`)
	wantOutput(t, r.environ, "topic get s.t", "readers get 3", "aborted transactions 500", "open transactions 4")
	wantExit(t, r.environ, "topic list", ExitOK, "s.t counts 504 messages")
}

func TestAMemberWithoutACommitIsBehind(t *testing.T) {
	r := newToolsRig(t, 2)
	r.send(r.producer(), 0, "a b c")
	r.send(r.producer(), 1, "d e f g")
	member := r.Kafka(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("s.t"), kgo.DisableAutoCommit())
	r.until("the member has its partitions", func() bool {
		return strings.Contains(string(r.Do("GET"+toolsTopic+"/groups/g", "").Body), `"lag":7,"lag_at_most":true`)
	})
	lines := []string{"group lag --group g --over 5", "group lag s t g --over 5"}
	for _, line := range lines {
		wantExit(t, r.environ, line, 1, "at most 7 messages behind")
	}
	member.LeaveGroup()
	r.commit(1)
	r.Do("GET /v1/overview", "").Want(200, `"lag":2,"lag_partial":true`)
	r.Do("GET /metrics", "").Want(200, "galgo_consumer_group_partitions_uncounted 1\n")
	for _, line := range lines {
		wantExit(t, r.environ, line, 1, "at least 2 messages behind, and may be more than 5")
		wantExit(t, r.environ, line+" --over 6", ExitOK, "at least 2 messages behind")
		wantOutput(t, r.environ, line+" --over 6 -o words", "1 unknown - 4")
	}
}

func TestStatusBeginsWithAVerdict(t *testing.T) {
	t.Parallel()
	if said := must(t, startNode(t), "cluster status").stderr; !strings.HasPrefix(said, "The cluster of 1 node is healthy") {
		t.Error(said)
	}
}

func TestOneTimeGivesOneOffset(t *testing.T) {
	r := newToolsRig(t, 1)
	c := r.producer()
	for days := 3; days >= 0; days-- {
		noError(t, c.ProduceSync(t.Context(), &kgo.Record{Value: fmt.Append(nil, days), Timestamp: time.Now().AddDate(0, 0, -days)}).FirstErr())
	}
	listed, err := kadm.NewClient(c).ListOffsetsAfterMilli(t.Context(), time.Now().Add(-36*time.Hour).UnixMilli(), "s.t")
	if err != nil || listed["s.t"][0].Offset != 2 {
		t.Errorf("Kafka's protocol finds %v, %v", listed, err)
	}
	r.wantValues("--from 36h", "1 0")
	wantExit(t, r.environ, "consume s.t --from 36h --to end", ExitOK, "--clock server")
	r.Do("GET"+toolsTopic+"/messages?time=36h+ago&limit=1", "").Want(200, `"offset":2`)
	r.Do("GET"+toolsTopic+"/messages?time=36h+ago&limit=1&clock=server", "").Want(200, `"offset":0`)
	r.wantValues("--from 36h --clock server", "3 2 1 0")
	if got := must(t, r.environ, "consume s.t --to 36h").stdout; got != "3\n2\n" {
		t.Errorf("--to prints %q", got)
	}
	r.commit(1)
	r.Do("POST"+toolsTopic+"/groups/g/seek", `{"time":"36h ago","dry_run":true}`).Want(200, `"to_offset":2`, `"other_clock_offset":0`)
	r.Do("POST /v1/consumer-groups/g/seek", `{"time":"36h ago","clock":"server","dry_run":true}`).Want(200, `"to_offset":0`)
	wantExit(t, r.environ, "group seek g --to 36h", ExitOK, "--clock server gives offset 0")
	wantOutput(t, r.environ, "group seek g --to 36h --clock server", "0 2 0")
}

func TestADeletedKeyIsGoneWhoeverPlacedIt(t *testing.T) {
	r := newToolsRig(t, 3, "cleanup.policy=compact")
	const tombstone = `{"messages":[{"key":"e","tombstone":true}]}`
	must(t, r.environ, "produce s.t e --key e")
	if sent := r.Do("POST"+toolsTopic+"/messages", tombstone).Want(200).Body; strings.Count(string(sent), `"offset"`) != 1 {
		t.Errorf("a topic with one hash gets the tombstones %s", sent)
	}
	for partition := range int32(3) {
		r.send(r.producer(), partition, "a b c d e f stays")
	}
	wantExit(t, r.environ, "produce s.t x --key a", ExitOK, "keys in other partitions")
	mustRun(t, r.environ, "a\nb\n", "produce", "s.t", "--tombstone")
	wantExit(t, r.environ, "produce s.t --tombstone --key a", ExitOK, "Stored 1 message")
	must(t, r.environ, "message send s t --tombstone --message-key c")
	must(t, r.environ, "user create sender secret-enough -g send_messages")
	must(t, append(r.environ[:2:2], "GALGO_USERNAME=sender", "GALGO_PASSWORD=secret-enough"), "produce s.t --tombstone --key d")
	r.Do("POST"+toolsTopic+"/messages", tombstone).Want(200, "that have their keys")
	if sent := r.Do("POST"+toolsTopic+"/messages", tombstone).Want(200).Body; strings.Count(string(sent), `"offset"`) != 1 {
		t.Errorf("a key that no other partition has gets the tombstones %s", sent)
	}
	w := client.NewWriter(r.Client(), client.WriterConfig{Topic: "s.t"})
	defer w.Close(t.Context())
	noError(t, w.Write(t.Context(), galgo.NewTombstone([]byte("f"))))
	newest := map[string]string{}
	for line := range strings.FieldsSeq(r.values(`--format %p/%k=%v\n`)) {
		place, value, _ := strings.Cut(line, "=")
		if newest[place] = value; value == "" {
			delete(newest, place)
		}
	}
	if got := fmt.Sprint(newest); got != "map[0/stays:stays 1/stays:stays 2/stays:stays]" {
		t.Errorf("these values are left: %s", got)
	}
}

func TestImportPlacesByKey(t *testing.T) {
	r := newToolsRig(t, 6)
	must(t, r.environ, "topic create s.dead")
	mustRun(t, r.environ, "a:a\nb:b\nc:c\nd:d\n", "produce", "s.dead", "-K", ":")
	letters := must(t, r.environ, "consume s.dead --to end -o json").stdout
	for _, tt := range []struct {
		flag  string
		mixed bool
	}{{"--by-key", false}, {"--append", true}} {
		imported := run([]string{"topic", "import", "s.t", tt.flag}, r.environ, letters)
		sent := must(t, r.environ, "produce s.t x --key a")
		if imported.status != 0 || strings.Contains(imported.stderr, "--by-key places") != tt.mixed || strings.Contains(sent.stderr, "other partitions") != tt.mixed {
			t.Errorf("%s: the import says %q, and a later send %q", tt.flag, imported.stderr, sent.stderr)
		}
	}
}

func TestChangingALimitKeepsItsMeaning(t *testing.T) {
	r := newToolsRig(t, 1, "retention.ms=3600000", "retention.bytes=5000000000")
	r.send(r.producer(), 0, "a b c")
	must(t, r.environ, "consume s.t --group peek -n 1")
	if said := must(t, r.environ, "topic update s.t --retention 1s").stderr; strings.Contains(said, "peek") {
		t.Errorf("the update names a group that holds nothing: %s", said)
	}
	r.Do("GET"+toolsTopic, "").Want(200, `{"name":"retention.ms","value":"1000"`)
	r.until("the unread messages have expired", func() bool { return r.values("") == "" })
	must(t, r.environ, "topic update s.t --set max_topic_size=2GiB")
	r.Do("GET"+toolsTopic, "").Want(200, `{"name":"keep.unread","value":"false"`)
}

func TestAConfigThatLeavesAHoldNamesIt(t *testing.T) {
	r := newToolsRig(t, 1)
	r.send(r.producer(), 0, "a b c")
	must(t, r.environ, "consume s.t --group peek -n 1")
	for _, step := range []struct {
		flag string
		held bool
	}{{"--retention 1h", false}, {"--retention 2h --keep-unread", true}, {"--set retention.ms=3600000", true}, {"--retention 3h --keep-unread=false", false}} {
		if said := must(t, r.environ, "topic update s.t "+step.flag).stderr; strings.Contains(said, "peek") != step.held {
			t.Errorf("%s says %q; the group holds messages: %t", step.flag, said, step.held)
		}
	}
}

func TestTimesInAWrongUnitGoByTheServersClock(t *testing.T) {
	r := newToolsRig(t, 2)
	w := client.NewWriter(r.Client(), client.WriterConfig{Topic: "s.t", ManualPartitions: true})
	defer w.Close(t.Context())
	for id, µs := range []int64{time.Now().UnixMilli(), time.Now().UnixNano()} {
		noError(t, w.Write(t.Context(), galgo.Record{Partition: uint32(id), Value: []byte("x"), Time: time.UnixMicro(µs)}))
	}
	r.wantValues("--from 1h", "x x")
	r.wantValues("--from 2100-01-01", "")
}

func TestALargeTopicIsSearchedInFull(t *testing.T) {
	testenv.Long(t)
	r := newToolsRig(t, 2, "cleanup.policy=compact", "min.compaction.lag.ms=36000000")
	ref, err := r.Client().FindTopic(t.Context(), "s.t")
	noError(t, err)
	key, stray := []byte("a"), []byte("b")
	id := ref.KeyHash.Partition(key, 2)
	for ref.KeyHash.Partition(stray, 2) == id {
		stray[0]++
	}
	w := client.NewWriter(r.Client(), client.WriterConfig{Topic: "s.t", ManualPartitions: true})
	defer w.Close(t.Context())
	ahead := time.Now().Add(30 * time.Minute)
	noError(t, w.Write(t.Context(), slices.Repeat([]galgo.Record{{Partition: id, Key: key, Value: make([]byte, 1<<19), Time: ahead}}, 540)...))
	noError(t, w.Write(t.Context(), galgo.Record{Partition: id, Key: stray}))
	if found, err := r.Client().Admin().LocateRecordTime(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), ahead, id); err != nil || found[0].Offset != 0 {
		t.Errorf("the time of the first message is at %+v, %v", found, err)
	}
	r.Do("POST"+toolsTopic+"/messages", fmt.Sprintf(`{"messages":[{"key":%q,"tombstone":true}]}`, stray)).Want(200, `"offset":541`, "could not be searched")
}

func TestASearchByTimeFindsOneMessageThatIsAhead(t *testing.T) {
	testenv.Long(t)
	r := newToolsRig(t, 1)
	w := client.NewWriter(r.Client(), client.WriterConfig{Topic: "s.t"})
	defer w.Close(t.Context())
	records := slices.Repeat([]galgo.Record{{Value: make([]byte, 1<<19)}}, 540)
	records[3] = galgo.Record{Value: []byte("ahead"), Time: time.Now().Add(40 * time.Minute)}
	noError(t, w.Write(t.Context(), records...))
	r.commit(1)
	at := time.Now().Add(30 * time.Minute).UTC().Format(time.RFC3339)
	r.Do("GET"+toolsTopic+"/messages?limit=1&time="+at, "").Want(200, `"offset":3,`)
	r.Do("POST"+toolsTopic+"/groups/g/seek", `{"dry_run":true,"time":"`+at+`"}`).Want(200, `"to_offset":3,`)
	r.wantValues("-n 1 --from "+at, "ahead")
	r.wantValues("-n 1 --clock exact --from "+at, "ahead")
}

func TestManyRangesAreCountedExactly(t *testing.T) {
	r := newToolsRig(t, 1)
	r.send(r.producer(), 0, "a b")
	counts, err := r.Client().Admin().Count(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), slices.Repeat([]client.OffsetRange{{To: 2}}, 100)...)
	noError(t, err)
	if want := (client.MessageCount{Messages: 2}); counts[99] != want {
		t.Errorf("got %+v, want %+v", counts[99], want)
	}
}
