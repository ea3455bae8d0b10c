package httpintegration

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

// listAll follows the cursor of a list, two rows at a time.
func listAll(n *apitest.Node, path string) string {
	var all []string
	for cursor := ""; ; {
		var p struct {
			Streams, Topics, Groups []struct{ Stream, Topic, Name string }
			Cursor                  string
		}
		n.Do("GET "+path+"&limit=2&cursor="+cursor, "").Want(200).Into(&p)
		for _, row := range append(append(p.Streams, p.Topics...), p.Groups...) {
			all = append(all, row.Stream+row.Topic+row.Name)
		}
		if cursor = p.Cursor; cursor == "" {
			return strings.Join(all, " ")
		}
	}
}

func TestLists(t *testing.T) {
	n := start(t)
	n.Do("POST /v1/streams", `{"name":"A"}`).Want(201)
	for _, name := range []string{"z", "u"} {
		n.Do("POST /v1/streams/A/topics", `{"name":"`+name+`"}`).Want(201)
		for _, g := range []string{"y", "h", "x"} {
			n.Do("POST /v1/streams/A/topics/"+name+"/groups", `{"name":"`+g+`"}`).Want(201)
		}
	}
	send(n, 0, "a", "b")
	n.Do("POST /v1/streams/A/topics/z/payloads", "1").Want(200)
	for path, want := range map[string]string{
		"/v1/streams?": "A s", "/v1/topics?": "Au Az st", "/v1/topics?q=a": "Au Az", "/v1/streams/s/topics?": "st", "/v1/topics?stream=A": "Au Az",
		"/v1/groups?": "Auh Aux Auy Azh Azx Azy stg", "/v1/groups?sort=lag": "stg Azh Azx Azy Auh Aux Auy", "/v1/groups?q=X": "Aux Azx",
		"/v1/groups?stream=A&topic=u": "Auh Aux Auy", "/v1/streams/A/topics/z/groups?": "Azh Azx Azy",
	} {
		equal(t, path, listAll(n, path), want)
	}
	n.Do("GET /v1/topics?stream=b", "").Want(404, `stream \"b\" does not exist`)
}

func TestThingsAreNamedByName(t *testing.T) {
	n := start(t)
	n.Do("DELETE /v1/streams/0", "").Want(404)
	for name, written := range map[string]string{"0": "0", "..": "%FF..", ".": "%2E", "/": "%FF%2F", "a/b ü?": url.PathEscape("a/b ü?")} {
		body := fmt.Sprintf(`{"name":%q}`, name)
		n.Do("POST /v1/streams", body).Want(201)
		n.Do("POST /v1/streams", body).Want(409, "already_exists")
		n.Do("GET /v1/streams/"+written, "").Want(200, fmt.Sprintf(`"name":%q`, name))
		n.Do("DELETE /v1/streams/"+written, "").Want(204)
	}
	send(n, 0, "a")
	n.Do("POST /v1/streams/s/purge", `{"dry_run":true}`).Want(400, `"field":"dry_run"`)
	n.Do("GET /v1/streams/s", "").Want(200, `"message_count":1`)
	n.Do("POST /v1/streams/s/purge", "").Want(204)
	n.Do("GET /v1/streams/s", "").Want(200, `"message_count":0`)
	n.Do("DELETE "+group, "").Want(204)
	n.Do("GET "+group, "").Want(404, `group \"g\" does not exist`)
}

func TestOptionsMakeAnEqualTopic(t *testing.T) {
	n := start(t)
	n.Do("POST /v1/streams/s/topics", `{"name":"u","options":{"message_expiry":"7"}}`).Want(400, "message_expiry")
	for i, options := range []string{`{}`, `{"message_expiry":"7 days","max_topic_size":"10 GB","durability":"persisted"}`, `{"enforce_fsync":"false"}`} {
		var shown [2]struct{ Options json.RawMessage }
		for j := range shown {
			n.Do("POST /v1/streams/s/topics", fmt.Sprintf(`{"name":"%d%d","options":%s}`, i, j, options)).Want(201)
			n.Do(fmt.Sprintf("GET /v1/streams/s/topics/%d%d", i, j), "").Into(&shown[j])
			options = string(shown[j].Options)
		}
		equal(t, "options", options, string(shown[0].Options))
		equal(t, "syncs are off in "+options, strings.Contains(options, `"enforce_fsync":"false"`), i == 2)
	}
}

func TestLagAndSeek(t *testing.T) {
	n := start(t)
	send(n, 0, "a", "b", "c")
	send(n, 1, "d")
	sent := read(n, "").Messages
	seek := func(body string) apitest.Response { return n.Do("POST "+group+"/seek", body) }
	wantLag := func(lag, oldest int) {
		t.Helper()
		n.Do("GET /v1/groups", "").Want(200, fmt.Sprintf(`"member_count":0,"lag":%d,`, lag), sent[oldest].Time)
	}
	seek(`{"to":"end","dry_run":true}`).Want(200, `"from_offset":0,"to_offset":3,"repeated":0,"skipped":3`)
	wantLag(4, 0)
	seek(`{"offset":99,"partitions":[0]}`).Want(200)
	wantLag(1, 3)
	seek(`{"time":"`+sent[1].Time+`"}`).Want(200, `"from_offset":3,"to_offset":1,"repeated":2`)
	wantLag(3, 1)
	n.Do("GET "+group, "").Want(200, `"stored_offset":0,"next_offset":1,"end_offset":3,"lag":2`)
	seek(`{"to":"start"}`).Want(200)
	wantLag(4, 0)
	n.Do("POST "+topic+"/purge", "").Want(204)
	send(n, 0, "e")
	sent = read(n, "").Messages
	wantLag(1, 0)

	seek(`{"to":"end","dryrun":true}`).Want(400, `"field":"dryrun"`)
	seek(`{"to":"end","partitions":[0,3]}`).Want(404, `partition \"3\"`)
	seek(`{"to":"end","partitions":[]}`).Want(400)
	seek(`{}`).Want(400)
	must(t, n.Client().JoinConsumerGroup(t.Context(), streamID, topicID, groupID))
	seek(`{"to":"end"}`).Want(409, "group_has_members", `group \"g\"`)
	seek(`{"to":"end","dry_run":true}`).Want(200, `"member_count":1`)
	n.Do("GET "+group, "").Want(200, `"member_count":1,"lag":1,`, `"partitions":[0,1,2]`, `"address":"127.0.0.1:`)
}

func TestListsAndRightsFollowTheUser(t *testing.T) {
	n := start(t)
	createTopic(n, "hidden", 1)
	user := addUser(t, n, "reader", &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{{ReadTopic: true}}}}})
	equal(t, "topics", listAll(user, "/v1/topics?"), "st")
	user.Do("GET "+topic, "").Want(200, `"can":{"create_group":true,"manage":false,"read":true,"send":false}`)
	user.Do("GET /v1/me", "").Want(200, `"name":"reader"`, `"read_server":false`)
	user.Do("POST "+group+"/seek", `{"to":"end"}`).Want(403, "the role consumer")
	user.Do("DELETE "+group, "").Want(403, "the role admin")
	user.Do("POST "+topic+"/groups", `{"name":"own"}`).Want(201)
	user.Do("POST "+topic+"/groups/own/seek", `{"to":"end"}`).Want(200)
	user.Do("DELETE "+topic+"/groups/own", "").Want(204)
	must(t, n.Client().JoinConsumerGroup(t.Context(), streamID, topicID, groupID))
	n.Do("DELETE "+group, "").Want(409, "group_has_members")
	user.Do("GET "+group, "").Want(200, `"partitions":[0,1,2]}`)
}

func TestConfigHasNoSecret(t *testing.T) {
	const secret = "hunter2hunter2hunter2hunter2hunter2"
	n := start(t, func(c *config.Config) { c.Cluster.Auth.SharedSecret = secret })
	a := n.Do("GET /v1/config", "").Want(200, `{"key":"wal.file_size","value":"1 MiB"}`, `shared_secret","value":"******"`, `password","value":"******"`)
	equal(t, "the secret is shown", strings.Contains(a.Body, secret), false)
}

func TestAnyNodeTakesAnyRequest(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t)
	furnish(nodes[1])
	id := listen(t, nodes[2].Open(follow, "")).want("position", "").id
	for i, n := range nodes {
		next, name := nodes[(i+1)%3], fmt.Sprint("node-", i)
		createTopic(n, name, 2)
		next.Do("GET /v1/streams/s/topics/"+name+"/messages", "").Want(200)
		next.Do("DELETE /v1/streams/s/topics/"+name, "").Want(204)
		feed := listen(t, next.Open(follow, "", "Last-Event-ID: "+id))
		for _, at := range nodes {
			at.Do("POST "+topic+"/payloads", name, plain, "Idempotency-Key: "+name).Want(200)
		}
		id = feed.want("message", name).id
		eventually(n, "GET /v1/groups", `"member_count":0,"lag":1,`)
		n.Do("POST "+group+"/seek", `{"to":"end"}`).Want(200, `"skipped":1`)
		n.Do("GET /v1/groups", "").Want(200, `"member_count":0,"lag":0`)
		next.Do("POST /v1/cluster/step-down", `{"node":"`+name+`"}`).Want(409, "other_node")
	}
	equal(t, "messages", readAll(nodes[0], ""), "node-0 node-1 node-2")

	n := nodes[0]
	const leadsNothing = `"answering":true,"leader":false,"status":"healthy","partitions_led":0`
	for tries := 0; !strings.Contains(n.Do("GET /v1/cluster", "").Body, leadsNothing); tries++ {
		if a := n.Do("POST /v1/cluster/step-down", `{"node":"node-0"}`).Want(200); tries == 1000 {
			t.Fatalf("the node still leads after %s", a.Body)
		}
		time.Sleep(20 * time.Millisecond) // a successor may have to catch up
	}
	nodes[1].Stop()
	nodes[2].Stop()
	eventually(n, "GET /v1/cluster", `"partitions_leaderless":3`)
	eventually(n, "GET /v1/overview", "no_quorum").Want(200, `node \"node-1\" is unreachable`)
	n.Do("GET /v1/me", "").Want(200)
	n.Do("GET /v1/config", "").Want(200)
	listen(t, n.Open("GET /v1/changes", "")).want("change", "cluster")
}

func TestKeyOfAnotherSendIsRefusedAtEveryNode(t *testing.T) {
	const send, key = "POST " + topic + "/payloads", "Idempotency-Key: k"
	nodes := apitest.StartCluster(t)
	nodes[0].Do("POST /v1/streams", `{"name":"s"}`).Want(201)
	nodes[0].Do("POST /v1/streams/s/topics", `{"name":"t","partition_count":3}`).Want(201)
	nodes[0].Do(send, "first", plain, key).Want(200)
	nodes[1].Do(send, "other", plain, key).Want(422, "Idempotency-Key")
	nodes[2].Do(send, "first", plain, key).Want(200, `"offset":0`)
}
