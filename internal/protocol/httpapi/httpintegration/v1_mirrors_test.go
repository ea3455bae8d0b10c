package httpintegration

import "testing"

func TestRequestsAboutMirrorsAreUnambiguous(t *testing.T) {
	n := start(t)
	n.Do("GET /v1/mirrors", "").Want(200, `{"mirrors":[]}`)
	n.Do("POST /v1/mirrors", `{}`).Want(400, `"field":"name"`)
	n.Do("POST /v1/mirrors", `{"name":"m"}`).Want(400)
	n.Do("PUT /v1/mirrors/m", `{"name":"other"}`).Want(400, `"field":"name"`)
	n.Do("POST /v1/mirrors/m/promote", `{"topics":[]}`).Want(400, `"field":"topics"`)
}
