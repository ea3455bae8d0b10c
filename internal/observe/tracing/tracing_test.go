package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"galgo"
	"galgo/internal/broker"
)

// set replaces all OTEL_ variables. Each setting is NAME=value without that prefix.
func set(t testing.TB, settings ...string) {
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		t.Setenv("OTEL_"+name, value)
	}
}

// lines is a log that a test can wait for.
type lines chan string

func (l lines) Write(b []byte) (int, error) { l <- string(b); return len(b), nil }

var peer = &broker.Conn{Transport: broker.TransportQUIC, Address: "192.0.2.1:5000"}

// start traces to a collector of the test.
func start(t testing.TB, collector *httptest.Server, settings ...string) (_ broker.Tracer, stop func(), warnings lines) {
	t.Cleanup(collector.Close)
	set(t, append([]string{"EXPORTER_OTLP_ENDPOINT=" + collector.URL, "BSP_SCHEDULE_DELAY=5"}, settings...)...)
	warnings = make(lines, 100)
	tracer, stop := Start("1.2.3", slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn})))
	t.Cleanup(stop)
	return tracer, stop, warnings
}

// spans is a collector that passes on each span as text, with what its request said.
type spans chan string

func (s spans) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if z, err := gzip.NewReader(bytes.NewReader(body)); err == nil && r.Header.Get("Content-Encoding") == "gzip" {
		body, _ = io.ReadAll(z)
	}
	var data tracepb.TracesData
	if err := proto.Unmarshal(body, &data); err != nil {
		s <- err.Error()
	}
	for _, of := range data.ResourceSpans {
		for _, span := range of.ScopeSpans[0].Spans {
			text := fmt.Sprintf("%s %v name=%s parent=%x-%x %v %v start=%d", r.URL, r.Header, span.Name, span.TraceId, span.ParentSpanId, span.Kind, span.Status.GetCode(), span.StartTimeUnixNano)
			for _, a := range append(span.Attributes, of.Resource.Attributes...) {
				text += fmt.Sprintf(" %s=%s", a.Key, a.Value.GetStringValue())
			}
			s <- text
		}
	}
}

func next(t *testing.T, from chan string, parts ...string) (text string) {
	t.Helper()
	select {
	case text = <-from:
	case <-time.After(time.Minute):
	}
	for _, part := range parts {
		if !strings.Contains(text, part) || strings.Contains(text, "hunter2") {
			t.Fatalf("want %q and no secret in %q", part, text)
		}
	}
	return text
}

const caller = "0123456789abcdef0123456789abcdef-0123456789abcdef"

func send() broker.Served { return broker.Served{Kind: broker.KindSend, Begun: time.Unix(7, 0)} }

func overHTTP(route, traceparent string) broker.Served {
	r := send()
	r.HTTP = &broker.ServedHTTP{Method: "POST", Route: route, Header: http.Header{"Traceparent": {traceparent}}}
	return r
}

func TestSpans(t *testing.T) {
	got := make(spans, 10)
	trace, _, _ := start(t, httptest.NewServer(got), "EXPORTER_OTLP_COMPRESSION=GZIP", "RESOURCE_ATTRIBUTES=zone=b",
		"EXPORTER_OTLP_HEADERS=key=hunter2", "EXPORTER_OTLP_TRACES_HEADERS= key = a%20b+c= ,other=1,")
	trace(peer, send())
	next(t, got, "/v1/traces ", "Key:[a b+c=]", "Content-Encoding:[gzip]", "application/x-protobuf", "name=send", "SPAN_KIND_SERVER", "start=7000000000",
		"galgo.transport=quic", "client.address=192.0.2.1 ", "service.name=galgo", "service.version=1.2.3", "zone=b")
	trace(peer, broker.Served{Code: galgo.CodeUnauthorized})
	next(t, got, "galgo.response.code=Unauthorized", "STATUS_CODE_UNSET")
	trace(peer, broker.Served{Code: galgo.CodeTransientNotAccepted})
	next(t, got, "error.type=TransientNotAccepted", "STATUS_CODE_ERROR")
	trace(peer, overHTTP("/unsampled", "00-"+caller+"-00"))
	trace(peer, overHTTP("/streams/{stream}", "00-"+caller+"-01"))
	next(t, got, "name=POST /streams/{stream} parent="+caller)
	trace(peer, overHTTP("/garbled", "\xff"))
	next(t, got, "http.route=/garbled", "url.scheme=http ", "- SPAN_KIND_SERVER")
}

func TestQuotaAndSamplers(t *testing.T) {
	for sampler, want := range map[string]int{"": tracesPerSecond + 3, "parentbased_always_on": 1003, "parentbased_traceidratio": 0} {
		got := make(spans, 2000)
		trace, _, _ := start(t, httptest.NewServer(got), "TRACES_SAMPLER="+sampler, "TRACES_SAMPLER_ARG=0")
		for range 1000 {
			trace(peer, send())
		}
		trace(peer, broker.Served{Kind: broker.KindPoll, Begun: send().Begun})
		trace(peer, broker.Served{Kind: broker.KindSend, Begun: send().Begun, Code: galgo.CodeError})
		trace(peer, overHTTP("/joined", "00-"+caller+"-01"))
		trace(peer, broker.Served{Kind: broker.KindSend, Begun: send().Begun.Add(time.Second)})
		trace(peer, overHTTP("/last", "00-"+caller+"-01"))
		begun := -1 // without /joined
		for !strings.Contains(next(t, got, "name="), "/last") {
			begun++
		}
		if begun != want {
			t.Errorf("sampler %q: %d traces were begun, want %d", sampler, begun, want)
		}
	}
}

// This test only reads the variables, and sends nothing.
func TestWhereTracesGo(t *testing.T) {
	const base = "EXPORTER_OTLP_ENDPOINT=http://c.test/base/"
	for settings, want := range map[string]string{
		"SERVICE_NAME=x EXPORTER_OTLP_ENDPOINT=":              "off",
		"EXPORTER_OTLP_METRICS_ENDPOINT=http://c.test":        "off",
		"TRACES_EXPORTER=zipkin":                              "off",
		base + " SDK_DISABLED=TRUE":                           "off",
		base + " TRACES_EXPORTER=console":                     "off",
		base + " TRACES_EXPORTER=none":                        "off",
		"TRACES_EXPORTER=console,OTLP":                        "http://localhost:4318/v1/traces",
		base + " SDK_DISABLED=1":                              "http://c.test/base/v1/traces",
		base + " EXPORTER_OTLP_TRACES_ENDPOINT=http://t.test": "http://t.test",
	} {
		set(t, strings.Fields(settings)...)
		got := "off"
		if (variables{slog.New(slog.DiscardHandler)}).enabled() {
			u, _ := endpoint()
			got = u.String()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}
}

func TestWrongVariablesAreWarnings(t *testing.T) {
	for _, setting := range []string{
		"BSP_MAX_QUEUE_SIZE=9000000000000000000", "BSP_MAX_EXPORT_BATCH_SIZE=-1", "BSP_EXPORT_TIMEOUT=-5", "EXPORTER_OTLP_TIMEOUT=10s", "EXPORTER_OTLP_COMPRESSION=zstd",
		"EXPORTER_OTLP_PROTOCOL=http/json", "EXPORTER_OTLP_HEADERS=Authorization: Basic hunter2==", "TRACES_SAMPLER=xray", "RESOURCE_ATTRIBUTES=a,b=%ff",
	} {
		t.Run(setting, func(t *testing.T) {
			got := make(spans, 1)
			trace, _, warnings := start(t, httptest.NewServer(got), setting, "SERVICE_NAME=mine", "SPAN_ATTRIBUTE_COUNT_LIMIT=9000000000000000000")
			next(t, warnings, "is ignored")
			trace(peer, send())
			next(t, got, "name=send", "service.name=mine")
		})
	}
	for name, value := range map[string]string{"PROTOCOL": "grpc", "ENDPOINT": "hunter2:4317", "CERTIFICATE": t.TempDir(), "CLIENT_KEY": "hunter2", "CLIENT_CERTIFICATE": "doc.go"} {
		trace, _, warnings := start(t, httptest.NewTLSServer(nil), "EXPORTER_OTLP_"+name+"="+value)
		if next(t, warnings, "without traces", "OTEL_EXPORTER_OTLP_"+name); trace != nil {
			t.Errorf("%s=%s: there is a tracer", name, value)
		}
	}
}

func TestMutualTLS(t *testing.T) {
	got := make(spans, 1)
	s := httptest.NewUnstartedServer(got)
	s.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	s.StartTLS()
	key, _ := x509.MarshalPKCS8PrivateKey(s.TLS.Certificates[0].PrivateKey)
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(file, both, 0o600); err != nil {
		t.Fatal(err)
	}
	trace, _, _ := start(t, s, "EXPORTER_OTLP_CERTIFICATE="+file, "EXPORTER_OTLP_CLIENT_CERTIFICATE="+file, "EXPORTER_OTLP_CLIENT_KEY="+file)
	trace(peer, send())
	next(t, got, "name=send")
}

func TestCollectorThatFails(t *testing.T) {
	got := make(spans, 2)
	var posts atomic.Int32
	trace, _, warnings := start(t, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch posts.Add(1) {
		case 1:
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case 2:
			w.WriteHeader(http.StatusServiceUnavailable)
		case 3:
			panic(http.ErrAbortHandler)
		default:
			got.ServeHTTP(w, r)
		}
	})), "EXPORTER_OTLP_TIMEOUT=0")
	trace(peer, overHTTP("/dropped", ""))
	next(t, warnings, "spans are dropped", "307")
	trace(peer, overHTTP("/retried", ""))
	next(t, got, "/retried")
}

// hanging is a collector that never answers.
func hanging() (_ *httptest.Server, asked <-chan struct{}) {
	ctx, tell := context.WithCancel(context.Background())
	return httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		tell()
		<-r.Context().Done()
	})), ctx.Done()
}

// Exports have no time limit here, so the test ends only if neither requests nor the stop wait for one.
func TestCollectorThatHangs(t *testing.T) {
	s, asked := hanging()
	trace, stop, _ := start(t, s, "TRACES_SAMPLER=always_on", "EXPORTER_OTLP_TIMEOUT=0", "BSP_EXPORT_TIMEOUT=0")
	trace(peer, send())
	<-asked
	for range 10_000 {
		trace(peer, send())
	}
	stop()
	s.Close() // waits until the export is given up
}

func TestExportsTimeOut(t *testing.T) {
	s, _ := hanging()
	trace, _, warnings := start(t, s, "EXPORTER_OTLP_TIMEOUT=20", "EXPORTER_OTLP_TRACES_ENDPOINT="+s.URL+"/?key=hunter2")
	trace(peer, send())
	next(t, warnings, "did not respond within 20ms")
}

// BenchmarkTrace is the cost of a request, without that of the spans that a full queue drops before their export.
func BenchmarkTrace(b *testing.B) {
	for name, sampler := range map[string]string{"quota": "", "all": "always_on"} {
		b.Run(name, func(b *testing.B) {
			discard := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
			trace, _, _ := start(b, httptest.NewServer(discard), "TRACES_SAMPLER="+sampler)
			b.ReportAllocs()
			for b.Loop() {
				trace(peer, broker.Served{Kind: broker.KindSend, Begun: time.Now()})
			}
		})
	}
}
