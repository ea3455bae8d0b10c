package httpintegration

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

const (
	jobQueue    = topic + "/queues/q"
	receiveJobs = "POST " + jobQueue + "/receive"
	ackJobs     = "POST " + jobQueue + "/acknowledge"
	deadJobs    = jobQueue + "/dead-letters"
)

func receiptsOf(a apitest.Response, texts ...string) (receipts []string) {
	var got struct{ Messages []struct{ Receipt string } }
	a.Want(200, append(texts, `"receipt"`)...).Into(&got)
	for _, m := range got.Messages {
		receipts = append(receipts, m.Receipt)
	}
	return receipts
}

// acksOf takes an action, which may be followed by a comma and more members.
func acksOf(action string, receipts ...string) string {
	var acks []string
	action, more, _ := strings.Cut(action, ",")
	for _, r := range receipts {
		acks = append(acks, strings.TrimSuffix(fmt.Sprintf(`{"receipt":%q,"action":%q,%s`, r, action, more), ",")+"}")
	}
	return `{"acks":[` + strings.Join(acks, ",") + "]}"
}

func TestWorkerOverHTTP(t *testing.T) {
	n := start(t)
	send(n, 1, "a", "b")
	n.Do(receiveJobs+"?create=false", "").Want(404, `no queue \"q\"`)
	a := receiptsOf(n.Do(receiveJobs+"?lease=1m", ""), `"text":"a"`, `"attempt":1,"lease_ms":60000`)
	n.Do("GET "+jobQueue, "").Want(200, `"counts":{"ready":1,"leased":1,"delayed":0,"dead":0`)
	n.Do(ackJobs, acksOf("renew", a...)).Want(200, `{"acks":[{"partition":1,"offset":0,"outcome":"done"}]}`)
	b := receiptsOf(n.Do(receiveJobs+"?encoding=base64&wait=20", acksOf("accept", a...)), `"base64":"Yg=="`, `"done"`)
	again := receiptsOf(n.Do(receiveJobs+"?wait=20", acksOf(`release,"delay":"10ms"`, b...)), `"attempt":2`)

	send(n, 1, "c")
	n.Do(ackJobs, acksOf("accept", a[0], b[0])).Want(409, `"code":"lease_lost"`, `"offset":0,"outcome":"done"`, `"offset":1,"outcome":"lease_lost"`)
	n.Do(receiveJobs+"?wait=60", acksOf("accept", b...)).Want(409, "lease_lost")
	n.Do(receiveJobs+"?wait=20", acksOf(`release,"delay":"2d"`, again...)).Want(200, `"text":"c"`, `"attempt":1`)
	n.Do("GET /v1/queues", "").Want(200, `"topic":"s.t"`, `"ready":0,"leased":1,"delayed":1`, `"accepted":1,"failed":2`)
	n.Do(receiveJobs, "").Want(200, `{"messages":[]}`)
	n.Do(ackJobs, acksOf("accept")).Want(200, `{"acks":[]}`)

	n.Do("POST /v1/topics/s.t/queues/other/receive", "").Want(200, `"text":"a"`)
	n.Do("POST /v1/topics/s.t/queues/other/acknowledge", acksOf("accept", a...)).Want(409)
	for field, body := range map[string]string{
		"acks": "{}", "receipt": acksOf("accept", "null"), "action": acksOf("ack", a...),
		"delay": acksOf(`reject,"delay":"1s"`, a...), "lease": acksOf(`renew,"lease":"13h"`, a...),
	} {
		n.Do(ackJobs, body).Want(400, `"field":"`+field)
	}
}

func TestLaterOverHTTPCostsNoAttempt(t *testing.T) {
	n := start(t)
	n.Do("POST "+topic+"/queues", `{"name":"q","attempts":1}`).Want(200)
	send(n, 0, "a")
	held := receiptsOf(n.Do(receiveJobs+"?wait=20", ""))
	for _, action := range []string{"later", `later,"delay":"10ms"`} {
		held = receiptsOf(n.Do(receiveJobs+"?wait=20", acksOf(action, held...)), `"attempt":1`)
	}
	n.Do(ackJobs, acksOf(`later,"delay":"31d"`, held...)).Want(400, `"field":"delay`)
	n.Do(ackJobs, acksOf(`later,"delay":"2d"`, held...)).Want(200)
	n.Do(ackJobs, acksOf("later", held...)).Want(409)
	n.Do("GET "+jobQueue, "").Want(200, `"ready":0,"leased":0,"delayed":1,"dead":0`, `"failed":0`)
}

func TestWorkerFindsADecodedKey(t *testing.T) {
	n := start(t)
	registerAvro(n, "s.t-key", `{"type":"record","name":"User","fields":[{"name":"id","type":"long"}]}`)
	n.Do("POST "+topic+"/messages?partition=0&encode=false", `{"key_base64":"AAAAAAEO","json":1}`, "Content-Type: application/x-ndjson").Want(200)
	response := n.Do("POST "+topic+"/queues/q/receive?wait=20", "").Want(200, `"key_base64":"AAAAAAEO"`, `"decoded_key":{"format":"avro","schema":"User","json":{"id":7}}`)
	conforms(t, n, response, "Deliveries")
}

func TestWorkerFindsJSONWithOrWithoutASchema(t *testing.T) {
	const job, payloads = `{"to":"bob"}`, "POST " + topic + "/payloads?partition=0"
	const binary = "Content-Type: application/octet-stream"
	n := start(t)
	n.Do(payloads, job).Want(200)
	n.Do(payloads, "\x08\x01", binary).Want(200) // It could be Protobuf.
	registerAvro(n, "s.t-value", `{"type":"record","name":"Mail","fields":[{"name":"to","type":"string"}]}`)
	n.Do(payloads, job).Want(200)
	n.Do(payloads+"&encode=false", "\x00\x00\x00\x00\x01\x7e", binary).Want(200)
	worker := addUser(t, n, "worker", &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}})
	for i, c := range [][2]string{{"", job}, {"&decode=true", job}, {"&decode=false", ""}, {"&encoding=text", ""}} {
		var got struct {
			Messages []struct {
				JSON    json.RawMessage
				Base64  string
				Decoded struct{ Error string }
			}
		}
		response := worker.Do(fmt.Sprintf("POST %s/queues/q%d/receive?max=9&wait=20%s", topic, i, c[0]), "").Want(200)
		conforms(t, n, response, "Deliveries")
		response.Into(&got)
		if m := got.Messages; len(m) != 4 || i < 3 && string(m[0].JSON) != job || m[1].JSON != nil ||
			string(m[2].JSON) != c[1] || m[2].Base64 != "AAAAAAEGYm9i" || m[3].JSON != nil || (m[3].Decoded.Error != "") != (c[1] != "") {
			t.Errorf("with %q: %s", c[0], got.Messages)
		}
	}
}

func TestOnlyAManagerDestroysJobs(t *testing.T) {
	n := start(t)
	send(n, 0, "a", "b")
	reader := addUser(t, n, "reader", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadTopics: true}})
	poller := addUser(t, n, "poller", &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}})
	manager := addUser(t, n, "manager", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageTopics: true}})
	manage := func(user *apitest.Node, allowed bool) {
		t.Helper()
		for _, call := range [][2]string{
			{"POST " + deadJobs + "/discard", `{"all":true}`}, {"POST " + jobQueue + "/seek?force=true", `{"to":"end"}`},
			{"PATCH " + jobQueue, `{"attempts":1}`}, {"DELETE " + jobQueue + "?force=true", ""},
		} {
			switch response := user.Do(call[0], call[1]); {
			case !allowed:
				response.Want(403, "the role admin")
			case call[1] == "":
				response.Want(204)
			default:
				response.Want(200)
			}
		}
	}
	n.Do("POST "+topic+"/queues", `{"name":"q"}`).Want(200)
	reader.Do(ackJobs, acksOf("reject", receiptsOf(reader.Do(receiveJobs+"?wait=20", ""))...)).Want(200)
	poller.Do("POST "+topic+"/queues/Q/receive", "").Want(404, "a queue of another user")
	manage(reader, false)
	manage(poller, false)
	reader.Do("POST "+jobQueue+"/seek", `{"to":"end","dry_run":true}`).Want(200)
	reader.Do("POST "+deadJobs+"/retry", `{"all":true}`).Want(403, "the role admin")
	manager.Do("POST "+deadJobs+"/retry", `{"all":true}`).Want(200, `"count":1`)
	manage(manager, true)

	poller.Do(receiveJobs, "").Want(404, "was deleted")
	poller.Do("POST "+topic+"/queues", `{"name":"q"}`).Want(200)
	manage(poller, true)
}

func TestDeadLettersOverHTTP(t *testing.T) {
	n := start(t)
	for _, partition := range []int{0, 2} {
		send(n, partition, "a", "b")
		n.Do(ackJobs, acksOf(`reject,"reason":"no"`, receiptsOf(n.Do(receiveJobs+"?max=9", ""), `"text":"b"`)...)).Want(200)
	}
	conforms(t, n, n.Do("GET "+deadJobs+"?limit=3", "").Want(200, `"text":"a"`, `"attempts":1,"cause":"rejected","reason":"no","died_at":"2`, `"cursor":"2-1"`), "DeadLetterPage")
	n.Do("GET "+deadJobs+"?cursor=2-1", "").Want(200, `[{"partition":2,"offset":1,`, "}]}")
	n.Do("GET "+deadJobs+"?partition=1", "").Want(200, `{"dead_letters":[]}`)
	n.Do("DELETE "+jobQueue, "").Want(400, "dead letters (4)")
	for _, body := range []string{`{}`, `{"messages":[]}`, `{"messages":[{"offset":1}]}`, `{"all":true,"messages":[{"partition":0,"offset":1}]}`} {
		n.Do("POST "+deadJobs+"/discard", body).Want(400)
	}
	n.Do("POST "+deadJobs+"/retry", `{"messages":[{"partition":2,"offset":1},{"partition":0,"offset":7},{"partition":2,"offset":1}]}`).
		Want(200, `{"count":1,"not_dead":[{"partition":0,"offset":7}]}`)
	retried := receiptsOf(n.Do(receiveJobs, ""), `"partition":2,"offset":1`, `"attempt":1`)
	n.Do("POST "+deadJobs+"/discard", `{"all":true}`).Want(200, `{"count":3}`)
	n.Do("GET /v1/audit?topic=t&stream=s", "").Want(200, "discard dead letters", "retry dead letters", "0:7")
	n.Do(ackJobs, acksOf("reject", retried...)).Want(200)
	n.Do("DELETE "+jobQueue+"?force=true", "").Want(204)
}

func TestQueueStartsAndMoves(t *testing.T) {
	n := start(t)
	send(n, 0, "old")
	n.Do("POST "+topic+"/queues", `{"name":"q","lease_ms":18446744074710}`).Want(400, "lease")
	n.Do("POST "+topic+"/queues", `{"name":"q","from":"end","attempts":2}`).Want(200, `"counts":{"ready":0`)
	n.Do("PATCH "+jobQueue, `{"backoff_ms":[]}`).Want(200, `"attempts":2,"backoff_ms":[]`)
	send(n, 0, "new")
	held := receiptsOf(n.Do(receiveJobs, ""), "new")
	n.Do("POST "+jobQueue+"/seek", `{"offset":1}`).Want(400, "partition 1 ends at 0")
	n.Do("POST "+jobQueue+"/seek", `{"to":"end","dry_run":true}`).Want(200, `"from":1,"to":2`)
	n.Do("POST "+jobQueue+"/seek", `{"time":"1h ago","partitions":[0]}`).Want(200, `[{"partition":0,"from":1,"to":0}]`)
	n.Do(ackJobs, acksOf("accept", held...)).Want(409)
	conforms(t, n, n.Do(receiveJobs, "").Want(200, "old"), "Deliveries")
}

func TestNoTimeOfDeliveryIsIgnored(t *testing.T) {
	n := start(t)
	const payloads, header = "POST " + topic + "/payloads?partition=0", "Galgo-Deliver-At: 2999-01-01T09:00:00Z"
	n.Do("POST "+topic+"/messages", `{"messages":[{"json":1}]}`, header).Want(400, "each message")
	n.Do(payloads+"&delay=1s", "1", header).Want(400, "only one")
	n.Do(payloads+"&deliver_at=0", "1", header).Want(400, "only one")
	n.Do(payloads, "1", header).Want(200)
	n.Do(payloads+"&header=Galgo-Deliver-At=2999-01-01T09:00:00Z", "1").Want(200)
	n.Do(payloads, "1").Want(200)
	n.Do(receiveJobs+"?wait=20", "").Want(200, `"offset":2`)
}

func TestSendsWithATimeOfDelivery(t *testing.T) {
	n := start(t)
	const payloads = "POST " + topic + "/payloads?partition=0&"
	for _, query := range []string{"deliver_at=2999-01-01T09:00:00", "deliver_at=", "delay=-1s", "delay=1M", "delay=1h+ago", "delay=1&deliver_at=1", "header=galgo-deliver-at=soon"} {
		n.Do(payloads+query, "1").Want(400)
	}
	n.Do("POST "+topic+"/messages", `{"messages":[{"json":1,"headers":[{"key":"galgo-deliver-at","value":"soon"}]}]}`).Want(400, "messages[0]", "with its zone")
	for _, query := range []string{"deliver_at=2999-01-01T09:00:00+02:00", "delay=2d", "delay=50ms"} {
		n.Do(payloads+query, "1").Want(200)
	}
	n.Do(receiveJobs+"?wait=20", "").Want(200, `"offset":2`)
	n.Do("GET "+jobQueue, "").Want(200, `"leased":1,"delayed":2,"dead":0`)
}

func TestWaitOfAWorkerEnds(t *testing.T) {
	n := start(t, func(c *config.Config) { c.Limits.Polls.Waiting = 1 })
	ada := addUser(t, n, "ada", &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}})
	conn := begin(t, ada, receiveJobs+"?wait=60", "")
	defer conn.Close()
	awaitWaiting(t, n, 1)
	n.Do(receiveJobs+"?wait=60", "").Want(503, "limits.waiting_polls")
	ada.Do("DELETE /users/logout", "").Want(204)
	send(n, 0, "a")
	wantResponse(t, conn, 401, "")
	n.Do(receiveJobs+"?wait=20", "").Want(200, `"attempt":1`)

	conn = beginWaiting(t, n, receiveJobs+"?wait=60")
	n.Do("POST "+topic+"/partitions", `{"count":1}`)
	send(n, 3, "b")
	wantResponse(t, conn, 200, `"partition":3`)

	conn = beginWaiting(t, n, receiveJobs+"?wait=60")
	n.Do("DELETE "+jobQueue, "").Want(204)
	wantResponse(t, conn, 404, "no queue")
}

func TestThousandWorkersWaitUntilTheNodeStops(t *testing.T) {
	n := furnish(apitest.Start(t)) // Not in parallel, because all responses must leave within the grace of a stop.
	conns := make([]*net.TCPConn, 1000)
	for i := range conns {
		conns[i] = begin(t, n, receiveJobs+"?wait=60", "")
		defer conns[i].Close()
	}
	awaitWaiting(t, n, len(conns))
	n.Stop()
	for _, conn := range conns {
		wantResponse(t, conn, 200, `{"messages":[]}`)
	}
}

func TestWorkersRideOutTheLossOfTheirNode(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	first, other := furnish(nodes[0]), nodes[1]
	const fragile = "/v1/topics/s.fragile/queues"
	first.Do("POST /v1/streams/s/topics", `{"name":"fragile","partition_count":3,"options":{"replicas":"1"}}`).Want(201)
	first.Do("POST "+fragile, `{"name":"q"}`).Want(200)
	send(first, 0, "held")
	held := receiptsOf(first.Do(receiveJobs+"?lease=1h&wait=20", ""))
	for partition := range 3 {
		send(first, partition, slices.Repeat([]string{"job"}, 10)...)
	}
	c, err := client.Dial(t.Context(), first.Node.Addr().String(), client.WithPassword("iggy", "iggy"), client.WithAddresses(other.Node.Addr().String()))
	must(t, err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stop := sync.OnceFunc(first.Stop)
	must(t, c.Queue("s.t", "q").Work(ctx, client.WorkerConfig{Limit: 30}, func(ctx context.Context, _ *client.Delivery) error {
		stop()
		return ctx.Err()
	}))
	nodes[2].Do(ackJobs, acksOf("accept", held...)).Want(200)
	eventually(other, "GET "+jobQueue, `"accepted":31,"failed":0`).Want(200, `"accepted":31,"failed":0`)

	conforms(t, other, other.Do("GET "+fragile+"/q", "").Want(200, `"unavailable_partitions":[`, `"unavailable":true}`, `"counts"`), "Queue")
	other.Do("DELETE "+fragile+"/q", "").Want(503, "may have dead letters")
}
