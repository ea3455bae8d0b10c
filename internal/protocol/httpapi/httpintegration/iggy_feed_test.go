package httpintegration

import (
	"cmp"
	"encoding/json"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

const changes = "GET /metadata/changes?"

type feedPage struct {
	Next  string
	Token string `json:"current_page_token"`
}

func TestMetadataChanges(t *testing.T) {
	n := apitest.Start(t, func(c *config.Config) { c.Metadata.ChangeLogResources = 5 })
	var start, page feedPage
	n.Do(changes+"from=latest", "").Want(200, `"status":"ok"`, `"phase":"changes"`, `"records":[]`, `"current_page_token":null`).Into(&start)
	withTopic(n).Do("POST "+iggyTopic+"/partitions", `{"partitions_count":1}`).Want(200)
	n.Do(changes+"after="+start.Next, "").Want(200, `"kind":"stream_created"`, `"actor_user_id":0`, `"kind":"topic_created"`,
		`"replication_factor":{"value":"1"`, `"partitions_count":3,"removed_partition_ids":[]`, `"has_more":false`)

	const scan = changes + "from=current&groups=streams,topics&limit=1"
	n.Do(scan, "").Want(200, `"phase":"current"`, `"group":"streams"`, `"has_more":true`).Into(&page)
	n.Do(scan+"&current_after="+page.Token, "").Want(200, `"group":"topics"`, `"current_page_token":null`, `"next":"`+page.Next)

	n.Do("POST /users", `{"username":"ada","password":"secret","permissions":{"global":{"manage_servers":true}}}`).Want(200)
	n.Do("PUT /streams/s", `{"name":"new"}`).Want(204)
	n.SignIn("ada", "secret").Do(changes+"after="+start.Next, "").Want(200, `"status":"expired"`, `"next":null`, `"records":[]`)

	for query, reason := range map[string]string{
		"":                                         "either from or after",
		"from=latest&after=" + start.Next:          "either from or after",
		"from=now":                                 "want one of",
		"from=latest&from=latest":                  "more than once",
		"from=latest&group=users":                  "no parameter",
		"from=latest&groups=users,":                "no group",
		"from=latest&since=1":                      "since and until apply only",
		"from=earliest&since=2&until=1":            "after until",
		"from=earliest&limit=1001":                 "1 to 1000",
		"from=current&groups=topics":               "needs the group streams",
		"from=current&current_after=" + page.Token: "other groups",
		"from=latest&current_after=" + page.Token:  "only a scan",
		"from=current&current_after=cs1_":          "cannot be read",
		"after=" + page.Token:                      "mc1_",
	} {
		n.Do(changes+query, "").Want(400, reason)
	}
}

func TestMetadataChangesAreEqualOnAllNodes(t *testing.T) {
	nodes := apitest.StartCluster(t)
	nodes[0].Do("POST /streams", `{"name":"s"}`).Want(200)
	nodes[1].Do("POST /streams/s/topics", `{"name":"t","partitions_count":1}`).Want(200)
	var want string
	for _, n := range nodes {
		var page struct{ Records json.RawMessage }
		n.Do(changes+"from=earliest", "").Want(200, `"kind":"topic_created"`).Into(&page)
		if want = cmp.Or(want, string(page.Records)); string(page.Records) != want {
			t.Errorf("%s has the records\n%s, want\n%s", n.URL, page.Records, want)
		}
	}
}
