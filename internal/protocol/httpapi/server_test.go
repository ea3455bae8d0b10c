package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/buffer"
)

const asJSON = "Content-Type: application/json; charset=utf-8"

func TestRefusalsNameThingCodeAndNextStep(t *testing.T) {
	inRig(t, func(r *rig) {
		r.Handle(Route{Pattern: "GET /panic", Serve: func(*Request) error { panic("broken") }})
		for _, tt := range []struct {
			line, body, header string
			status             int
			want               string
		}{
			{"GET /nothing", "", asJSON, 404, `404 not_found no route has the path "/nothing"`},
			{"GET /me/x/..", "", asJSON, 404, "404 not_found"},
			{"PUT /me", "", asJSON, 405, "use GET"},
			{"POST /send/a%2Fb/t", "a", asJSON, 404, `1009 stream_id_not_found stream "a/b" does not exist`},
			{"POST /send/s/%2E%2E", "a", asJSON, 404, `stream "s": topic ".." does not exist`},
			{"POST /json", "{}", "Content-Type: text/plain", 415, "application/json"},
			{"POST /json", "{", asJSON, 400, "not JSON"},
			{"POST /json", `{"N":256}`, asJSON, 400, "N is a JSON number 256"},
			{"POST /json", strings.Repeat(" ", shortBody+1), asJSON, 413, "16 KiB"},
			{send, strings.Repeat("a", 2e6+1), asJSON, 413, "http.max_request_size"},
			{send, "a", "Content-Encoding: gzip", 415, "uncompressed"},
			{"GET /panic", "", asJSON, 500, "server's log"},
		} {
			var e Error
			err := json.Unmarshal([]byte(r.want(tt.status, tt.line, tt.body, tt.header)), &e)
			if got := fmt.Sprint(e.ID, " ", e.CodeName, " ", &e); err != nil || e.Next == "" || !strings.Contains(got, tt.want) {
				t.Errorf("%s: got %s (%v), want %s", tt.line, got, err, tt.want)
			}
		}
		r.want(200, "POST /json", "\ufeff{}", asJSON)
		r.want(200, send, strings.Repeat("a", 2e6))
		time.Sleep(time.Second) // net/http lingers on a connection whose body it has refused
	})
}

func TestANodeCatchesUpBeforeItSaysNotFound(t *testing.T) {
	inRig(t, func(r *rig) {
		r.node.OnFresh = func() {
			r.node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "new", Partitions: 1})
		}
		r.want(200, "POST /send/s/new", "a")
	})
}

func TestAFailureWithinAResponseAbortsIt(t *testing.T) {
	inRig(t, func(r *rig) {
		r.Handle(Route{Pattern: "GET /half", Serve: func(r *Request) error {
			r.Begin(200, "text/plain")
			return errors.Join(r.Flush(), busy())
		}})
		if _, _, err := r.do(r.Context(), "GET /half", ""); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("the answer ends with %v", err)
		}
	})
}

func TestSlowClientsAreEnded(t *testing.T) {
	const head = " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer TOKEN\r\n"
	for name, sent := range map[string]string{
		"header":            "GET /me" + head,
		"body":              send + head + "Content-Length: 1000000\r\n\r\na",
		"body of a refusal": "POST /nothing" + head + "Content-Length: 10\r\n\r\na",
		"short answer":      "GET /me" + head + "\r\n",
		"long answer":       "GET /long" + head + "\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.Handle(Route{Pattern: "GET /long", Serve: func(r *Request) error { return r.Bytes(200, "text/plain", make([]byte, 1<<20)) }})
				r.pipes.dial().Write([]byte(strings.Replace(sent, "TOKEN", r.token, 1)))
				if _, _, err := r.do(r.Context(), me, ""); err == nil {
					t.Error("a connection above the limit is served")
				}
				time.Sleep(2*StallTime + time.Second)
				r.want(200, me, "")
			}, func(c *config.Config) { c.Limits.Connections = 1 })
		})
	}
}

// Replication may wait for the turn of such a response.
func TestOversizeResponseOnAFullDiskGivesWay(t *testing.T) {
	defer buffer.SetOversize(0)
	inRig(t, func(r *rig) {
		buffer.SetOversize(writePiece)
		ended := make(chan error, 1)
		r.Handle(Route{Pattern: "GET /long", Serve: func(r *Request) error {
			err := r.Bytes(200, "text/plain", buffer.Grow(nil, 4*writePiece)[:4*writePiece])
			ended <- err
			return err
		}})
		conn := r.pipes.dial()
		defer conn.Close()
		conn.Write([]byte("GET /long HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + r.token + "\r\n\r\n"))
		for range 10 {
			io.CopyN(io.Discard, conn, writePiece/4)
			time.Sleep(StallTime / 6)
		}
		if len(ended) > 0 {
			t.Fatalf("a slow client that delays nobody loses its response: %v", <-ended)
		}
		if buffer.Admit(buffer.Follow, 4*writePiece, time.Second) == nil || <-ended == nil {
			t.Error("a client keeps the turn for as long as it reads a little")
		}
	})
}

func TestBodiesStayWithinTheBudget(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.Broker.NewRequestConn(0, "")
		all, _ := c.Acquire(r.Context(), testBudget)
		r.want(503, send, strings.Repeat("a", shortBody+1))
		c.Release(all)
		r.want(200, send, strings.Repeat("a", shortBody+1))
	})
}

func TestAStopEndsRoutesThatWait(t *testing.T) {
	inRig(t, func(r *rig) {
		ended := false
		r.Handle(Route{Pattern: "GET /wait", Serve: func(r *Request) error {
			<-r.Context().Done()
			time.Sleep(time.Second)
			ended = true
			return nil
		}})
		go r.do(r.Context(), "GET /wait", "")
		synctest.Wait()
		if r.end(); !ended {
			t.Error("a route outlives the server")
		}
	})
}

func TestOriginsThatMayAsk(t *testing.T) {
	for origins, want := range map[string]string{"*": "*", "https://app.example": "https://app.example", "https://other.example": "", "": ""} {
		inRig(t, func(r *rig) {
			for _, line := range []string{"OPTIONS /me", me} { // the second is refused, and the page has to see why
				response, _, err := r.with("").do(r.Context(), line, "", "Origin: https://app.example",
					"Access-Control-Request-Method: GET", "Access-Control-Request-Headers: authorization,idempotency-key,traceparent,tracestate")
				if err != nil || response.Header.Get("Access-Control-Allow-Origin") != want {
					t.Errorf("origins %q, %s: got %v, %v, want %q", origins, line, response, err, want)
				}
			}
		}, func(c *config.Config) { c.HTTP.CORS.Origins = strings.Fields(origins) })
	}
}
