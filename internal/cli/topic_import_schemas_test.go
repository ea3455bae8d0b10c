package cli

import (
	"strings"
	"testing"
	"uuid"

	"galgo"
	"galgo/client"
)

const (
	salarySchema = `{"type":"record","name":"Row","fields":[{"name":"who","type":"string"},{"name":"eur","type":"long"}]}`
	staffSchema  = `{"type":"record","name":"Row","fields":[{"name":"dept","type":"string"},{"name":"age","type":"long"}]}`
	salary       = `{"who":"ada","eur":5}`
)

func (x *copying) register(subject, avro string) client.SchemaVersion {
	x.Helper()
	v, err := x.client.Admin().Schemas().Register(x.Context(), client.SchemaProposal{Subject: subject, Type: "AVRO", Text: avro})
	noError(x.T, err)
	return v
}

func (x *copying) wantNothingImported() {
	x.Helper()
	if got := x.messages("to"); len(got) != 0 {
		x.Fatalf("refused imports have left %q", got)
	}
}

func TestAnImportNeedsTheSubjectsOfItsTopic(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.register("s.from-value", salarySchema)
	x.register("s.from-key", `"string"`)
	x.register("common", salarySchema)                          // which readers ignore, because the record has another name
	x.fill(0, galgo.Message{Payload: []byte{0, 0, 0, 0, 1, 9}}) // The first value with the id does not fit it.
	x.pipe(salary, "produce s.from --key k --partition 0", ExitOK, "")
	x.must("topic export s from " + x.file)
	for _, mend := range [][2]string{{"schema show --id 2", "schema register s.to-key - --type avro"}, {"schema show --id 1", "schema register s.to-value - --type avro"}} {
		x.pipe("", "topic import s to "+x.file, ExitError, "galgo "+mend[0]+" | galgo "+mend[1])
		x.wantNothingImported()
		x.pipe(x.must(mend[0]).stdout, mend[1], ExitOK, "")
	}
	x.must("topic import s to " + x.file)
	x.wantCopy()
	wantOutput(t, x.environ, "consume s.to --from -1 --to end --format %k=%v", `"k"=`+salary)
}

func TestAnImportNeedsNoSubjectForNumbersThatLookLikeIDs(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.register("s.other-value", `"long"`)
	x.fill(0, galgo.Message{Payload: []byte{0, 0, 0, 0, 1, 2}})
	x.pipe(x.must("topic export s from").stdout, "topic import s to", ExitOK, "")
	x.wantCopy()
	for _, value := range []string{"AAAAAAEC", "AAAAAAcC"} { // with the id of that schema, and of none
		x.pipe(`{"partition":0,"base64":"`+value+`"}`, "topic import s to --append", ExitOK, "")
	}
}

func TestAnImportTakesAnIDThatNeitherTopicDecodes(t *testing.T) {
	t.Parallel()
	there, here := newCopying(t), newCopying(t)
	there.register("s.other-value", `"long"`)
	there.fill(0, galgo.Message{Payload: []byte{0, 0, 0, 0, 1, 2}})
	export := there.must("topic export s from").stdout
	here.register("s.other-value", `"int"`)
	here.pipe(export, "topic import s to", ExitOK, "")
	here.register("s.to-value", `"int"`)
	here.pipe(export, "topic import s to --append", ExitError, "without a subject, or give --without schemas")
}

func TestAnImportChecksTheSumsOfAPage(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	const line = `{"partition":0,"offset":0,"key_base64":"AAAAAAEC","text":"v","key_schema_sum":"SUM"}`
	x.pipe(line, "topic import s to", ExitError, "here it would not be")
	x.register("s.to-key", `"long"`)
	x.pipe(line, "topic import s to", ExitError, "store the bytes anyway\n") // No pipe is offered, which would drop the keys.
	x.wantNothingImported()
	x.pipe(strings.Replace(line, "SUM", "80c6e9b19596886c96a362c6", 1), "topic import s to", ExitOK, "")
}

func TestAnImportNeedsTheSchemaThatAHeaderNames(t *testing.T) {
	t.Parallel()
	there, here := newCopying(t), newCopying(t)
	guid := uuid.MustParse(there.register("s.from-value", salarySchema).GUID)
	there.fill(0, galgo.Message{Payload: []byte("\x06ada\x0a"), UserHeaders: fields(galgo.StringValue("__value_schema_id"), galgo.RawValue(append([]byte{1}, guid[:]...)))})
	export := there.must("topic export s from").stdout
	here.register("s.other-value", staffSchema) // takes the id, which does not matter to a GUID
	here.pipe(export, "topic import s to", ExitError, "schema GUID "+guid.String())
	here.wantNothingImported()
	here.register("s.to-value", salarySchema)
	here.pipe(export, "topic import s to", ExitOK, "")
	wantOutput(t, here.environ, "consume s.to --to end", salary)
}

func TestAnImportReadsLinesAsTheyWerePrinted(t *testing.T) {
	t.Parallel()
	there, here := newCopying(t), newCopying(t)
	there.register("s.from-value", salarySchema)
	there.pipe(salary, "produce s.from --partition 0", ExitOK, "")
	here.register("s.to-value", staffSchema)
	line := there.must("consume s.from --to end -o json").stdout
	here.pipe(line, "topic import s to", ExitError, `here it would be read as Row {"dept":"ada","age":5}`)
	here.wantNothingImported()
	var raw []string
	for _, command := range []string{"consume s.from --to end -o json --raw", "message poll s from 0 --first -o json", "message poll s from 0 --first -o json --v1-form"} {
		raw = append(raw, there.must(command).stdout)
		here.pipe(raw[len(raw)-1], "topic import s to", ExitError, "schema id 1 is another schema")
		there.pipe(raw[len(raw)-1], "topic import s to", ExitError, "here it would not be")
	}
	here.pipe(`{"partition":0,"base64":"AAAAAAcC"}`, "topic import s to", ExitError, "does not say what its") // A later version may get the id 7.
	here.wantNothingImported()
	there.pipe(line, "topic import s to", ExitError, "galgo schema register s.to-value")
	there.wantNothingImported()
	here.pipe(line, "topic import s to --without schemas", ExitOK, "")
	there.register("s.to-value", salarySchema)
	there.pipe(strings.Replace(line, salary, `{"eur": 5.0, "who": "ada"}`, 1), "topic import s to", ExitOK, "") // as jq may write it
	there.wantCopy()
	for _, each := range raw {
		there.pipe(each, "topic import s to --append", ExitOK, "")
	}

	there.register("s.from-key", `"string"`)
	there.pipe(salary, "produce s.from --key k", ExitOK, "")
	there.pipe(there.must("consume s.from --to end --key k -o json").stdout, "topic import s to --append", ExitError, "galgo schema register s.to-key")
}

func TestALaterSchemaDoesNotGetTheIDOfAStoredMessage(t *testing.T) {
	t.Parallel()
	for name, line := range map[string]string{
		"value":  `{"partition":1,"offset":0,"base64":"AAAAAAEGYWRhCg=="}`,
		"key":    `{"partition":1,"offset":0,"key_base64":"AAAAAAEC","text":"v"}`,
		"header": `{"partition":1,"offset":0,"base64":"BmFkYQo=","headers":[{"key":"__value_schema_id","type":"raw","value":"0000000001"}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newCopying(t)
			x.pipe(`{"partition":1,"text":"plain"}`+"\n"+line, "topic import s to --without schemas", ExitOK, "")
			id := x.register("s.to-value", staffSchema).ID
			if id < 1_000_000 {
				t.Fatalf("the schema has the id %d, want one far from the stored 1", id)
			}
			if name != "key" {
				x.pipe("", "consume s.to --to end", ExitError, "galgo schema copy")
			}
		})
	}
}

func TestASubjectOfNoTopicDoesNotGetTheIDOfAStoredMessage(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.fill(0, galgo.Message{Payload: []byte{0, 0, 0, 0, 1, 2, 4}})
	id := x.register("Staff", staffSchema).ID
	if id < 1_000_000 {
		t.Fatalf("the schema has the id %d, want one far from the stored 1", id)
	}
}

func TestIDsStayLowUnlessATopicMayHaveThem(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.fill(0, galgo.Message{Payload: []byte("plain")}, galgo.Message{Payload: []byte{0, 1, 2, 3, 4, 5}})
	first := x.register("s.from-value", `"int"`)
	x.pipe("5", "produce s.from", ExitOK, "")
	second := x.register("s.from-value", `"long"`)
	if first.ID != 1 || second.ID != 2 {
		t.Fatalf("the ids are %d and %d, want 1 and 2", first.ID, second.ID)
	}
	for range 33 { // more than a registration reads
		x.fill(1, galgo.Message{Payload: make([]byte, 512<<10)})
	}
	id := x.register("s.from-value", `"double"`).ID
	if id < 1_000_000 {
		t.Fatalf("the id is %d, which the unread messages may have", id)
	}
}

func TestALineHasNoSumOfADeniedSchema(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.register("s.from-value", salarySchema)
	x.pipe(salary, "produce s.from", ExitOK, "")
	x.must("user create reader password")
	x.must("user grant reader consumer s.from")
	x.must("acl add reader read --subject s.from-value --deny")
	line := x.must("consume s.from --to end -o json --raw -u reader --password password").stdout
	if !strings.Contains(line, `"schema_sum":"unknown"`) {
		t.Errorf("got %s, want an unknown sum", line)
	}
	x.pipe(line, "topic import s to", ExitError, "read it as another user")
}
