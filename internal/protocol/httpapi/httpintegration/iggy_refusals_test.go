package httpintegration

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/httpapi/iggyapi"
)

var wildcards = strings.NewReplacer("{stream}", "s", "{topic}", "t", "{partition}", "0", "{group}", "g", "{user}", "iggy", "{token}", "k",
	"{consumer}", "1", "{scope}", "topic", "{client}", "1", "{fsync}", "true")

func TestEveryRouteRefusesInJSON(t *testing.T) {
	n := withTopic(apitest.Start(t, func(c *config.Config) { c.HTTP.MaxRequestSize = 16 << 10 }))
	refused := func(a apitest.Response, status int) {
		t.Helper()
		a.Want(status, `"id":`, `"code":"`, `"reason":"`, `"field":"`, `"next":"`).Into(new(map[string]any))
	}
	for _, route := range iggyapi.Routes() {
		line := wildcards.Replace(route.Pattern)
		method, path, _ := strings.Cut(line, " ")
		refused(n.Do("PATCH "+path, ""), 405)
		if !route.Open {
			refused(n.With("").Do(line, "{}"), 401)
		}
		for _, wildcard := range []string{"{stream}", "{topic}", "{partition}", "{group}", "{user}", "{token}", "{consumer}", "{scope}", "{client}"} {
			for _, bad := range []string{"%FF", strings.Repeat("x", 256)} {
				if strings.Contains(route.Pattern, wildcard) {
					refused(n.Do(wildcards.Replace(strings.Replace(route.Pattern, wildcard, bad, 1))+anyQuery, anyBody), 400)
				}
			}
		}
		if method == "POST" || method == "PUT" {
			refused(n.Do(line, "{}", "Content-Type: text/plain"), 415)
			refused(n.Do(line, strings.Repeat(" ", 17<<10)+"{}"), 413)
			for _, body := range []string{"", `{"name":`, "[]", anyBody + "x"} {
				if body != "" || !strings.HasSuffix(line, "/deferred") {
					refused(n.Do(line, body), 400)
				}
			}
		}
	}
}

// anyQuery and anyBody suit every route.
const (
	anyQuery = "?partitions_count=1&segments_count=1"
	anyBody  = `{"name":"new","username":"new","password":"new","new_password":"new","partitions_count":1,"offset":0,"messages":[{"payload":"eA=="}]}`
)

func TestEveryIggyRouteChecksRights(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+iggyTopic+"/consumer-groups", `{"name":"g"}`).Want(200)
	n.Do("POST /users", `{"username":"ada","password":"secret"}`).Want(200)
	ada := n.SignIn("ada", "secret")
	for _, route := range iggyapi.Routes() {
		free := route.Open
		for _, path := range []string{"/personal-access-tokens", "/logout", "/options", "/cluster"} {
			free = free || strings.Contains(route.Pattern, path)
		}
		if route.Pattern == "GET /metadata/changes" { // It refuses parameters that are not its own.
			ada.Do(route.Pattern+"?from=current", "").Want(403, `"id":41`)
		} else if !free {
			ada.Do(wildcards.Replace(route.Pattern)+anyQuery, anyBody).Want(403, `"id":41`)
		}
	}
}

func TestRefusalsNameTheFault(t *testing.T) {
	n := withTopic(apitest.Start(t))
	long, manyStreams := strings.Repeat("x", 256), new(strings.Builder)
	for id := range 6000 {
		fmt.Fprintf(manyStreams, `"%d":{},`, id+1)
	}
	const topics, newTopic = "POST /streams/s/topics", `{"name":"u","partitions_count":1,`
	for _, c := range [][3]string{
		{"POST /streams", `{}`, `"id":1013`},
		{"PUT /streams/s", `{"name":"` + long + `"}`, "256 bytes"},
		{"POST /streams", `{"name":"x","options":{"a":"b"}}`, `"id":4041`},
		{topics, `{"name":"u"}`, "no partitions_count"},
		{topics, `{"name":"u","partitions_count":1001}`, "0 to 1000"},
		{topics, `{"name":"` + long + `","partitions_count":1}`, `"id":2014`},
		{topics, newTopic + `"replication_factor":3}`, `"id":2018`},
		{topics, newTopic + `"compression_algorithm":"lz4"}`, "none, gzip"},
		{topics, newTopic + `"max_topic_size":5}`, "below segment_size"},
		{topics, newTopic + `"options":{"":"x"}}`, `"id":4041`},
		{topics, newTopic + `"options":{"segment_size":""}}`, `"field":"segment_size"`},
		{topics, newTopic + `"options":{"segment_size":[]}}`, `"field":"segment_size"`},
		{topics, newTopic + `"options":{"segment_size":"big"}}`, "segment_size"},
		{"PUT " + iggyTopic, `{"name":"t","options":{"segment_size":"1 MiB"}}`, "segment_size"},
		{"DELETE " + iggyTopic + "/partitions", "", `"field":"partitions_count"`},
		{"DELETE " + iggyTopic + "/partitions/0", "", `"field":"segments_count"`},
		{"POST " + iggyTopic + "/consumer-groups", `{"name":"` + long + `"}`, `"id":5005`},
		{"POST /users", `{"username":"` + long + `","password":"secret"}`, `"id":43`},
		{"POST /users", `{"username":"ada","password":""}`, `"id":44`},
		{"POST /users", `{"username":"ada","password":"secret","status":"off"}`, `"field":"status"`},
		{"PUT /users/0", `{"username":"` + long + `"}`, `"id":43`},
		{"PUT /users/0/password", `{"current_password":"iggy"}`, `"id":44`},
		{"PUT /users/0/permissions", `{"permissions":{"streams":{` + manyStreams.String() + `"0":{}}}}`, "at most 65536"},
		{"POST /personal-access-tokens", `{"name":"` + long + `"}`, `"id":50`},
		{"POST /snapshot", `{"compression":"Xz"}`, `"id":5,`},
		{"POST /snapshot", `{"snapshot_types":["Secrets"]}`, "ServerLogs"},
		{"PUT " + offsets, `{"consumer_id":1}`, "no offset"},
		{"GET " + messages + "?kind=newest", "", `"field":"kind"`},
		{"GET " + messages + "?count=-1", "", `"field":"count"`},
		{"GET " + messages + "?consumer_id=100%", "", "query"},
		{"GET " + messages + "?consumer_kind=consumer_group", "", `"field":"consumer_kind"`},
		{"GET " + messages + "?context=7", "", `"field":"context"`},
		{"GET " + messages + `?context={"owner_generation":1}`, "", `"id":5009`},
		{"GET " + deferred + "?consumer_kind=external_group", "", `"field":"consumer_kind"`},
		{"GET " + deferred + "?auto_commit=true", "", "use POST"},
		{"GET " + deferred + "?min_count=0", "", `"field":"min_count"`},
		{"GET " + deferred + "?min_count=3&count=2", "", `"field":"min_count"`},
		{"GET " + deferred + "?max_bytes=343", "", `"field":"max_bytes"`},
		{"GET " + deferred + "?wait_us=600000001", "", `"field":"wait_us"`},
		{"GET " + deferred + "?wait_us=1&request_timeout_us=1000000", "", `"field":"request_timeout_us"`},
		{"PUT " + offsets, `{"consumer_kind":"consumer_group","offset":0}`, `"field":"consumer_kind"`},
		{"POST " + messages, `{"context":{"incarnation":1},"messages":[{"payload":"eA=="}]}`, "names none"},
		{"POST " + messages, `{"context":[],"messages":[{"payload":"eA=="}]}`, `"field":"context"`},
		{"POST /streams", `{"name":"x","options":{"encryption_key":"c2VjcmV0"}}`, `"id":4106`},
		{"POST /streams", `{"name":"x","options":{"encryption_key_source":"none"}}`, `"id":4105`},
		{"PUT /streams/s", `{"critical_keys":"x"}`, `"id":4105`},
		{"PUT /streams/s", `{"reset":["critical_keys"]}`, `"id":4105`},
		{"POST /streams/s/topics", `{"name":"x","partitions_count":1,"options":{"critical_keys":"x"}}`, `"id":4105`},
		{topics, newTopic + `"options":{"name":"v"}}`, `"id":4042`},
		{topics, newTopic + `"options":{"replication_factor":2}}`, `"id":2018`},
		{"PUT " + iggyTopic, `{"colour":"red"}`, `"id":4041`},
		{"PUT " + iggyTopic, `{"name":"t","segment_size":1048576}`, `"id":4103`},
		{"PUT " + iggyTopic, `{"reset":["name"]}`, `"id":4104`},
		{"PUT " + iggyTopic, `{"reset":"name"}`, `"field":"reset"`},
		{"PUT " + iggyTopic, `{"reset":["` + long + `"]}`, `"id":4041`},
		{"PUT " + iggyTopic, `{"message_expiry":1,"reset":["message_expiry"]}`, "twice"},
		{"PUT /users/0", `{"name":"ada"}`, `"id":4041`},
		{"POST " + messages + "?ack=all", toFirst("a"), `"field":"ack"`},
		{"POST " + messages, `{"messages":[]}`, `"id":4009`},
		{"POST " + messages, toFirst("a") + toFirst("b"), "data after"},
		{"POST " + messages, sendBody("partition_id", "1", "a"), `"field":"partitioning"`},
		{"POST " + messages, sendBody("messages_key", long, "a"), "256 bytes"},
	} {
		n.Do(c[0], c[1]).Want(400, c[2])
	}
	for members, want := range map[string]string{
		`"id":1`: "has no payload", `"payload":"hello"`: "not base64", `"payload":{}`: "want a string", `"payload":"","payload":""`: "twice",
		`"id":-1`: "2^128", `"id":1.5`: "2^128", `"user_headers":[{}]`: `"id":4018`,
		`"headers":{"k":{"kind":"text","value":"eA=="}}`:           `"id":4040`,
		`"headers":{"k":{"kind":"uint32","value":"eA=="}}`:         "want 4",
		`"headers":{"` + long + `":{"kind":"raw","value":"eA=="}}`: `"id":4018`,
		`"headers":"` + strings.Repeat("AAAA", 33_334) + `"`:       `"id":4017`,
	} {
		n.Do("POST "+messages, `{"messages":[{"payload":"eA=="},{`+members+`}]}`).Want(400, "messages[1]", want)
	}
	n.Do("GET /streams", "").Want(200, `"messages_count":0,"topics_count":1`)
}
