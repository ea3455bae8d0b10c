package httpintegration

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"galgo/internal/broker/groups"
	"galgo/internal/protocol/httpapi/apitest"
)

const (
	deferred = messages + "/deferred"
	waiting  = deferred + "?kind=next&wait_us=30000000"
	// pollsPerUser is the default limit on waiting polls.
	pollsPerUser = 64
)

func awaitWaiting(t *testing.T, n *apitest.Node, count int) {
	t.Helper()
	want := fmt.Sprintf("galgo_limit_used{limit=%q} %d\n", groups.LimitWaitingPolls, count)
	for deadline := time.Now().Add(20 * time.Second); !strings.Contains(n.Do("GET /metrics", "").Body, want); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the metrics do not have %s", want)
		}
	}
}

// beginWaiting sends a poll, and returns when it waits.
func beginWaiting(t *testing.T, n *apitest.Node, line string) *net.TCPConn {
	t.Helper()
	conn := begin(t, n, line, "")
	t.Cleanup(func() { conn.Close() })
	awaitWaiting(t, n, 1)
	return conn
}

func wantResponse(t *testing.T, conn *net.TCPConn, status int, text string) {
	t.Helper()
	conn.SetReadDeadline(time.Now().Add(20 * time.Second))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !strings.Contains(string(body), text) {
		t.Fatalf("got %d %s, %v; want %d with %s", response.StatusCode, body, err, status, text)
	}
}

func TestDeferredPollWithoutEnoughMessages(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+messages, toFirst("a", strings.Repeat("b", 400), "c")).Want(201)
	began := time.Now()
	wantPayloads(t, poll(n, deferred+"?value=2&min_count=2&wait_us=50000"), "c")
	if waited := time.Since(began); waited < 50*time.Millisecond {
		t.Errorf("the poll has waited for %v", waited)
	}
	wantPayloads(t, poll(n, deferred+"?value=3"), "")
	wantPayloads(t, poll(n, deferred+"?max_bytes=344"), "a")
	wantPayloads(t, poll(n, deferred+"?max_bytes=344&value=1"), strings.Repeat("b", 400))
	n.Do("GET "+deferred+"?partition_id=9", "").Want(404, "partition_id 9")
	n.Do("POST "+deferred+"?auto_commit=false", "").Want(200, `"count":3`)
	n.Do("GET "+offsets, "").Want(404)
}

func TestDeferredPollWaitsAndCommits(t *testing.T) {
	n := withTopic(apitest.Start(t))
	conn := beginWaiting(t, n, "POST "+waiting+"&min_count=2")
	n.Do("POST "+messages, toFirst("a")).Want(201)
	n.Do("POST "+messages, toFirst("b")).Want(201)
	wantResponse(t, conn, 200, `"count":2`)
	n.Do("GET "+offsets, "").Want(200, `"stored_offset":1`)
}

func TestClosedPollCommitsNothing(t *testing.T) {
	n := withTopic(apitest.Start(t))
	beginWaiting(t, n, "POST "+waiting).Close()
	awaitWaiting(t, n, 0)
	n.Do("POST "+messages, toFirst("a")).Want(201)
	n.Do("GET "+offsets, "").Want(404)
	n.Do("POST "+waiting, "").Want(200, `"count":1`)
}

func TestStopEndsTheWait(t *testing.T) {
	n := withTopic(apitest.Start(t))
	conn := beginWaiting(t, n, "POST "+waiting)
	n.Stop()
	wantResponse(t, conn, 200, `"count":0`)
}

func TestWaitingPollsAreLimitedByUser(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST /users", `{"username":"ada","password":"secret","permissions":{"global":{"poll_messages":true}}}`).Want(200)
	ada := n.SignIn("ada", "secret")
	var conn *net.TCPConn
	for range pollsPerUser {
		conn = begin(t, ada, "GET "+waiting, "")
		defer conn.Close()
	}
	awaitWaiting(t, n, pollsPerUser)
	n.SignIn("ada", "secret").Do("GET "+waiting, "").Want(503, `"id":90`)
	n.Do("GET "+deferred+"?wait_us=1000", "").Want(200)

	ada.Do("DELETE /users/logout", "").Want(204)
	n.Do("POST "+messages, toFirst("a")).Want(201)
	wantResponse(t, conn, 401, `"id":40`)
}

func TestRetryOfADeferredPollGetsTheSameMessages(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+messages, toFirst("a", "b")).Want(201)
	for range 2 {
		n.Do("POST "+waiting+"&count=1", "", "Idempotency-Key: k").Want(200, `"payload":"YQ=="`)
	}
	n.Do("POST "+waiting+"&count=1", "").Want(200, `"payload":"Yg=="`)
}

func TestContextIsChecked(t *testing.T) {
	n := withTopic(apitest.Start(t))
	for _, replace := range []func(){
		func() { n.Do("DELETE "+iggyTopic+"/purge", "").Want(204) },
		func() {
			n.Do("DELETE "+iggyTopic, "").Want(204)
			n.Do("POST /streams/s/topics", `{"name":"t","partitions_count":1}`).Want(200)
		},
	} {
		var described struct {
			Partitions []struct{ Context json.RawMessage }
		}
		n.Do("GET "+iggyTopic, "").Want(200, `"members":[0],"in_sync_members":[0]`).Into(&described)
		context := string(described.Partitions[0].Context)
		incarnation, _, _ := strings.Cut(context, ",")
		n.Do("GET "+messages, "").Want(200, incarnation+",")
		query := "?context=" + url.QueryEscape(context)
		requests := []struct {
			line, body string
			status     int
		}{
			{"POST " + messages, fmt.Sprintf(`{"context":%s,%s`, context, toFirst("a")[1:]), 201},
			{"GET " + messages + query, "", 200},
			{"POST " + deferred + query, "", 200},
			{"PUT " + offsets, `{"offset":0,"context":` + context + "}", 204},
			{"DELETE " + offsets + "/1" + query, "", 204},
		}
		for _, r := range requests {
			n.Do(r.line, r.body).Want(r.status)
		}
		replace()
		n.Do("POST "+messages, toFirst("b")).Want(201)
		for _, r := range requests {
			n.Do(r.line, r.body).Want(409, `"id":87`)
		}
		wantPayloads(t, poll(n, messages+"?kind=next"), "b")
	}
}

func TestOffsetsOfEachKind(t *testing.T) {
	n := withTopic(apitest.Start(t))
	const external = "?consumer_kind=external_group&consumer_id=g"
	n.Do("PUT "+offsets, `{"consumer_kind":"external_group","consumer_id":"g","offset":1000,"context":null}`).Want(204)
	n.Do("GET "+offsets+external, "").Want(200, `"stored_offset":1000`)
	n.Do("GET "+offsets+"?consumer_id=g", "").Want(404)
	n.Do("GET "+offsets+"?consumer_kind=consumer_group&consumer_id=g", "").Want(404, `"id":5003`)
	n.Do("DELETE "+offsets+"/g"+external, "").Want(204)
	n.Do("GET "+offsets+external, "").Want(404)
}
