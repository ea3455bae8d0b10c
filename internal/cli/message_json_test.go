package cli

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/internal/protocol/kafka/kafkatest"
)

// oddRecords has each field of a Kafka record in the forms that a stored message has no place for.
func oddRecords() []*kgo.Record {
	long, at := strings.Repeat("ü", 500), time.UnixMilli(1_700_000_000_123)
	return []*kgo.Record{
		{Timestamp: at, Key: []byte("k"), Value: []byte(`{"a": 1.50, "b": "Zo\u00eb` + "\u2028\"}"), Headers: []kgo.RecordHeader{
			{Key: "error", Value: []byte(long)}, {Key: "empty", Value: []byte{}}, {Key: "null"}, {Key: "", Value: []byte("no name")},
			{Key: long, Value: []byte{0xff, 0}}, {Key: "twice", Value: []byte("1")}, {Key: "twice", Value: []byte("2")},
			{Key: "galgo.key", Value: []byte("no key")}, {Key: "galgo.null", Value: []byte("true")},
		}},
		{Timestamp: at, Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "\xff", Value: []byte("v")}}},
		{Timestamp: at.Add(-48 * time.Hour), Key: []byte(long), Value: []byte("{\r\n  \"a\": 1\r\n}\n")},
		{Timestamp: time.UnixMilli(0), Key: []byte{}, Value: []byte{}},
		{Timestamp: time.UnixMilli(-5), Key: []byte{0, 0, 0, 42}},
		{Timestamp: time.UnixMilli(math.MaxInt64 / 1_000_000), Value: []byte("\xff\x00")},
		{Timestamp: at},
		{Timestamp: at, Value: []byte("null")},
	}
}

// fetched returns the first n records of partition 1 of a topic, with null told from empty.
func fetched(t *testing.T, node *kafkatest.Node, topic string, n int) (all []string) {
	c := node.Kafka(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {1: kgo.NewOffset().AtStart()}}))
	for len(all) < n {
		fetches := c.PollFetches(t.Context())
		noError(t, fetches.Err())
		for _, r := range fetches.Records() {
			all = append(all, describeKafkaRecord(r))
		}
	}
	return all
}

func describeKafkaRecord(r *kgo.Record) string {
	s := fmt.Sprintf("%d %v%q %v%q", r.Timestamp.UnixMilli(), r.Key == nil, r.Key, r.Value == nil, r.Value)
	for _, h := range r.Headers {
		s += fmt.Sprintf(" %q=%v%q", h.Key, h.Value == nil, h.Value)
	}
	return s
}

func TestKafkaRecordsComeBackFromEveryExport(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	token, err := n.Client().CreateToken(t.Context(), "test", 0)
	noError(t, err)
	x := &copying{T: t, environ: []string{"GALGO_ADDRESS=" + n.Node.Node.Addr().String(), "GALGO_TOKEN=" + token}}
	n.Topic("from", 2, "message.timestamp.after.max.ms=9223372036854775807")
	records := oddRecords()
	var want []string
	for _, r := range records {
		r.Topic, r.Partition = "from", 1
		want = append(want, describeKafkaRecord(r))
	}
	noError(t, n.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), records...).FirstErr())
	page := func(topic string) string {
		return n.Do("GET /v1/topics/"+topic+"/messages?format=ndjson", "").Want(200).Body
	}
	for name, export := range map[string]string{
		"console":   page("from"),
		"export":    x.must("topic export from").stdout,
		"export-v1": x.must("topic export from --v1-form").stdout,
		"poll":      x.must("message poll kafka from 1 --first -m 99 -o json").stdout,
		"poll-v1":   x.must("message poll kafka from 1 --first -m 99 --v1-form").stdout,
	} {
		if strings.Contains(export, "galgo.name") || strings.Contains(export, "galgo.time") {
			t.Errorf("%s shows how a record is stored: %s", name, export)
		}
		if name != "console" && strings.Contains(export, "\u2028") {
			t.Errorf("%s has a character at which some languages split lines: %s", name, export)
		}
		imported, sent, direct := name+"-imported", name+"-sent", name+"-direct"
		for _, topic := range []string{imported, sent, direct} {
			n.Topic(topic, 2)
		}
		x.pipe(export, "topic import "+imported, ExitOK, "")
		for topic, body := range map[string]string{sent: page(imported), direct: export} {
			n.Do("POST /v1/topics/"+topic+"/messages", body, "Content-Type: application/x-ndjson").Want(200, fmt.Sprintf(`"partition":1,"offset":0,"count":%d`, len(want)))
			if got := fetched(t, n, topic, len(want)); !slices.Equal(got, want) {
				t.Errorf("%s has\n%s\nwant\n%s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
	}
}

func TestEveryPolledLineNamesItsPartition(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.small()
	x.must("group create s from g")
	x.pipe(x.must("message poll s from --group g -m 9 -o json").stdout, "topic import s to", ExitOK, "")
	x.wantCopy()
}

func TestImportPlacesAKeyAsItsFormAlwaysHas(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	key := "a"
	for galgo.KeyPartition([]byte(key), 2) != 1 {
		key += "a"
	}
	x.pipe(fmt.Sprintf(`{"key":%q,"text":"new"}`+"\n"+`{"key":{"text":%[1]q},"tombstone":true}`, key), "topic import s to", ExitOK, "")
	if got := x.messages("to"); len(got) != 2 || !strings.HasPrefix(got[1], "1 ") || !strings.HasSuffix(got[1], `"new"`) || !strings.HasPrefix(got[0], "0 ") {
		t.Errorf("%q", got)
	}
}

func TestImportOfABadLineDoesNotOnlyAdviseToResume(t *testing.T) {
	t.Parallel()
	newCopying(t).pipe(`{"text":"a"}`+"\n"+`{"txet":"b"}`, "topic import s to", ExitError, "once that is corrected, --resume")
}

func TestTailSearchesAsV1Does(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, `message send orders events other`)
	must(t, environ, `message send orders events --message-key ada -H a=b {"name":"Zo\u00eb"}`)
	must(t, environ, "message send orders events --message-key \x00\x00\x00\x2a binary")
	for flags, want := range map[string]string{"--grep ZOË": "name", "--field name=Zoë": "name", "--header a=b": "name", "--key ada --v1-form": `"key":"ada"`, "--key 0000002a": "binary"} {
		f := startTail(t, environ, "-n 9 "+flags)
		f.want(want)
		f.stop()
	}
}
