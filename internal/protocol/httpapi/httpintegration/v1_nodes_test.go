package httpintegration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi/apitest"
)

// conforms checks a response against a schema of the OpenAPI document.
func conforms(t *testing.T, n *apitest.Node, a apitest.Response, name string) {
	t.Helper()
	var document struct {
		Components struct{ Schemas json.RawMessage }
	}
	n.Do("GET /v1/openapi.json", "").Want(200).Into(&document)
	definitions := strings.ReplaceAll(string(document.Components.Schemas), "#/components/schemas/", "#/$defs/")
	var schema jsonschema.Schema
	must(t, json.Unmarshal(fmt.Appendf(nil, `{"$ref":"#/$defs/%s","$defs":%s}`, name, definitions), &schema))
	resolved, err := schema.Resolve(nil)
	must(t, err)
	var body any
	a.Into(&body)
	if err := resolved.Validate(body); err != nil {
		t.Errorf("%s: %v\n%s", name, err, a.Body)
	}
}

func TestRoutesForNodes(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
		c.Cluster.Rebalance.Settled = 100 * time.Millisecond
	})
	n := furnish(nodes[0])
	for end := time.Now().Add(time.Minute); n.Do("POST /v1/cluster/upgrade", "").Status != 204 && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
	conforms(t, n, n.Do("GET /v1/nodes", "").Want(200, fmt.Sprint(`"level":`, schema.LevelKnown), `"name":"node-2"`), "Nodes")
	conforms(t, n, eventually(n, "GET /v1/nodes/node-2/can-stop", `"can_stop":true`), "StopCheck")
	conforms(t, n, n.Do("POST /v1/cluster/balance", `{"paused":true}`).Want(200, `"paused":true`), "Balance")

	n.Do("PUT /v1/nodes/node-2/removal", `{}`).Want(400, "lifecycle_busy", "fewer replicas")
	n.Do("PUT /v1/nodes/node-2/removal", `{"fewer_replicas":true}`).Want(204)
	conforms(t, n, eventually(n, "GET /v1/cluster/moves", `"cause":"draining node"`), "Moves")
	n.Do("DELETE /v1/nodes/node-2/removal", "").Want(204)
	eventually(n, "GET /v1/cluster/moves", `"total":0`)

	n.Do("POST /v1/streams/s/topics", `{"name":"single","partition_count":1,"options":{"replicas":"1"}}`).Want(201)
	const update = `{"name":"single","compression_algorithm":"none","message_expiry":0,"max_topic_size":0,"replication_factor":%d}`
	n.Do("PUT /streams/s/topics/single", fmt.Sprintf(update, 3)).Want(400, "2018", "cannot raise its replication factor to 3")
	n.Do("PUT /streams/s/topics/single", fmt.Sprintf(update, 1)).Want(204)

	var single struct{ Partitions []struct{ Replicas []string } }
	n.Do("GET /v1/streams/s/topics/single", "").Want(200).Into(&single)
	holder := int(single.Partitions[0].Replicas[0][len("node-")] - '0')
	nodes[holder].Stop()
	other := (holder + 1) % len(nodes)
	n = nodes[other]
	conforms(t, n, eventually(n, "GET /v1/overview", "partitions_unavailable"), "Overview")
	conforms(t, n, eventually(n, fmt.Sprintf("GET /v1/nodes/node-%d/can-stop", other), `"can_stop":false`), "StopCheck")
}
