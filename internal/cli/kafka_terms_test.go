package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func fileWithText(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	noError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestConfigsMeanWhatTheyMeanToKafkaClients(t *testing.T) {
	r := newToolsRig(t, 2, "cleanup.policy=compact,delete", "retention.ms=5000", "max.message.bytes=900")
	admin := kadm.NewClient(r.Kafka())
	wantSame := func() {
		t.Helper()
		both, err := admin.DescribeTopicConfigs(t.Context(), "s.t", "n.t")
		if err != nil || len(both[0].Configs) == 0 || !reflect.DeepEqual(both[0].Configs, both[1].Configs) {
			t.Fatalf("the configs differ: %+v, %v", both, err)
		}
	}
	for flags, says := range map[string]string{
		"-c retention.ms=soon": "want a time with its unit", "-c retention.mss=1": "Unknown topic config", "-r 7": "replication factor",
		"-c retention.ms=5 --retention 1d": "contradicts", "-c cleanup.policy=delete --compact": "contradicts",
	} {
		wantExit(t, r.environ, "topic create n.t "+flags, ExitError, says)
	}
	wantExit(t, r.environ, "stream get n", ExitNotFound, "")
	wantExit(t, r.environ, "topic create n.t --partitions 2 -r 1 --add-config cleanup.policy=[compact,delete],retention.ms=5000 -c max.message.bytes=900", ExitOK, "is created")
	wantSame()
	wantExit(t, r.environ, "topic create n.t -r 1", ExitExists, "")
	wantExit(t, r.environ, "topic create n.old --replication-factor 3", ExitError, "galgo dev")
	_, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("7")}, {Op: kadm.DeleteConfig, Name: "retention.ms"}}, "s.t")
	noError(t, err)
	must(t, r.environ, "topic update n.t --set retention.bytes=7 --delete-config retention.ms")
	wantExit(t, r.environ, "topic update n.t --delete-config retention.byte", ExitError, "Unknown topic config")
	wantExit(t, r.environ, "topic update n.t -c message.format.version="+strings.Repeat("x", 9000), ExitError, "single line")
	must(t, r.environ, "user create app secret-1 -s n:poll_messages")
	for _, line := range []string{"update n.t -c retention.ms=1", "create n.u -c retention.ms=1", "trim n.t --offset end"} {
		wantExit(t, r.environ, "-u app -p secret-1 topic "+line, ExitDenied, "")
	}
	wantSame()
	must(t, r.environ, "topic create n.mixed -c max.message.bytes=900 --compact --retention 1d -m 10MiB --key-hash iggy")
	wantOutput(t, r.environ, "topic get n.mixed -o json", `"key_hash":"iggy"`, "compact,delete", "24h0m0s", "10485760", `"900"`)
}

func TestTrimDeletesOnlyThePrefix(t *testing.T) {
	r := newToolsRig(t, 2)
	must(t, r.environ, "produce s.t --partition 0 old")
	must(t, r.environ, "topic purge s.t") // Kafka's offsets now differ from galgo's.
	must(t, r.environ, "produce s.t --partition 0 a b c d")
	wantExit(t, r.environ, "topic trim s.t --offset 2", ExitError, "nothing is deleted")
	wantExit(t, r.environ, "topic trim s.t --offset end --partition=", ExitUsage, "is empty")
	wantOutput(t, r.environ, "topic trim s.t --offset end --dry-run", "s.t 0 4 4")
	must(t, r.environ, "topic trim s.t --offset @1622505600")
	wantOutput(t, r.environ, "topic trim-prefix s.t --offset 1 --partition 0 --no-confirm", "s.t 0 1 1")
	r.wantValues("", "b c d")
	wantOutput(t, r.environ, "topic trim -f "+fileWithText(t, "trim.txt", "s.t 0 3\r\n"), "s.t 0 3 2")
	r.wantValues("", "d")
	must(t, r.environ, "topic trim s.t --timestamp 2100-01-01")
	r.wantValues("", "")
	wantOutput(t, r.environ, "audit", "DeleteRecords")
	must(t, r.environ, "topic create s.c --compact")
	wantExit(t, r.environ, "topic trim s.c --offset end", ExitError, "cleanup.policy")
}

func TestAGroupStartsWhereItWasSoughtBefore(t *testing.T) {
	r := newToolsRig(t, 2)
	admin := kadm.NewClient(r.Kafka())
	r.send(r.producer(), 0, "a b c")
	wantExit(t, r.environ, "group seek g --topic s.t --to 1 --dry-run", ExitOK, "would be created")
	wantExit(t, r.environ, "group seek g --topic s.t --to 1 --partition 0,9", ExitNotFound, "")
	wantExit(t, r.environ, "group seek g --to 1", ExitNotFound, "--topic")
	wantExit(t, r.environ, "group seek s.t g --to 1", ExitNotFound, "--topic")
	for at, line := range []string{"g --topic s.t --to start", "g --topic s.t --to 1"} {
		wantExit(t, r.environ, "group seek "+line, ExitOK, "It is created")
		offsets, err := admin.FetchOffsets(t.Context(), "g")
		if in := offsets["s.t"]; err != nil || len(in) != 2 || in[0].At != int64(at) || in[1].At != 0 {
			t.Fatalf("%s: Kafka's clients see %+v, %v", line, offsets, err)
		}
		r.wantValues("--group g --from end", "a b c"[2*at:])
		wantExit(t, r.environ, "group delete --topic g", ExitUsage, "GROUP")
		must(t, r.environ, "group delete g")
		if left, err := admin.ListGroups(t.Context()); err != nil || len(left) > 0 {
			t.Errorf("left: %v, %v", left, err)
		}
	}
}

func TestImportReadsTheJSONOfOtherTools(t *testing.T) {
	r := newToolsRig(t, 1)
	const place = `{"topic": "x", "partition": 0, "offset": 5,` + "\n"
	for rest, says := range map[string]string{`"timestamp": 1, "value_size": 3}`: "--meta-only", `"timestamp": 1, "value": "\ufffd"}`: "binary"} {
		wantExit(t, r.environ, "topic import s.t "+fileWithText(t, "in.json", place+rest), ExitError, says)
	}
	file := fileWithText(t, "in.json", place+`"key": "a", "value": "1", "headers": [{"key": "h", "value": "x"}], "timestamp": 1700000000001}`+"\n"+
		place+`"key": "b", "timestamp": 1700000000002}`+"\n"+
		place+`"tstype": "create", "ts": 1700000000003, "broker": 1, "headers": ["h", "y"], "key": null, "payload": "3"}`)
	must(t, r.environ, "topic import s.t "+file)
	must(t, r.environ, "topic import s.t --resume "+file)
	r.wantValues(`-f %k/%v/%h/%d\n`, "a/1/h=x/1700000000001 b///1700000000002 /3/h=y/1700000000003")
	wantOutput(t, r.environ, "consume s.t -e -J", `"key":"b","tombstone":true`)
}

func TestProduceEncodesByASchema(t *testing.T) {
	r := newToolsRig(t, 1)
	const schema = `{"type":"record","name":"O","fields":[{"name":"id","type":"int"},{"name":"note","type":["null","string"],"default":null}]}`
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/schemas/ids/7" && !strings.HasPrefix(q.URL.Path, "/subjects/s.t-value/versions/") {
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"id": 7, "schema": schema})
	}))
	defer registry.Close()
	byFile := "produce s.t --schema-file " + fileWithText(t, "o.avsc", schema) + " --file "
	wantExit(t, r.environ, byFile+fileWithText(t, "a.csv", "id,note\n1,a\nx,b\n"), ExitError, `line 3: field "id"`)
	must(t, r.environ, byFile+fileWithText(t, "a.csv", "id,note\n1,a\n"))
	must(t, r.environ, `produce s.t {"id":2} --schema-registry `+registry.URL)
	must(t, r.environ, `produce s.t {"id":3} --schema-file `+fileWithText(t, "o.proto", `syntax = "proto3"; message O { int32 id = 1; }`))
	must(t, append(r.environ, "GALGO_SCHEMA_REGISTRY="+registry.URL), "produce s.t plain")
	r.wantValues("", "\x02\x02\x02a \x00\x00\x00\x00\x07\x04\x00 \x08\x03 plain")
}
