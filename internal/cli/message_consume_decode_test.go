package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"galgo"
)

func TestConsumeDecodesWithFiles(t *testing.T) {
	t.Parallel()
	const data, consume = "../message/payload/testdata/", "consume s.%s --to end "
	environ := startNode(t)
	for _, format := range []string{"avro", "proto"} {
		must(t, environ, "topic create s."+format)
		must(t, environ, "produce s."+format+" --format whole --file "+data+"order."+format+".bin")
	}
	avro, protobuf := fmt.Sprintf(consume, "avro"), fmt.Sprintf(consume, "proto")
	wantOutput(t, environ, avro+"--schema-file "+data+"order.avsc --field payer.name=Ada", `{"id":7,`, `"total":"-12.50"`)
	wantOutput(t, environ, protobuf+"--schema-file "+data+"shop/order.proto --message-type Order --grep paid", `"state":"PAID"`)
	wantOutput(t, environ, protobuf+"--decode", `{"1":7,`)
	wantExit(t, environ, protobuf+"--schema-file "+data+"shop/order.proto", ExitUsage, "name the message type", "shop.Refund")
	wantExit(t, environ, protobuf+"--message-type Order", ExitUsage, "--schema-file")

	line := must(t, environ, protobuf+"--decode -o json").stdout
	must(t, environ, "topic create s.copy")
	mustRun(t, environ, line, "topic", "import", "s.copy", "-")
	if got, want := must(t, environ, fmt.Sprintf(consume, "copy")).stdout, must(t, environ, protobuf).stdout; got != want || !strings.Contains(line, `"decoded":{`) {
		t.Errorf("%s is imported as %q, want %q", line, got, want)
	}
}

func TestConsumeNamesWhatItCannotDecode(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "s3cret" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"schema":"\"long\""}`)
	}))
	defer registry.Close()
	environ := startNode(t)
	must(t, environ, "topic create s.t")
	for _, value := range []string{"\x00\x00\x00\x00\x01\x2a", "\x00\x00\x00\x00\x01\xff", "\x08\x07"} {
		mustRun(t, environ, value, "produce", "s.t", "--format", "whole")
	}
	consume := func(password string) result {
		variable := "GALGO_SCHEMA_REGISTRY=" + strings.Replace(registry.URL, "//", "//ann:"+password+"@", 1)
		return run(strings.Fields("consume s.t --group g --count 3 --to end"), append(environ, variable), "")
	}
	if r := consume("wr0ng"); r.status == 0 || r.stdout != "" || !strings.Contains(r.stderr, "refuses the login") || strings.Contains(r.stderr, "wr0ng") {
		t.Errorf("with a wrong password: %+v", r)
	}
	// The group has not moved past the message that was not printed.
	r := consume("s3cret")
	if r.status == 0 || r.stdout != "21\n\x00\x00\x00\x00\x01\xff\n\x08\x07\n" || !strings.Contains(r.stderr, "offset 1 of partition 0 of s.t") {
		t.Errorf("got status %d, %q and %q", r.status, r.stdout, r.stderr)
	}
}

func TestConsumeDecodesKeys(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"schema":"\"long\""}`) }))
	defer registry.Close()
	environ := append(startNode(t), "GALGO_SCHEMA_REGISTRY="+registry.URL)
	must(t, environ, "topic create s.t")
	mustRun(t, environ, `{"key_base64":"AAAAAAEq","text":"v"}`, "topic", "import", "s.t", "-", "--partition", "0")
	wantOutput(t, environ, "consume s.t --to end --format %k=%v", "21=v")
	line := must(t, environ, "consume s.t --to end -o json").stdout
	if !strings.Contains(line, `"decoded_key":{"format":"avro","schema":"long","json":21}`) {
		t.Errorf("the key is not decoded in %s", line)
	}
	mustRun(t, environ, line, "topic", "import", "s.t", "-", "--append")
}

func TestAValueThatBeginsLikeAnEncodedOneNeedsItsSchema(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.register("s.other-value", `"long"`)
	header := fields(galgo.StringValue("__value_schema_id"), galgo.RawValue([]byte{1, 2}))
	x.fill(0, galgo.Message{Payload: []byte("\x00\x00\x00")}, galgo.Message{Payload: []byte("\x00\x00\x00\x00\x00\x06ada\x0a")},
		galgo.Message{Payload: []byte("\x06ada\x0a"), UserHeaders: header}, galgo.Message{Payload: []byte("text")}, galgo.Message{Payload: []byte(salary)}, galgo.Message{})
	if r := x.must("consume s.from --to end"); r.stderr != "" {
		t.Errorf("without a subject the values are bytes, but consume says %s", r.stderr)
	}
	x.register("s.from-value", salarySchema)
	x.pipe("", "consume s.from --to end", ExitError, "values that could not be decoded: 3")
	x.must("queue create s.from q --attempts 1")
	if r := run(strings.Fields("work s.from --queue q --drain -- printenv JOB_OFFSET"), x.environ, ""); r.stdout != "3\n4\n5\n" {
		t.Errorf("the worker has run the offsets %q, want 3 to 5: %s", r.stdout, r.stderr)
	}
}
