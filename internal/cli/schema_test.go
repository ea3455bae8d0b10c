package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func avroOrder(moreFields string) string {
	return `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}` + moreFields + `]}`
}

func registerText(t *testing.T, environ []string, subject, text string) {
	t.Helper()
	mustRun(t, environ, text, "schema", "register", subject, "-")
}

func wantExactly(t *testing.T, environ []string, line, want string) {
	t.Helper()
	if got := must(t, environ, line).stdout; got != want {
		t.Errorf("%s prints %q, want %q", line, got, want)
	}
}

func TestSchemaEvolves(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	good := fileWithText(t, "good.json", "\ufeff"+avroOrder(",\r\n"+`{"name": "note", "type": "string", "default": ""}`))
	bad := fileWithText(t, "bad.avsc", avroOrder(`, {"name": "cents", "type": "int"}`))
	wantOutput(t, environ, "schema check s.t-value "+bad, "has no version")
	registerText(t, environ, "s.t-value", avroOrder(""))
	for _, verb := range []string{"check", "register"} {
		if r := run([]string{"schema", verb, "s.t-value", bad}, environ, ""); r.status != 9 || !strings.Contains(r.stdout, "version 1: Order.cents") {
			t.Errorf("%s of a field without a default: %+v", verb, r)
		}
	}
	wantOutput(t, environ, "schema diff s.t-value "+good, "--- version 1", `+ "name": "note"`)
	wantOutput(t, environ, "schema register -o json s.t-value "+good, `"version":2,"id":2`)
	wantOutput(t, environ, "schema diff s.t-value 2 1", `- "name": "note"`)
	wantOutput(t, environ, "schema diff s.t-value", "+++ version 2")
	wantExactly(t, environ, "schema diff s.t-value "+good, "")
	wantOutput(t, environ, "schema check s.t-value "+fileWithText(t, "shown", must(t, environ, "schema show --id 1").stdout), "is version 1")

	wantExit(t, environ, "schema compatibility none", ExitUsage, "--set none")
	wantExit(t, environ, "schema compatibility --set sideways", ExitUsage, "FULL_TRANSITIVE")
	must(t, environ, "schema compatibility s.t-value --set none")
	must(t, environ, "schema mode --set readonly")
	wantExit(t, environ, "schema register s.t-value "+bad, ExitError, "READONLY")
	must(t, environ, "schema mode --set inherit")
	must(t, environ, "schema register s.t-value "+bad)

	wantOutput(t, environ, "schema delete s.t-value latest -o json", `"versions":[3]`)
	wantOutput(t, environ, "schema list -o json", `"version":2`, `"compatibility":"NONE"`)
	wantExit(t, environ, "schema delete s.t-value 0", ExitUsage, "from 1")
	wantExit(t, environ, "schema delete s.t-value --permanent", ExitError, "softly")
	must(t, environ, "schema delete s.t-value 3 --permanent")
	wantExit(t, environ, "schema show s.t-value 3", ExitNotFound)
}

func TestSchemaImportsAreCheckedBeforeAnyIsRegistered(t *testing.T) {
	t.Parallel()
	environ, dir := startNode(t), t.TempDir()
	write := func(name, text string) string {
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	const order = `syntax = "proto3"; import "c.proto"; import "google/protobuf/empty.proto"; message O { C c = 1; %s paid = 2; }`
	write("c.proto", `syntax = "proto3"; message C { string name = 1; }`)
	register := "schema register s.t-value " + write("o.proto", fmt.Sprintf(order, "bool"))
	must(t, environ, register)
	write("c.proto", `syntax = "proto3"; message C { string name = 1; int32 age = 2; }`)
	write("o.proto", fmt.Sprintf(order, "string"))
	wantExit(t, environ, register, ExitRefused)
	wantExit(t, environ, "schema show c.proto 2", ExitNotFound)
	write("o.proto", fmt.Sprintf(order, "bool"))
	must(t, environ, register)
	wantOutput(t, environ, "schema diff s.t-value", "+ int32 age = 2;")
	write("c.proto", `syntax = "proto3"; import "o.proto";`)
	wantExit(t, environ, register, ExitError, "import each other")

	write("c.json", `{"type": "integer"}`)
	must(t, environ, "schema register :.x:j "+write("o.json", `{"properties": {"c": {"$ref": "./c.json"}}}`))
	wantOutput(t, environ, "schema list", ":.x:c.json")
	registerText(t, environ, "order", avroOrder(""))
	must(t, environ, "schema register orders --reference Order=order@1 "+write("list.avsc", `{"type": "array", "items": "Order"}`))
}

func TestJSONInJSONOut(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	rows := fileWithText(t, "rows.csv", "id;paid;zip\n2;TRUE;1067\n")
	for topic, text := range map[string]string{
		"s.avro":  avroOrder(`, {"name": "paid", "type": "boolean"}, {"name": "zip", "type": "string"}`),
		"s.proto": `syntax = "proto3"; message O { int32 id = 1; bool paid = 2; string zip = 3; } message Other {}`,
		"s.json":  `{"properties": {"id": {"type": "integer"}, "paid": {"type": "boolean"}, "zip": {"type": "string"}}}`,
	} {
		must(t, environ, "topic create "+topic)
		registerText(t, environ, topic+"-value", text)
		registerText(t, environ, topic+"-key", `"string"`)
		must(t, environ, "produce "+topic+" --key-field id --file "+rows)
		wantExit(t, environ, "produce "+topic+` {"id":"x"}`, ExitError, topic+"-value", "id")
		wantExit(t, environ, "produce "+topic+` {"id":"x"} --dry-run --schema-id topic`, ExitError, topic+"-value")
		must(t, environ, "produce "+topic+" text --key k --raw")
		wantExactly(t, environ, "consume "+topic+" --to end --format %k=%v;", `"2"={"id":2,"paid":true,"zip":"1067"};k=text;`)
		wantExactly(t, environ, "consume "+topic+" --to end --key 2 --format %o", "0")
		wantOutput(t, environ, "consume "+topic+" --to end --raw", "\x00\x00\x00\x00")
	}

	// The bytes survive a copy. The other topic has no such ids, which may therefore be another registry's.
	must(t, environ, "topic create s.copy")
	registerText(t, environ, "s.copy-value", `"int"`)
	mustRun(t, environ, must(t, environ, "consume s.avro --to end -o json").stdout, "topic", "import", "s.copy", "-", "--without", "schemas")
	wantExit(t, environ, "consume s.copy --to end", ExitError, "s.copy-value lacks")
	wantExactly(t, environ, "consume s.copy --to end --raw", must(t, environ, "consume s.avro --to end --raw").stdout)
}

func TestTailDecodes(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	registerText(t, environ, "orders.events-value", avroOrder(""))
	must(t, environ, `produce orders.events {"id":1} {"id":2}`)
	for flags, want := range map[string]string{"": `0/1  {"id":2}`, "-o json": `"json":{"id":2}}}`, "--v1-form": `"json":{"id":2}}}`} {
		f := startTail(t, environ, "-n 9 --field id=2 "+flags)
		f.want(want)
		f.stop()
	}
}

func TestAGroupDoesNotPassWhatItMayNotDecode(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	const app, denial = " -u app -p secret-1", " app read --subject s.t-value --deny"
	registerText(t, environ, "s.t-value", avroOrder(""))
	for _, line := range []string{"topic create s.t", "user create app secret-1", "acl add app read,write --topic s.t --group g", `produce s.t {"id":1}` + app, "acl add" + denial} {
		must(t, environ, line)
	}
	wantExit(t, environ, "acl check app read --subject s.t-value", ExitRefused)
	wantExit(t, environ, `produce s.t {"id":2}`+app, ExitDenied, "s.t-value")
	wantExit(t, environ, "consume s.t --group g --to end"+app, ExitDenied, "s.t-value", "--raw")
	must(t, environ, "acl remove"+denial)
	wantExactly(t, environ, "consume s.t --group g --to end"+app, "{\"id\":1}\n")
}

type sourceVersion struct {
	Subject    string
	Version    int
	ID         int
	GUID       string
	Schema     string
	Deleted    bool `json:"-"`
	References []map[string]any
	RuleSet    map[string]any
}

// serveSource serves a registry that lists the subjects of a context only on request.
func serveSource(t *testing.T, versions ...sourceVersion) (url string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		byPath := map[string]any{"/contexts": []string{".", ".eu"}, "/config": map[string]any{"compatibilityLevel": "FULL"}, "/config/a-value": map[string]any{"compatibilityLevel": "NONE"}}
		add := func(path string, element any) {
			list, _ := byPath[path].([]any)
			byPath[path] = append(list, element)
		}
		for _, v := range versions {
			if v.Deleted && r.FormValue("deleted") != "true" {
				continue
			}
			if strings.HasPrefix(v.Subject, ":.eu:") == (r.FormValue("subjectPrefix") == ":.eu:") {
				add("/subjects", v.Subject)
			}
			add("/subjects/"+v.Subject+"/versions", v.Version)
			byPath[fmt.Sprint("/subjects/", v.Subject, "/versions/", v.Version)] = v
		}
		if byPath[r.URL.Path] == nil {
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(byPath[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestSchemaCopy(t *testing.T) {
	t.Parallel()
	const guid = "01010101-0101-0101-0101-010101010101"
	environ := startNode(t)
	versions := []sourceVersion{
		{Subject: "a-value", Version: 2, ID: 7, Schema: `"int"`, GUID: guid, Deleted: true},
		{Subject: "a-value", Version: 5, ID: 9, Schema: `["Order"]`, References: []map[string]any{{"name": "Order", "subject": "z/order", "version": 3}}},
		{Subject: "z/order", Version: 3, ID: 8, Schema: avroOrder("")},
		{Subject: ":.eu:s.t-value", Version: 1, ID: 7, Schema: avroOrder("")},
	}
	copyWith := func(more ...sourceVersion) string {
		return "schema copy -o json " + serveSource(t, slices.Concat(versions, more)...)
	}
	registerText(t, environ, "own", `"bytes"`)
	must(t, environ, "schema mode z/order --set readwrite")
	before := must(t, environ, "schema list --deleted").stdout
	taken := sourceVersion{Subject: "zz", Version: 1, ID: 1, Schema: `"long"`}
	ruled := sourceVersion{Subject: "ruled", Version: 1, ID: 20, Schema: `"float"`, RuleSet: map[string]any{"domainRules": []int{1}}}
	wantExit(t, environ, copyWith(taken), ExitError, `id 1 belongs to another schema, version 1 of subject "own"`)
	wantExit(t, environ, copyWith(ruled, sourceVersion{Subject: "broken", Version: 1, ID: 30, Schema: ` `}), ExitError, "ruleSet", `"broken"`)
	wantExit(t, environ, copyWith()+" --exclude z/order", ExitError, `refers to version 3`)
	wantOutput(t, environ, copyWith()+" --dry-run", `"versions":4`)
	wantExactly(t, environ, "schema list --deleted", before)

	wantOutput(t, environ, copyWith(), `"versions":4`, `"deletions":1`)
	wantOutput(t, environ, copyWith(), `"versions":0`, `"deletions":0`, `"configs":0`)
	wantOutput(t, environ, "schema list a-value -o json", `"version":2,"id":7,"guid":"`+guid+`","type":"AVRO","deleted":true`, `"version":5,"id":9`)
	wantOutput(t, environ, "schema mode a-value -o json", `"own":{"compatibility":"NONE"}`)
	wantOutput(t, environ, "schema mode z/order -o json", `"own":{"compatibility":"FULL","mode":"READWRITE"}`)
	wantOutput(t, environ, "schema compatibility own", "BACKWARD")
	wantOutput(t, environ, copyWith(taken, ruled)+" --into-context old --drop-unsupported", `"versions":5`)
	wantOutput(t, environ, "schema compatibility :.old:", "FULL")

	// The id 7 is that of the context in which the topic has it, and a GUID needs no subject.
	must(t, environ, "topic create s.t")
	mustRun(t, environ, "\x00\x00\x00\x00\x07\x02", "produce", "s.t", "--format", "whole")
	mustRun(t, environ, "\x04", "produce", "s.t", "--format", "whole", "-H", "__value_schema_id="+strings.Repeat("\x01", 17))
	wantExactly(t, environ, "consume s.t --to end", "{\"id\":1}\n2\n")
}

func TestSchemaCopyReservesTheIDsThatItLeavesOutOrMoves(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	registerText(t, environ, "a-value", `"bytes"`)
	source := serveSource(t, sourceVersion{Subject: "a-value", Version: 1, ID: 1, Schema: `"int"`}, sourceVersion{Subject: "broken", Version: 1, ID: 30, Schema: `{`})
	if got := must(t, environ, "schema copy --into-context old --exclude broken "+source); !strings.Contains(got.stdout+got.stderr, "will misread") || !strings.Contains(got.stdout+got.stderr, "do not encode") {
		t.Errorf("no warning of the id 1, or of sends: %+v", got)
	}
	registerText(t, environ, "new", `"long"`)
	wantOutput(t, environ, "schema list new -o json", `"id":31`)
}

func TestSchemaCopyKeepsWhatItCannotParse(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	source := serveSource(t, sourceVersion{Subject: "s.t-value", Version: 1, ID: 1, Schema: `["Unknown"]`}, sourceVersion{Subject: "s.t-value", Version: 2, ID: 2, Schema: `"int"`})
	if got := must(t, environ, "schema copy "+source); !strings.Contains(got.stderr, `version 1 of subject "s.t-value" is copied as it is`) {
		t.Errorf("got %+v", got)
	}
	wantOutput(t, environ, "schema copy -o json "+source, `"versions":0`)
	wantOutput(t, environ, "schema show s.t-value 1", "Unknown")
	must(t, environ, "topic create s.t")
	mustRun(t, environ, "\x00\x00\x00\x00\x01\x00", "produce", "s.t", "--format", "whole")
	must(t, environ, "produce s.t 77")
	if got := run([]string{"consume", "s.t", "--to", "end"}, environ, ""); got.status != 1 || !strings.HasSuffix(got.stdout, "77\n") || !strings.Contains(got.stderr, "Unknown") {
		t.Errorf("got %+v", got)
	}
}

func TestSchemaFilesWithCommentsAndReferences(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	registerText(t, environ, "a", "/* Licence; all rights reserved */\n"+avroOrder(" // the key\n"))
	registerText(t, environ, "b", `{"type": "fixed", "name": "B", "size": 1}`)
	if got := must(t, environ, "schema register c "+fileWithText(t, "c.avsc", `["Order", "B"]`)+" --reference Order=a@1 --reference B=b"); strings.Contains(got.stderr, "twice") {
		t.Errorf("got %+v", got)
	}
}

func TestSchemaCopySaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	got := must(t, startNode(t), "schema copy "+serveSource(t, sourceVersion{Subject: "b-value", Version: 1, ID: 1, Schema: `"int"`}))
	if !strings.Contains(got.stdout+got.stderr, "without versions are not copied") {
		t.Errorf("got %+v", got)
	}
}

func TestConsumeWarnsOfTheSchemaOfAnotherTopic(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t")
	mustRun(t, environ, "\x00\x00\x00\x00\x01\x02", "produce", "s.t", "--format", "whole")
	for _, warns := range []bool{false, true} {
		if got := must(t, environ, "consume s.t --to end"); strings.Contains(got.stderr, "s.t-value lacks") != warns {
			t.Errorf("got %q, want a warning: %t", got.stderr, warns)
		}
		registerText(t, environ, "s.former-value", `"int"`)
	}
}

func TestAValueWithoutItsSchemaIsAnError(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t")
	registerText(t, environ, "s.t-value", `"int"`)
	mustRun(t, environ, "\x00\x00\x00\x27\x0b\x02", "produce", "s.t", "--format", "whole", "--raw")
	for _, command := range []string{"consume s.t --to end", "consume s.t --to end --decode"} {
		if got := run(strings.Fields(command), environ, ""); got.status == 0 || !strings.Contains(got.stderr, "which the subject s.t-value lacks") {
			t.Errorf("%s: %+v", command, got)
		}
	}
	must(t, environ, "consume s.t --to end --raw")
	must(t, environ, "queue create s.t q --attempts 1")
	if got := run(strings.Fields("work s.t --queue q --drain -- echo ran"), environ, ""); strings.Contains(got.stdout, "ran") {
		t.Errorf("the worker has run its command: %+v", got)
	}
	if got := must(t, environ, "queue dead s.t q"); !strings.Contains(got.stdout, "s.t-value lacks") {
		t.Errorf("dead letters: %+v", got)
	}
}

func TestSubjectsFollowARename(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t --set value_schema_validation=full")
	registerText(t, environ, "s.t-value", `"int"`)
	registerText(t, environ, "s.taken-value", `"string"`)
	registerText(t, environ, "taken.t-value", `"string"`)
	for _, command := range []string{"topic update s.t s.taken", "stream update s taken"} {
		if got := run(strings.Fields(command), environ, ""); got.status == 0 || !strings.Contains(got.stderr, "no other schemas") {
			t.Errorf("%s: %+v", command, got)
		}
	}
	for _, command := range []string{"produce s.t 1", "topic update s.t s.u", "produce s.u 2", "stream update s z", "produce z.u 3", "schema list --deleted"} {
		must(t, environ, command)
	}
	wantExactly(t, environ, "consume z.u --from start --to end", "1\n2\n3\n")
}

func TestATombstoneIsSentInEachVersionOfItsKey(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t 1 --compact")
	for i, text := range []string{`"int"`, `"long"`} {
		if got := run([]string{"schema", "register", "s.t-key", "-"}, environ, text); got.status != 0 || strings.Contains(got.stdout+got.stderr, "another partition") != (i > 0) {
			t.Errorf("want a warning only for a later version, got %+v", got)
		}
	}
	wantOutput(t, environ, "produce s.t --tombstone 1 5000000000 -o json", `"messages":3`)
	wantOutput(t, environ, "consume s.t --to end -o json", `"key_base64":"AAAAAAEC"`, `"key_base64":"AAAAAAIC"`)
}

func TestWhatIsPrintedIsSentAsTheSameEvent(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	const fields = `"fields": [{"name": "order", "type": "int"}]`
	for topic, c := range map[string][2]string{
		"s.avro":  {`[{"type": "record", "name": "Paid", ` + fields + `}, {"type": "record", "name": "Cancelled", ` + fields + `}]`, `{"Cancelled":{"order":7}}`},
		"s.proto": {`syntax = "proto3"; message Paid { int32 order = 1; } message Cancelled { int32 order = 1; }`, `{"@type":"Cancelled","order":7}`},
	} {
		must(t, environ, "topic create "+topic)
		must(t, environ, "queue create "+topic+" q")
		registerText(t, environ, topic+"-value", c[0])
		must(t, environ, "produce "+topic+" "+c[1])
		mustRun(t, environ, must(t, environ, "consume "+topic+" --to end").stdout, "produce", topic)
		wantExactly(t, environ, "consume "+topic+" --to end --grep Cancelled", c[1]+"\n"+c[1]+"\n")
		if runtime.GOOS != "windows" {
			wantExactly(t, environ, "work "+topic+" --queue q --drain -- printenv JOB_SCHEMA", "Cancelled\nCancelled\n")
		}
	}
}

func TestATableIsReadAlikeWhereverItsSchemaIs(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	text := avroOrder(`, {"name": "mail", "type": ["null", "string"]}, {"name": "day", "type": {"type": "int", "logicalType": "date"}, "default": 0}`)
	file := " --schema-file " + fileWithText(t, "order.avsc", text)
	registerText(t, environ, "s.registered-value", text)
	for topic, flags := range map[string]string{"s.registered": "", "s.plain": file} {
		must(t, environ, "topic create "+topic)
		produce := "produce " + topic + flags + " --key-field mail --file "
		wantExit(t, environ, produce+fileWithText(t, "days.csv", "id,mail,day\n1,a,46053\n"), ExitError, "line 2", "2096-02-02")
		must(t, environ, produce+fileWithText(t, "rows.csv", "id,mail,day\n1,,\n2,\"\",2026-01-31\n"))
		wantExactly(t, environ, "consume "+topic+flags+" --to end", `{"id":1,"mail":null,"day":"1970-01-01"}`+"\n"+`{"id":2,"mail":"","day":"2026-01-31"}`+"\n")
	}
}

func TestTheCopyOfADeadLetterReadsAsItsOriginal(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"topic create s.jobs", "topic create s.failed", "queue create s.jobs q --attempts 1 --dead-letter-topic s.failed"} {
		must(t, environ, line)
	}
	registerText(t, environ, "s.jobs-value", avroOrder(""))
	registerText(t, environ, "s.jobs-key", `"string"`)
	must(t, environ, `produce s.jobs {"id":7} --key k`)
	must(t, environ, "work s.jobs --queue q --drain -- false")
	got := must(t, environ, "consume s.failed --from start --count 1 --field id=7 --format %k=%v")
	if got.stdout != `"k"={"id":7}` || strings.Contains(got.stderr, "Warning") {
		t.Errorf("got %+v", got)
	}
	must(t, environ, "user create app secret-1")
	must(t, environ, "acl add app read --topic s.failed")
	got = run(strings.Fields("consume s.failed --to end -u app -p secret-1"), environ, "")
	if got.status != int(ExitError) || strings.Contains(got.stdout, "id") || !strings.Contains(got.stderr, `read_topic on the topic "s.jobs"`) {
		t.Errorf("a reader without a right to the schema gets %+v", got)
	}
}
