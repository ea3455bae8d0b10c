package httpintegration

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/sys/freeport"
)

// The node is configured as in a container: it binds all interfaces, and has the well-known password.
func TestPagesOfOtherSitesAreRefusedAtEveryListener(t *testing.T) {
	ports, err := freeport.Take(1)
	if err != nil {
		t.Fatal(err)
	}
	admin := (&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: ports[0]}).String()
	n := apitest.Start(t, func(c *config.Config) {
		c.HTTP.Address, c.WebSocket.Enabled, c.Admin.Address = "0.0.0.0:0", true, admin
		c.TCP.AdvertisedAddress = "Broker.example:8090"
		c.HTTP.CORS.Origins = []string{"*", "HTTPS://App.example:443/", "https://*.shop.example", "http://named.example:3000"}
	}).With("")
	_, port, _ := net.SplitHostPort(n.Node.Bound().HTTP)
	n.URL = "http://127.0.0.1:" + port
	webSocket, health := *n, *n
	webSocket.URL, health.URL = "http://"+n.Node.Bound().WebSocket, "http://"+admin

	for _, tt := range []struct {
		host, origin string
		allowed      bool
	}{
		{"localhost:3000", "http://localhost:5173", true},
		{"192.0.2.7:3000", "http://192.0.2.7:3000", true},
		{"galgo:3000", "http://galgo:3000", true},
		{"broker.example:3000", "http://broker.example:3000", true},
		{"named.example:3000", "http://named.example:3000", true},
		{"ingress.example", "https://ingress.example", true},
		{"localhost:3000", "https://app.example", true},
		{"localhost:3000", "https://eu.shop.example", true},
		{"localhost:3000", "https://other.example", false},
		{"localhost:3000", "https://app.example.other.example", false},
		{"localhost:3000", "http://192.0.2.7:3000", false},
		{"localhost:3000", "null", false},
		{"rebound.example:3000", "http://rebound.example:3000", false},
		{"rebound.example:3000", "https://rebound.example:3000", false},
		{"localhost.rebound.example:3000", "http://localhost.rebound.example:3000", false},
	} {
		t.Run(tt.origin+" at "+tt.host, func(t *testing.T) {
			page := []string{"Host: " + tt.host, "Origin: " + tt.origin}
			check := func(what string, got, success int) {
				t.Helper()
				want := map[bool]int{true: success, false: http.StatusForbidden}[tt.allowed]
				if got != want {
					t.Errorf("%s: status %d, want %d", what, got, want)
				}
			}
			check("login", n.In(t).Do("POST /users/login", wellKnownLogin, page...).Status, http.StatusOK)
			check("WebSocket", upgradeStatus(webSocket.In(t), page...), http.StatusSwitchingProtocols)
			check("MCP", n.In(t).Do("POST /mcp", "{}", page...).Status, http.StatusUnauthorized)
			check("health", health.In(t).Do("GET /livez", "", page...).Status, http.StatusOK)
		})
	}

	// A GET to the page's own origin has no Origin header.
	const basic, rebound = "Authorization: Basic aWdneTppZ2d5", "Host: rebound.example:3000"
	n.Do("GET /streams", "", basic, rebound).Want(http.StatusForbidden, "http.cors.allowed_origins")
	health.Do("GET /metrics", "", rebound, "Accept-Language: en").Want(http.StatusForbidden, "http.cors.allowed_origins")

	for _, host := range []string{"Host: galgo:3000", "Host: galgo.shop.svc.cluster.local", "Host: any.example"} {
		n.Do("POST /users/login", wellKnownLogin, host).Want(http.StatusOK)
		n.Do("POST /mcp", `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_streams"}}`,
			host, basic, "Accept: application/json, text/event-stream").Want(http.StatusOK, `{\"streams\":[]}`)
		health.Do("GET /metrics", "", host).Want(http.StatusOK)
		if got := upgradeStatus(&webSocket, host); got != http.StatusSwitchingProtocols {
			t.Errorf("WebSocket of a program with %s: status %d", host, got)
		}
		if !strings.Contains(host, "any") {
			n.Do("GET /streams", "", basic, host).Want(http.StatusOK)
		}
	}
}

const wellKnownLogin = `{"username": "iggy", "password": "iggy"}`

func upgradeStatus(n *apitest.Node, headers ...string) int {
	response := n.Open("GET /", "", append(headers,
		"Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")...)
	response.Body.Close()
	return response.StatusCode
}
