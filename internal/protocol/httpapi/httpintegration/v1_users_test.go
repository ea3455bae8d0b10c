package httpintegration

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/httpapi/apitest"
)

const appUser = "/v1/users/app"

func newToken(n *apitest.Node, user, name string, headers ...string) string {
	var made struct{ Token string }
	n.Do("POST /v1/users/"+user+"/tokens", `{"name":"`+name+`","expires_in":"30d"}`, headers...).Want(201).Into(&made)
	return made.Token
}

func TestUsersAndGrantsByName(t *testing.T) {
	n := start(t)
	const sends = `{"stream":"s","topic":"t","stream_id":0,"topic_id":0,"rights":["send_messages"]}`
	n.Do("POST /v1/users", `{"name":"app","password":"secret","grants":[{"stream":"s","topic":"t","rights":["s_msg"]}]}`).Want(201)
	n.Do("POST /v1/users", `{"name":"app","password":"secret"}`).Want(409)
	app := n.SignIn("app", "secret")
	app.Do("GET "+appUser, "").Want(200, `"grants":[`+sends+`]`, `"manage":false`)
	send(app, 0, "a")
	app.Do("GET "+topic+"/messages", "").Want(403, `stream \"s\": topic \"t\": the user lacks the permission poll_messages`)
	app.Do("DELETE /streams/s/topics/t", "").Want(403, "lacks the permission manage_topic")

	reader := addUser(t, n, "reader", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadUsers: true}})
	reader.Do("GET "+appUser, "").Want(200, `"grants":[{"stream_id":0,"topic_id":0,"rights":["send_messages"]}]`)
	reader.Do("PUT "+appUser+"/grants", `{"grants":[{"stream":"absent","rights":["poll_messages"]}]}`).Want(403, "manage_users")
	for body, says := range map[string]string{
		`{}`: "grants is missing",
		`{"grants":[{"stream":"absent","rights":["p_msg"]}]}`:       "no stream",
		`{"grants":[{"stream":"","rights":["p_msg"]}]}`:             "no stream",
		`{"grants":[{"stream":"s","topic":"","rights":["p_msg"]}]}`: "no topic",
		`{"grants":[{"topic":"t","rights":["p_msg"]}]}`:             "without a stream",
		`{"grants":[{"stream":"s","rights":["manage_users"]}]}`:     "want m_str (manage_stream)",
	} {
		n.Do("PUT "+appUser+"/grants", body).Want(400, says)
	}
	const unused = `{"stream_id":9,"rights":["poll_messages"]}`
	n.Do("PUT "+appUser+"/grants", `{"grants":[`+unused+`,`+sends+`]}`).Want(400, "no stream")
	n.Do("PUT "+appUser+"/grants", `{"grants":[`+sends+`]}`).Want(204)
	n.Do("GET "+appUser, "").Want(200, sends)

	var page struct{ Cursor string }
	n.Do("GET /v1/users?limit=2", "").Want(200, `"name":"app"`, `"root":true`).Into(&page)
	n.Do("GET /v1/users?cursor="+page.Cursor, "").Want(200, `{"users":[{"id":2,"name":"reader"`)
	n.Do("PATCH "+appUser, `{"active":false,"name":"old"}`).Want(204)
	app.Do("GET /v1/me", "").Want(401)
	n.Do("PATCH /v1/users/iggy", `{"active":false}`).Want(400, "root cannot be deactivated")
	n.Do("DELETE /v1/users/old", "").Want(204)
	n.Do("GET /v1/users/old", "").Want(404)
}

func TestCredentialsOfOtherUsers(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t)
	root := nodes[0]
	eventually(root, "GET /v1/me", "iggy")
	addUser(t, root, "admin", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageUsers: true}})
	addUser(t, root, "app", nil)
	admin, login := nodes[1].SignIn("admin", "secret"), nodes[2].SignIn("app", "secret")

	service := nodes[2].With(newToken(admin, "app", "ci", "Idempotency-Key: token"))
	service.Do("GET /v1/me", "").Want(200, `"name":"app"`)
	root.With(admin.Token).Do("POST "+appUser+"/tokens", `{"name":"ci","expires_in":"30d"}`, "Idempotency-Key: token").Want(409, "first response was lost")
	admin.Do("GET "+appUser+"/tokens", "").Want(200, `{"tokens":[{"name":"ci","expires_at"`)

	admin.Do("PUT "+appUser+"/password", `{"password":"second"}`, "Idempotency-Key: reset").Want(204)
	login.Do("GET /v1/me", "").Want(401)
	service.Do("GET /v1/me", "").Want(200)
	login = nodes[2].SignIn("app", "second")
	root.With(admin.Token).Do("PUT "+appUser+"/password", `{"password":"second"}`, "Idempotency-Key: reset").Want(204)
	login.Do("GET /v1/me", "").Want(200) // The retry at another node has not run again.

	for _, user := range []string{"admin", "absent"} {
		login.Do("PUT /v1/users/"+user+"/password", `{"password":"third"}`).Want(403, "manage_users")
		login.Do("POST /v1/users/"+user+"/tokens", `{"name":"x"}`).Want(403, "manage_users")
	}
	newToken(root, "iggy", "own")
	admin.Do("PUT /v1/users/iggy/password", `{"password":"third"}`).Want(403, "only root")
	admin.Do("POST /v1/users/iggy/tokens", `{"name":"x"}`).Want(403, "only root")
	admin.Do("GET /v1/users/iggy/tokens", "").Want(403, "only root")
	admin.Do("DELETE /v1/users/iggy/tokens/own", "").Want(403, "only root")
	admin.Do("PUT /v1/users/admin/password", `{"password":"third"}`).Want(400, "their own password")
	root.Do("PUT /v1/users/iggy/password", `{"password":"third"}`).Want(400, "their own password")

	admin.Do("DELETE "+appUser+"/tokens/ci", "").Want(204)
	service.Do("GET /v1/me", "").Want(401)
	admin.Do("DELETE "+appUser+"/tokens/ci", "").Want(404, "has no token")
	admin.Do("DELETE /v1/users/absent/tokens/ci", "").Want(404, "does not exist")

	audit := nodes[2].Do("GET /v1/audit?q=app", "").Want(200, `"node":"node-1","action":"reset password","user":"admin"`, `"target_user":"app","token_name":"ci"`)
	if strings.Contains(audit.Body, "second") || strings.Contains(audit.Body, service.Token) {
		t.Errorf("the audit records have a secret: %s", audit.Body)
	}
}

func TestNoCredentialForAUserWithMorePermissions(t *testing.T) {
	n := start(t)
	n.Do("POST /v1/users", `{"name":"app","password":"secret","grants":[{"stream":"s","topic":"t","rights":["send_messages","poll_messages"]}]}`).Want(201)
	n.Do("POST /v1/users", `{"name":"admin","password":"secret","grants":[{"rights":["manage_users"]},{"stream":"s","rights":["read_stream"]}]}`).Want(201)
	admin := n.SignIn("admin", "secret")
	const lacks = `lacks the permission send_messages on topic s.t, which user`
	admin.Do("POST "+appUser+"/tokens", `{"name":"x"}`).Want(403, lacks)
	admin.Do("PUT "+appUser+"/password", `{"password":"other"}`).Want(403, lacks)
	admin.Do("GET "+appUser, "").Want(200, `"caller_lacks":["send_messages"]`, `"create_token":false`, `"reset_password":false`, `"tokens":true`)
	c, err := client.Dial(t.Context(), n.Node.Bound().TCP, client.WithPassword("admin", "secret"))
	must(t, err)
	defer c.Close()
	app := galgo.NamedID("app")
	for _, err := range []error{second(c.Admin().CreateToken(t.Context(), app, "x", 0)), c.Admin().ResetPassword(t.Context(), app, "other")} {
		if !strings.Contains(fmt.Sprint(err), lacks) {
			t.Errorf("the Go client gets %v", err)
		}
	}
	newToken(n.SignIn("app", "secret"), "app", "stolen")
	admin.Do("DELETE "+appUser+"/tokens/stolen", "").Want(204)

	n.Do("PUT /v1/users/admin/grants", `{"grants":[{"rights":["manage_users"]},{"stream":"s","rights":["manage_topics"]}]}`).Want(204)
	newToken(admin, "app", "x")
}

func TestClientsAndAuditRecordsOfAllNodes(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t)
	for i, n := range nodes {
		n.Do("POST /v1/streams", fmt.Sprintf(`{"name":"s%d"}`, i)).Want(201)
	}
	nodes[2].Client()
	nodes[0].Do("GET /v1/clients", "").Want(200, `"protocol":"http"`, `{"node":"node-2","id":`, `"protocol":"iggy","transport":"tcp","name":"`, `"user":"iggy"`)

	var seen []string
	for cursor, more := "", true; more; more = cursor != "" {
		var page struct {
			Cursor  string
			Records []struct {
				Node    string
				Details struct{ Stream string }
			}
		}
		nodes[1].Do("GET /v1/audit?q=create+stream&limit=1&cursor="+cursor, "").Want(200, `"action"`).Into(&page)
		seen, cursor = append(seen, page.Records[0].Node+":"+page.Records[0].Details.Stream), page.Cursor
	}
	equal(t, "records", strings.Join(seen, " "), "node-2:s2 node-1:s1 node-0:s0")

	watcher := addUser(t, nodes[0], "watcher", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true}})
	watcher.Do("GET /v1/audit", "").Want(403, "manage_servers")
	if a := watcher.Do("GET /v1/clients", "").Want(200, `"user_id":0`); strings.Contains(a.Body, `"user":"iggy"`) {
		t.Errorf("a user without read_users sees names: %s", a.Body)
	}
	nodes[2].Stop()
	eventually(nodes[0], "GET /v1/clients", `{"name":"node-1","answered":true},{"name":"node-2","answered":false}`)
}
