package integration

import (
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestLocalRetentionOverHTTP(t *testing.T) {
	t.Parallel()
	const body = `{"name":"u","options":{"local_retention":"1 hour, 1GB"}}`
	n := withTopic(kafkatest.Start(t), 1)
	n.Do("POST /v1/streams/kafka/topics", body).Want(400, "needs store.url")
	n.Do("PUT /streams/kafka/topics/t", body).Want(400, "needs store.url")

	n = withTopic(kafkatest.Start(t, func(c *config.Config) { c.Store.URL = "file://" + t.TempDir() }), 1, "remote.storage.enable=true")
	n.Do("GET "+recordsPath, "").Want(200, `"local_retention":"unlimited"`, `"cold_bytes":0`)
	n.Do("POST /v1/streams/kafka/topics", body).Want(201)
	wantConfigs(t, n, "u", "local.retention.bytes=1000000000 local.retention.ms=3600000 remote.storage.enable=true")
	n.Do("GET /v1/streams/kafka/topics", "").Want(200, `"cold_bytes":0`)
	n.Do("GET /v1/backups", "").Want(200, `"cold_bytes":0`)
	n.Do("GET /metrics", "").Want(200, `galgo_topic_cold_bytes{stream="kafka",topic="u"} 0`, `galgo_store_requests_total{kind="put"}`)
}
