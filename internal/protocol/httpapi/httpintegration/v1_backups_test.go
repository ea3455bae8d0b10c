package httpintegration

import (
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

// awaitBody repeats a request until its response has a text.
func awaitBody(t *testing.T, n *apitest.Node, line, text string) {
	for !strings.Contains(n.Do(line, "").Want(200).Body, text) && t.Context().Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
}

func TestBackupAndRestore(t *testing.T) {
	n := start(t, func(c *config.Config) { c.Store.URL, c.Backup.Interval = t.TempDir(), 0 })
	n.Do("POST "+topic+"/options", `{"options":{"message_expiry":"1h"}}`).Want(204)
	send(n, 0, "kept")
	n.Do("POST /v1/backups", "", "Idempotency-Key: a").Want(202, `{"number":1}`)
	awaitBody(t, n, "GET /v1/backups", `"age_seconds"`)
	n.Do("POST /v1/backups", "", "Idempotency-Key: a").Want(202, `{"number":1}`)
	n.Do("PUT /v1/backups/1/pin", "").Want(204)
	n.Do("GET /v1/backups", "").Want(200, `"pinned":true`, `"requested":false`)
	n.Do("DELETE /v1/backups/2/pin", "").Want(404, "keeps no backup 2")
	n.Do("PUT /v1/backups/x/pin", "").Want(400, `"field":"number"`)

	n.Do("POST /v1/restore", `{"at":"soon"}`).Want(400, `"field":"at"`)
	n.Do("POST /v1/restore", `{"topic":"t"}`).Want(400, "its stream")
	n.Do("POST /v1/restore", `{"backup":-1}`).Want(400, `"field":"backup"`, "the id or the number")
	n.Do("POST /v1/restore", `{"stream":1}`).Want(400, `"field":"stream"`)
	n.Do("POST /v1/restore", `{"stream":"s","topic":"s.t"}`).Want(404, `has no topic \"s.s.t\"`)
	n.Do("POST /v1/restore", `{"topic":"s.t","backup":"9"}`).Want(404, "no readable backup 9")
	n.Do("POST /v1/restore", `{"topic":"s.t","backup":1,"as_topic":"u"}`).Want(202, `"stream":"s","topic":"t"`, `"as_topic":"u"`)
	awaitBody(t, n, "GET /v1/restore", `"phase":"done"`)
	n.Do("GET /v1/topics/s.u/messages", "").Want(200, "kept")
	n.Do("GET /v1/restore", "").Want(200, `"retention_paused":1,"retention_paused_topics":["s.u"]`)
	watcher := addUser(t, n, "watcher", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true}})
	watcher.Do("GET /v1/restore", "").Want(200, `"retention_paused":1,"retention_paused_topics":[]`)
	n.Do("DELETE /v1/restore", "").Want(404, "no restore is running")
	n.Do("POST /v1/restore/resume-retention", `{"topic":"s.u"}`).Want(200, `{"resumed":1}`)
}

// Only the metadata primary makes backups, so its store.url decides at every node.
func TestBackupNeedsTheStoreOfThePrimary(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	nodes := apitest.StartCluster(t, func(c *config.Config) {
		if c.Cluster.Rebalance.Enabled = false; c.Cluster.ReplicaID == 1 {
			c.Store.URL, c.Backup.Interval = store, 0
		}
	})
	for {
		var status struct{ Node string }
		nodes[1].Do("GET /v1/backups", "").Want(200).Into(&status)
		if status.Node != "node-1" {
			nodes[1].Do("POST /v1/backups", "").Want(400, "store.url is not set on the node")
			return
		}
		nodes[1].Do("POST /v1/cluster/step-down", `{"node":"node-1"}`).Want(200)
		time.Sleep(100 * time.Millisecond)
	}
}
