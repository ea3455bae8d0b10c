package httpintegration

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
	"galgo/internal/config"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/logging"
	"galgo/internal/partition"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/httpapi/iggyapi"
	"galgo/internal/protocol/httpapi/v1"
	"galgo/internal/protocol/issuer"
	"galgo/internal/testutil/memnet"
)

const budget = 16 << 20

// rig is the API over a node without a disk, in virtual time.
type rig struct {
	*testing.T
	node         *brokertest.Node
	server       *httpapi.Server
	transport    *http.Transport
	url, token   string
	bodyType     string
	polls, looks atomic.Int64 // reads of the statistics of partitions
	pollTime     atomic.Int64
}

// inRig runs a test, and checks that it leaves nothing behind. Tokens last for two minutes.
func inRig(t *testing.T, http2 bool, test func(*rig)) {
	r := &rig{transport: new(http.Transport), url: "http://localhost:1", bodyType: "application/json"}
	var secure *tls.Config
	if http2 {
		donor := httptest.NewTLSServer(nil) // of a certificate
		donor.Close()
		secure, r.url = &tls.Config{Certificates: donor.TLS.Certificates}, "https://localhost:1"
		r.transport = donor.Client().Transport.(*http.Transport).Clone()
		r.transport.TLSClientConfig.ServerName, r.transport.ForceAttemptHTTP2 = "127.0.0.1", true
		r.transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}
	}
	synctest.Test(t, func(t *testing.T) {
		r.T = t
		stop := r.serve(secure)
		defer stop()
		r.signIn()
		r.node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
		r.addTopic("t")
		test(r)
		stop()
		time.Sleep(31 * time.Second) // What was read ahead for the next pages expires.
		equal(t, "connections, watches, budget free", fmt.Sprint(r.server.Open(), r.node.Watching(), r.isFree(budget)), "0 0 true")
	})
}

func (r *rig) serve(secure *tls.Config) (stop func()) {
	r.node = brokertest.NewNode(r.T)
	r.node.OnStats = func(uint64) (_ partition.Snapshot, _, _ bool) { r.looks.Add(1); return }
	r.node.OnPoll = func(backend.PollRequest, func(backend.PollReply)) bool {
		r.polls.Add(1)
		time.Sleep(time.Duration(r.pollTime.Load()))
		return false
	}
	hasher, err := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	must(r.T, err)
	c, log, network := config.Default(), slog.New(slog.DiscardHandler), memnet.New(0)
	c.HTTP.JWT.Expiry = 120e6
	b := broker.New(broker.Options{Hasher: hasher, Logger: log, ByteBudget: budget, ResponseMax: budget}, r.node)
	r.server = httpapi.New(b, &c, issuer.NewSet(&c.HTTP.JWT, log), log)
	r.server.Handle(append(iggyapi.Routes(), v1.Routes(b, new(groups.LagMeter), new(logging.Recent), new(payload.Schemas))...)...)
	l, err := network.Host("localhost").Listen("tcp", ":1")
	must(r.T, err)
	r.transport.DialContext = network.Host("client").Dial
	ctx, cancel := context.WithCancel(r.Context())
	var serving sync.WaitGroup
	serving.Go(func() { equal(r.T, "end of the server", r.server.Serve(ctx, l, secure), nil) })
	return func() { cancel(); serving.Wait(); synctest.Wait() }
}

func inBothVersions(t *testing.T, test func(*rig)) {
	t.Run("HTTP1", func(t *testing.T) { inRig(t, false, test) })
	t.Run("HTTP2", func(t *testing.T) { inRig(t, true, test) })
}

func (r *rig) signIn() {
	var login struct {
		AccessToken struct{ Token string } `json:"access_token"`
	}
	must(r.T, json.Unmarshal([]byte(r.do("POST /users/login", `{"username":"iggy","password":"iggy"}`)), &login))
	r.token = login.AccessToken.Token
}

func (r *rig) addTopic(name string) {
	r.node.AsRoot(r.T, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: streamID, Name: name, Partitions: 1})
}

func (r *rig) isFree(bytes int64) bool {
	budget := r.server.Broker.Memory().Usage()
	return budget.Used+bytes <= budget.Limit
}

func (r *rig) open(line, body string) *http.Response {
	r.Helper()
	method, path, _ := strings.Cut(line, " ")
	request, _ := http.NewRequestWithContext(r.Context(), method, r.url+path, strings.NewReader(body))
	request.Header = http.Header{"Authorization": {"Bearer " + r.token}, "Content-Type": {r.bodyType}}
	answer, err := r.transport.RoundTrip(request)
	must(r.T, err)
	equal(r.T, "HTTP/2", answer.ProtoMajor == 2, r.transport.ForceAttemptHTTP2)
	return answer
}

func (r *rig) do(line, body string, want ...string) string {
	r.Helper()
	answer := r.open(line, body)
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	if want == nil && answer.StatusCode >= 300 || !strings.Contains(string(text), strings.Join(want, "")) {
		r.Errorf("%s: got %s %.300s, want %q", line, answer.Status, text, want)
	}
	return string(text)
}

// fill sends messages of 100 kB.
func (r *rig) fill(count int) {
	for range count {
		r.do("POST "+topic+"/payloads", `"`+strings.Repeat("x", 100_000)+`"`)
	}
}

func TestStalledReadersAreEndedAndFreeMemory(t *testing.T) {
	inBothVersions(t, func(r *rig) {
		var feeds []*events
		for range 40 {
			feeds = append(feeds, listen(r.T, r.open(follow, "")))
		}
		begun := time.Now()
		r.fill(30)
		equal(r.T, "producers waited", time.Since(begun), 0)
		synctest.Wait()
		equal(r.T, "free: all, three quarters", fmt.Sprint(r.isFree(budget), r.isFree(budget*3/4)), "false true")
		time.Sleep(3 * httpapi.StallTime)
		equal(r.T, "all is free", r.isFree(budget), true)
		for _, feed := range feeds {
			for name := ""; name != "closed"; {
				name, _ = feed.next()
			}
		}
		equal(r.T, "closed within", time.Since(begun), 3*httpapi.StallTime)
	})
}

func TestAnIdleReaderPollsNothingUntilItsTokenExpires(t *testing.T) {
	inBothVersions(t, func(r *rig) {
		r.do("HEAD "+topic+"/events", "")
		must(r.T, listen(r.T, r.open(follow, "")).want("position", "").close())
		synctest.Wait()
		equal(r.T, "watches after the client has gone", r.node.Watching(), 0)
		feed := listen(r.T, r.open(follow, "")).want("position", "")
		polls := r.polls.Load()
		feed.want(":", "").want(":", "").want("end", "expired").want("closed", "")
		equal(r.T, "polls", r.polls.Load(), polls)
	})
}

func TestAReadWaits(t *testing.T) {
	inRig(t, false, func(r *rig) {
		const wait = "GET " + topic + "/messages?from=end&contains=b&wait=20"
		begun := time.Now()
		r.do(wait, "", `"messages":[]`)
		time.AfterFunc(time.Second, func() { r.do("POST "+topic+"/payloads", `"a"`) })
		time.AfterFunc(2*time.Second, func() { r.do("POST "+topic+"/payloads", `"b"`) })
		r.do(wait, "", `"json":"b"`)
		equal(r.T, "waited", time.Since(begun), 22*time.Second)
		time.AfterFunc(time.Second, func() { r.do("DELETE /users/logout", "") })
		r.do(wait, "", "unauthenticated")
	})
}

func TestSearchesTakeTurnsOnHalfOfTheCPUs(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.fill(100)
		r.pollTime.Store(int64(50 * time.Millisecond))
		var searches sync.WaitGroup
		for range runtime.GOMAXPROCS(0)/2 + 3 {
			searches.Go(func() {
				var p page
				if err := json.Unmarshal([]byte(r.do("GET "+topic+"/messages?contains=y", "")), &p); err != nil || p.Scanned == 0 || p.Remaining == 0 {
					r.Errorf("got %+v, %v; want a part of the topic", p, err)
				}
			})
		}
		searches.Wait()
		isForATurn := func(w limits.WaitTotals) bool { return w.Resource == "http_search" }
		if !slices.ContainsFunc(r.server.Broker.Limits().Waits(), isForATurn) {
			r.Error("no search has waited for its turn")
		}
	})
}

func TestChangesAreCoalesced(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.addTopic("other")
		feed := listen(r.T, r.open("GET /v1/changes?stream=s&topic=t", "")).want("change", `["metadata","messages","cluster"]`)
		r.fill(3)
		feed.want("change", `["messages"]`)
		r.do("POST /v1/streams/s/topics/other/payloads", "1")
		feed.want(":", "")
		r.do("POST "+topic+"/groups", `{"name":"g"}`)
		feed.want("change", `["metadata"]`)
		r.do("POST "+group+"/seek", `{"to":"end"}`)
		feed.want("change", "messages")
	})
}

func TestAPageCostsItsRows(t *testing.T) {
	inRig(t, false, func(r *rig) {
		for i := range 200 {
			r.addTopic(fmt.Sprint(i))
			r.do(fmt.Sprint("POST /v1/streams/s/topics/", i, "/groups"), `{"name":"g"}`)
		}
		for _, step := range [][2]string{{"streams", "0 0"}, {"topics", "5 0"}, {"groups", "5 5"}, {"groups", "5 0"}} {
			r.do("GET /v1/"+step[0]+"?limit=5", "")
			equal(r.T, "looks and polls for "+step[0], fmt.Sprint(r.looks.Swap(0), r.polls.Swap(0)), step[1])
		}
		r.fill(2)
		r.do("POST "+topic+"/groups", `{"name":"g"}`)
		var count, behind uint64
		for _, lag := range r.server.Broker.Lags(r.Context(), new(groups.LagMeter)) {
			count, behind = count+1, behind+lag.Messages
		}
		equal(r.T, "without a session", fmt.Sprint(count, behind), "201 2")
	})
}

func TestEventsEndAtANodeThatIsCutOff(t *testing.T) {
	inRig(t, false, func(r *rig) {
		feed := listen(r.T, r.open(follow, "")).want("position", "")
		r.node.Stale.Store(true)
		feed.want("end", "transient_not_accepted")
	})
}
