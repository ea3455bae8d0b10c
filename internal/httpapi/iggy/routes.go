// Package iggy has the HTTP API of Apache Iggy, as its published clients use it.
package iggy

import (
	"net/http"

	"galgo/internal/broker"
	"galgo/internal/httpapi"
)

// Routes are those of the API.
func Routes() []httpapi.Route {
	return []httpapi.Route{
		{Pattern: "GET /ping", Open: true, Uncounted: true, Serve: ping},
		{Pattern: "POST /users/login", Kind: broker.KindLogin, Open: true, Serve: login},
		{Pattern: "POST /personal-access-tokens/login", Kind: broker.KindLogin, Open: true, Serve: loginWithToken},
		{Pattern: "POST /users/refresh-token", Kind: broker.KindLogin, Open: true, Serve: refreshToken},
		{Pattern: "DELETE /users/logout", Kind: broker.KindLogout, Serve: logout},
	}
}

func ping(r *httpapi.Request) error {
	return r.Bytes(http.StatusOK, "text/plain; charset=utf-8", []byte("pong"))
}
