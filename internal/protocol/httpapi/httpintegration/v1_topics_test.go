package httpintegration

import (
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestRetentionAndOptionsAreChanged(t *testing.T) {
	n := start(t)
	n.Do("GET /v1/topics", "").Want(200, `"retention":{"message_expiry":"unlimited","max_topic_size":"unlimited","compaction":false}`)
	n.Do("POST "+topic+"/options", `{"options":{"message_expiry":"7 days","max_topic_size":"2 GiB","keep.unread":"true"}}`).Want(204)
	n.Do("POST "+topic+"/options", `{"options":{"compaction":"true"}}`).Want(204)
	n.Do("GET /v1/topics", "").Want(200, `"retention":{"message_expiry":"7d","max_topic_size":"2 GiB","compaction":true,"keeps_unread":true}`)
	n.Do("POST "+topic+"/options", `{"options":{"message_expiry":"unlimited"}}`).Want(204)
	for body, cause := range map[string]string{
		`{}`:                                     "options is empty",
		`{"options":{"segment_size":"2 MiB"}}`:   "is fixed when a topic is created",
		`{"options":{"message_expiry":"soon"}}`:  "message_expiry",
		`{"options":{"message_expiry":7}}`:       "is not a string",
		`{"options":{"message_expiry":null}}`:    "message_expiry",
		`{"options":{"max_topic_size":"1 KiB"}}`: "is below the minimum of 1048576 bytes",
	} {
		n.Do("POST "+topic+"/options", body).Want(400, cause)
	}
	reader := addUser(t, n, "reader", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadStreams: true}})
	reader.Do("POST "+topic+"/options", `{"options":{"message_expiry":"1s"}}`).Want(403)
	reader.Do("GET "+topic, "").Want(200, `"retention":{"message_expiry":"unlimited","max_topic_size":"2 GiB"`, `"changeable_options":[`)
}

func TestKafkasConfigsAreOptions(t *testing.T) {
	n := start(t)
	n.Do("POST /v1/streams", `{"name":"my shop"}`).Want(201)
	const topics, orders = "/v1/streams/my%20shop/topics", `{"name":"orders","options":{"retention.ms":"7 days","max_topic_size":"2 GiB"}}`
	reader := addUser(t, n, "reader", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadStreams: true}})
	reader.Do("POST "+topics, orders).Want(403)
	n.Do("POST /v1/streams/none/topics", orders).Want(404)
	n.Do("POST "+topics, orders).Want(201, `{"name":"orders"}`)
	n.Do("POST "+topics, orders).Want(409, "another name")
	n.Do("GET "+topics+"/orders", "").Want(200, `"key_hash":"kafka"`, `"message_expiry":"7d","max_topic_size":"2 GiB"`, `"name":"retention.ms","value":"604800000"`)
	for body, cause := range map[string]string{
		`{"options":{"retention.ms":"soon"}}`:                     "retention.ms",
		`{"options":{"retention.hours":"default"}}`:               "Unknown topic config",
		`{"options":{"retention.ms":"1h","message_expiry":"2h"}}`: "one setting",
	} {
		n.Do("POST "+topics+"/orders/options", body).Want(400, cause)
	}
	reader.Do("POST "+topics+"/orders/options", `{"options":{"retention.ms":"1s"}}`).Want(403)
	n.Do("POST "+topics+"/orders/options", `{"options":{"retention.ms":"default","max.message.bytes":"2 MiB"}}`).Want(204)
	n.Do("GET "+topics+"/orders", "").Want(200, `"message_expiry":"unlimited"`, `"name":"max.message.bytes","value":"2097152"`, `{"name":"max.message.bytes","value":"2 MiB","default":"64 MiB","origin":"topic"`)
}

func TestNewTopicsHaveKafkasKeyHash(t *testing.T) {
	n := start(t)
	n.Do("POST /v1/streams", `{"name":"shop"}`).Want(201)
	n.Do("POST /v1/streams/shop/topics", `{"name":"a"}`).Want(201)
	n.Do("POST /v1/streams/shop/topics", `{"name":"b","options":{"key_hash":"iggy"}}`).Want(201)
	n.Do("GET /v1/topics/shop.a", "").Want(200, `"key_hash":"kafka"`)
	n.Do("GET /v1/topics/shop.b", "").Want(200, `"key_hash":"iggy"`)
}

func TestPartitionsAreAddedOnce(t *testing.T) {
	n := start(t)
	for range 2 {
		n.Do("POST "+topic+"/partitions", `{"count":2}`, "Idempotency-Key: more").Want(204)
	}
	n.Do("GET "+topic, "").Want(200, `"partition_count":5`)
	n.Do("POST "+topic+"/partitions", `{}`).Want(400, "count is 0, want 1 to 1000")
	n.Do("POST /v1/streams/s/topics", `{"name":"fixed","options":{"partition_resize_policy":"fixed"}}`).Want(201)
	n.Do("POST /v1/streams/s/topics/fixed/partitions", `{"count":1}`).Want(400, "fixed number of partitions")
}

func TestTopicsAreFoundByFullNameAndSortedBySizeAndRate(t *testing.T) {
	n := start(t)
	for _, name := range []string{"busy", "idle", "large"} {
		createTopic(n, name, 2)
	}
	n.Do("POST /v1/streams/s/topics/large/payloads", strings.Repeat("x", 100_000), plain).Want(200)
	n.Do("POST /v1/streams/s/topics/busy/payloads", strings.Repeat("1\n", 100), lines).Want(200)
	equal(t, "by rate", listAll(n, "/v1/topics?sort=rate"), "sbusy slarge sidle st")
	equal(t, "by size", listAll(n, "/v1/streams/s/topics?sort=size"), "slarge sbusy sidle st")
	equal(t, "by full name", listAll(n, "/v1/topics?sort=size&q=S.bu"), "sbusy")
	n.Do("GET /v1/topics?q=s.idle", "").Want(200, `"full_name":"s.idle"`, `"rate":{"messages":0,"bytes":0}`)
}

// The rates of topics that get no more messages fall between two pages.
func TestPagesOfFallingRatesRepeatNoTopic(t *testing.T) {
	n := start(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		createTopic(n, name, 1)
		n.Do("POST /v1/streams/s/topics/"+name+"/payloads", strings.Repeat("1\n", 1000), lines).Want(200)
	}
	type page struct {
		Topics []struct {
			Name string
			Rate struct{ Messages float64 }
		}
		Cursor string
	}
	get := func(cursor string) (p page) {
		n.Do("GET /v1/topics?sort=rate&limit=2&cursor="+cursor, "").Want(200).Into(&p)
		return p
	}
	first := get("")
	for was := first.Topics[0].Rate.Messages; was > 0 && get("").Topics[0].Rate.Messages >= was; {
		time.Sleep(10 * time.Millisecond)
	}
	second := get(first.Cursor)
	equal(t, "two pages", first.Topics[0].Name+first.Topics[1].Name+second.Topics[0].Name+second.Topics[1].Name, "abcd")
}

func TestOverviewHasAllNodesAndNamesWhatItIsAbout(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t)
	send(furnish(nodes[1]), 0, "a", "b")
	type overview struct {
		Problems []struct{ Code, Node string }
		Cluster  struct {
			Nodes []struct {
				Load *struct {
					Traffic struct {
						In string `json:"messages_in"`
					}
				}
			}
		}
		Log []struct {
			Message, Details string
			Topics           []struct{ Stream, Name string }
		}
	}
	await := func(what string, holds func(overview) bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
			var o overview
			response := nodes[0].Do("GET /v1/overview", "").Want(200)
			if response.Into(&o); holds(o) {
				return
			} else if time.Now().After(end) {
				t.Fatalf("the overview lacks %s: %s", what, response.Body)
			}
		}
	}
	await("the traffic of the other nodes", func(o overview) bool {
		second, third := o.Cluster.Nodes[1].Load, o.Cluster.Nodes[2].Load
		return second != nil && third != nil && second.Traffic.In != "0" && third.Traffic.In == "0"
	})
	eventually(nodes[0], "GET "+topic, `"leader":"node-2"`)

	nodes[2].Stop()
	await("the lost node", func(o overview) bool {
		for _, p := range o.Problems {
			if p.Code == "node_unreachable" && p.Node == "node-2" {
				return o.Cluster.Nodes[1].Load != nil && o.Cluster.Nodes[2].Load == nil
			}
		}
		return false
	})
	await("the names in a view change", func(o overview) bool {
		for _, e := range o.Log {
			if e.Message == "view change completed" && strings.Contains(e.Details, "primary=node-") {
				return strings.Contains(e.Details, "group=metadata") || len(e.Topics) == 1 && e.Topics[0].Name == "t"
			}
		}
		return false
	})
}
