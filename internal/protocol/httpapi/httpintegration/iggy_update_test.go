package httpintegration

import (
	"testing"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestFlatUpdates(t *testing.T) {
	n := withTopic(apitest.Start(t))
	const unlimited = "18446744073709551615"
	for _, c := range [][3]string{
		{`{"message_expiry":60000000,"max_topic_size":"2 GiB"}`, "60000000", "2147483648"},
		{`{"name":"t","message_expiry":"1 s","max_topic_size":null}`, "1000000", "2147483648"},
		{`{"name":"t"}`, "1000000", "2147483648"},
		{`{"reset":["message_expiry"]}`, unlimited, "2147483648"},
		{`{"name":"t","max_topic_size":"` + unlimited + `"}`, unlimited, unlimited},
	} {
		n.Do("PUT "+iggyTopic, c[0]).Want(204)
		n.Do("GET "+iggyTopic, "").Want(200, `"message_expiry":`+c[1]+",", `"max_topic_size":{"value":"`+c[2]+`"`)
	}
	n.Do("PUT /streams/s", `{"name":"r","reset":[]}`).Want(204)
	n.Do("GET /streams/r", "").Want(200, `"encryption_key_source":{"value":"none"`)
	n.Do("POST /users", `{"username":"ada","password":"secret","options":{}}`).Want(200)
	n.Do("PUT /users/ada", `{"username":"eve","status":"inactive","reset":[]}`).Want(204)
	n.Do("GET /users/eve", "").Want(200, `"status":"inactive"`)
}

func TestDescriptionIsAValidUpdate(t *testing.T) {
	n := withTopic(apitest.Start(t))
	for _, path := range []string{"/streams/s", iggyTopic} {
		n.Do("PUT "+path, n.Do("GET "+path, "").Want(200).Body).Want(204)
	}
}

func TestFixedTopic(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST /streams/s/topics", `{"name":"f","partitions_count":2,"options":{"partition_resize_policy":"fixed","replication_factor":1}}`).
		Want(200, `"partition_resize_policy":{"value":"fixed"`)
	n.Do("POST /streams/s/topics/f/partitions", `{"partitions_count":1}`).Want(400, `"id":2023`)
	n.Do("GET /options/stream", "").Want(200, `"key":"encryption_key"`, `"secret":true`)
	n.Do("GET /cluster/metadata", "").Want(200, `"replica_id":0`)
}
