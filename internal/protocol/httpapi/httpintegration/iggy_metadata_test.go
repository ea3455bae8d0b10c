package httpintegration

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/protocol/httpapi/apitest"
)

const iggyTopic = "/streams/s/topics/t"

// withTopic makes the topic, with two partitions.
func withTopic(n *apitest.Node) *apitest.Node {
	n.Do("POST /streams", `{"name":"s"}`).Want(200, `"topics":[]`, `"size":"0 B"`, `"encryption_key_source":`)
	n.Do("POST /streams/s/topics", `{"name":"t","partitions_count":2,"compression_algorithm":"none","message_expiry":0,"max_topic_size":0,
		"replication_factor":null,"options":{"durability":"replicated","consumer_offset_durability":"replicated"}}`).
		Want(200, `"replication_factor":1`, `"segments_count":1`, `"compression_algorithm":{"value":"none","kind":"string","explicit":false}`)
	return n
}

func TestStreamsTopicsAndPartitions(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST /streams", `{"name":"s"}`).Want(400, `"id":1012`, `"field":"name"`)
	n.Do("POST "+iggyTopic+"/partitions", `{"partitions_count":3}`).Want(200)
	n.Do("DELETE "+iggyTopic+"/partitions?partitions_count=1", "").Want(204)
	n.Do("DELETE "+iggyTopic+"/partitions/0?segments_count=1", "").Want(204)
	n.Do("GET /streams/s/topics", "").Want(200, `[{"id":0`, `"partitions_count":4`)
	for _, path := range []string{iggyTopic, "/streams/s"} {
		n.Do("POST "+messages, toFirst("a", "b")).Want(201)
		n.Do("GET "+path, "").Want(200, `"messages_count":2`)
		n.Do("DELETE "+path+"/purge", "").Want(204)
		n.Do("GET "+messages, "").Want(200, `"messages":[]`)
	}
	n.Do("PUT /streams/s", `{"name":"new","options":{}}`).Want(204)
	n.Do("GET /streams?consistency=linearizable", "").Want(200, `"name":"new"`, `"topics_count":1`)
	n.Do("DELETE /streams/new/topics/t", "").Want(204)
	n.Do("GET /streams/new/topics/t", "").Want(404, `"id":2010`)
	n.Do("DELETE /streams/new", "").Want(204)
	n.Do("GET /streams", "").Want(200, "[]")
}

func TestTopicOptions(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("PUT "+iggyTopic, `{"name":"t","compression_algorithm":"gzip","max_topic_size":2000000000,"options":{"message_expiry":"1 min"}}`).Want(204)
	for _, unchanged := range []string{"0", "null"} {
		n.Do("PUT "+iggyTopic, `{"name":"t","compression_algorithm":null,"message_expiry":`+unchanged+`,"max_topic_size":`+unchanged+`}`).Want(204)
		n.Do("GET "+iggyTopic, "").Want(200, `"message_expiry":60000000,"compression_algorithm":"gzip","max_topic_size":2000000000`,
			`"max_topic_size":{"value":"2000000000","kind":"uint64","explicit":true}`, `{"value":"60000000","kind":"uint64"`)
	}
	n.Do("POST /streams/s/topics", `{"name":"u","partitions_count":1,
		"options":{"message_expiry":"5000","segment_size":1048576,"enforce_fsync":true,"max_topic_size":null}}`).
		Want(200, `"message_expiry":5000`, `"segment_size":{"value":"1048576"`, `"durability":{"value":"persisted"`)
	if got := n.Do("POST /streams/s/topics/u/messages", toFirst("a")).Want(201).Header.Get("iggy-durability"); got != "persisted" {
		t.Errorf("durability %q", got)
	}
	n.Do("GET /options/topic", "").Want(200, `{"key":"compression_algorithm","kind":"string","default_value":[110,111,110,101]`)
	n.Do("GET /options/user", "").Want(200, "[]")
}

// A client reads a topic, changes one option, and sends all of them back.
func TestUpdateWithCopiedOptions(t *testing.T) {
	n := withTopic(apitest.Start(t))
	var described struct{ Options map[string]map[string]any }
	n.Do("GET "+iggyTopic, "").Want(200).Into(&described)
	described.Options["catching_up"] = map[string]any{"value": "true", "kind": "bool", "explicit": false}
	update := func(options any, headers ...string) apitest.Response {
		body, _ := json.Marshal(map[string]any{"name": "t", "options": options})
		return n.Do("PUT "+iggyTopic, string(body), headers...)
	}
	described.Options["message_expiry"]["value"] = "5000"
	for range 2 {
		update(described.Options, "Idempotency-Key: once").Want(204)
	}
	n.Do("GET "+iggyTopic, "").Want(200, `"message_expiry":5000`, `"compression_algorithm":{"value":"none","kind":"string","explicit":false}`)

	values := map[string]any{}
	for key, o := range described.Options {
		values[key] = o["value"]
	}
	values["message_expiry"] = "6000"
	update(values).Want(204)
	n.Do("GET "+iggyTopic, "").Want(200, `"message_expiry":6000`)
	values["segment_size"] = "2097152"
	update(values).Want(400, "segment_size")
}

func TestNamesInPaths(t *testing.T) {
	n := withTopic(apitest.Start(t))
	for _, name := range []string{"a b", "a/b", "100%", "%2F", "why?#", "Größe", "purge", "..", "4294967296", `<"\>`} {
		quoted, _ := json.Marshal(name)
		field, part := `"name":`+string(quoted), strings.ReplaceAll(url.PathEscape(name), ".", "%2E")
		path := ""
		for _, kind := range []string{"/streams", "/topics", "/consumer-groups"} {
			n.Do("POST "+path+kind, `{"partitions_count":1,`+field+`}`).Want(200, field)
			path += kind + "/" + part
			n.Do("GET "+path, "").Want(200, field)
		}
		n.Do("DELETE /streams/"+part, "").Want(204)
	}
	n.Do("POST /streams", `{"name":"0"}`).Want(200, `"id":1`, `"name":"0"`)
	n.Do("GET /streams/0", "").Want(200, `"name":"s"`)
	n.Do("DELETE /streams/0", "").Want(204)
	n.Do("DELETE /streams/0", "").Want(404) // a retry must not find the stream of that name
	n.Do("GET /streams/1", "").Want(200, `"name":"0"`)
}

func TestGroupsAndClients(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+iggyTopic+"/consumer-groups", `{"name":"g"}`).Want(200, `"members":[]`)
	if err := n.Client().JoinConsumerGroup(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), galgo.NamedID("g")); err != nil {
		t.Fatal(err)
	}
	n.Do("GET "+iggyTopic+"/consumer-groups", "").Want(200, `"members_count":1`)
	n.Do("GET "+iggyTopic+"/consumer-groups/g", "").Want(200, `"partitions_count":2,"partitions":[0,1]`)
	var clients []map[string]any
	n.Do("GET /clients", "").Want(200, `"user_id":0`, `"transport":"TCP"`).Into(&clients)
	n.Do(fmt.Sprint("GET /clients/", clients[0]["client_id"]), "").Want(200, `"group_id":0,"consumer_group_id":0`)
	n.Do("GET /clients/999", "").Want(404, `"id":100`)
	n.Do("DELETE "+iggyTopic+"/consumer-groups/g", "").Want(204)
	n.Do("GET "+iggyTopic+"/consumer-groups/g", "").Want(404, `"id":5000`)
}

func TestUsers(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST /users", `{"username":"ada","password":"secret","status":"active","permissions":null}`).Want(200, `"id":1`, `"permissions":null`)
	ada := n.SignIn("ada", "secret")
	ada.Do("GET /users/me", "").Want(200, `"username":"ada"`)
	n.Do("PUT /users/ada/permissions", `{"permissions":{"global":{},"streams":{"0":{"topics":{"0":{"send_messages":true}}}}}}`).Want(204)
	ada.Do("POST "+messages, toFirst("a")).Want(201)
	ada.Do("GET "+messages, "").Want(403)
	for _, right := range []string{"manage_stream", "read_stream", "manage_topics", "read_topics", "poll_messages", "send_messages"} {
		n.Do("PUT /users/1/permissions", `{"permissions":{"streams":{"0":{"`+right+`":true,"topics":{"0":{}}}}}}`).Want(204)
		if got := n.Do("GET /users/1", "").Want(200, `"streams":{"0":{`, `"topics":{"0":{`, `"`+right+`":true`).Body; strings.Count(got, "true") != 1 {
			t.Errorf("%s gives %s", right, got)
		}
	}
	n.Do("PUT /users/1/permissions", `{"permissions":{"streams":{"7":{"poll_messages":true}}}}`).Want(404, `"stream_id_not_found"`)
	ada.Do("PUT /users/me/password", `{"current_password":"secret","new_password":"other"}`).Want(204)
	ada = n.SignIn("ada", "other")
	ada.Do("PUT /users/me/password", `{"current_password":"secret","new_password":"third"}`).Want(400, `"invalid_credentials"`)
	n.Do("PUT /users/ada", `{"username":null,"status":"inactive","options":{}}`).Want(204)
	n.Do("PUT /users/ada", `{"username":"eve"}`).Want(204)
	n.Do("GET /users", "").Want(200, `"status":"inactive","username":"eve"`)
	n.Do("DELETE /users/eve", "").Want(204)
	n.Do("GET /users/eve", "").Want(404)
}

func TestAccessTokens(t *testing.T) {
	n := apitest.Start(t)
	const forever = `{"name":"123","expiry":18446744073709551615}`
	var made struct{ Token string }
	n.Do("POST /personal-access-tokens", forever, "Idempotency-Key: k").Want(200).Into(&made)
	n.Do("POST /personal-access-tokens", forever, "Idempotency-Key: k").Want(400, `"id":51`)
	n.Do("POST /personal-access-tokens", `{"name":"hour","expiry":3600000000}`).Want(200)
	var all []map[string]any
	n.With(made.Token).Do("GET /personal-access-tokens", "").Want(200, `[{"name":"123","expiry_at":null}`).Into(&all)
	if all[1]["expiry_at"] == nil {
		t.Errorf("tokens: %v", all)
	}
	n.Do("DELETE /personal-access-tokens/123", "").Want(204)
	n.With(made.Token).Do("GET /streams", "").Want(401)
}

func TestSystem(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("GET /stats", "").Want(200, `"cache_metrics":{}`, `"iggy_server_semver":0`, `"partitions_count":2`, `"messages_size_bytes":"0 B"`)
	n.Do("GET /cluster/metadata", "").Want(200, `"web_socket":0`, `"role":"leader","status":"healthy"`, `"http":`+n.URL[strings.LastIndex(n.URL, ":")+1:])
	body := n.Do("POST /snapshot", `{"compression":"Stored","snapshot_types":["ServerConfig"]}`).Want(200).Body
	archive, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
	if err != nil || len(archive.File) != 1 || archive.File[0].Name != "server_config.txt" || archive.File[0].Method != zip.Store {
		t.Errorf("archive %v, %v", archive, err)
	}
}
