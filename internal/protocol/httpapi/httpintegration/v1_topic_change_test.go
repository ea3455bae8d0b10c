package httpintegration

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestEveryNodeSaysWhatAChangeWouldDelete(t *testing.T) {
	nodes := apitest.StartCluster(t, func(c *config.Config) { c.Cluster.MinReplicas = "1" })
	const topic = "/v1/topics/s.t"
	first := nodes[0]
	first.Do("POST /v1/streams", `{"name":"s"}`).Want(201)
	first.Do("POST /v1/streams/s/topics", `{"name":"t","partition_count":3,"options":{"replicas":"1"}}`).Want(201)
	var messages []string
	for i := range 100 {
		messages = append(messages, fmt.Sprintf(`{"key":"k%d","text":"%d"}`, i%10, i))
	}
	first.Do("POST "+topic+"/messages", `{"messages":[`+strings.Join(messages, ",")+`]}`).Want(200)
	for _, n := range nodes {
		for options, want := range map[string]string{
			`"retention.ms":"1s"`: `"deleted_messages":100,"compacted_messages":0,"deleted_at_most":false`,
			`"retention.ms":"1h"`: `"deleted_messages":0,"compacted_messages":0,"deleted_at_most":false`,
			`"compaction":"true"`: `"deleted_messages":90,"compacted_messages":90,"deleted_at_most":false`,
		} {
			n.Do("POST "+topic+"/options", `{"dry_run":true,"options":{`+options+`}}`).Want(200, `"keeps_less":true`, want)
		}
		n.Do("POST "+topic+"/options", `{"options":{"retention.ms":"30","protected":"true"}}`).Want(400, "has no unit", "100 of 100")
		n.Do("POST "+topic+"/partitions", `{"count":1,"dry_run":true}`).Want(200, `"keeps_less":false`)
	}
	first.Do("GET "+topic, "").Want(200, `"partition_count":3`, `"message_expiry":"unlimited","max_topic_size":"unlimited","compaction":false`)
}
