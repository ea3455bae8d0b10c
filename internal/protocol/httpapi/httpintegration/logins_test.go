package httpintegration

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func tokenOf(a apitest.Response) string {
	var out struct {
		AccessToken struct{ Token string } `json:"access_token"`
	}
	a.Want(http.StatusOK).Into(&out)
	return out.AccessToken.Token
}

func addRightlessUser(root *apitest.Node, name string) {
	root.Do("POST /users", fmt.Sprintf(`{"username": %q, "password": "secret", "status": "active", "permissions": null}`, name)).Want(http.StatusOK)
}

// The cluster has no secret, so the keys of tokens change with the passwords.
func TestEndOfLoginsOnEveryNode(t *testing.T) {
	nodes := apitest.StartCluster(t)
	everywhere := func(t *testing.T, token string, status int) {
		t.Helper()
		for _, n := range nodes {
			n.In(t).With(token).Do("GET /personal-access-tokens", "").Want(status)
		}
	}
	renew := func(t *testing.T, token string) apitest.Response {
		return nodes[1].In(t).Do("POST /users/refresh-token", fmt.Sprintf(`{"token": %q}`, token))
	}
	t.Run("a login ends with its access token", func(t *testing.T) {
		root := nodes[0].In(t)
		login := tokenOf(root.Do("POST /personal-access-tokens/login", root.Do("POST /personal-access-tokens", `{"name": "job", "expiry": 0}`).Want(http.StatusOK).Body))
		everywhere(t, login, http.StatusOK)
		root.Do("DELETE /personal-access-tokens/job", "").Want(http.StatusNoContent)
		everywhere(t, login, http.StatusUnauthorized)
		root.With(login).Do("POST /personal-access-tokens", `{"name": "mine", "expiry": 0}`).Want(http.StatusUnauthorized)
	})
	t.Run("the login that deletes its access token goes on", func(t *testing.T) {
		root := nodes[0].In(t)
		token := root.Do("POST /personal-access-tokens", `{"name": "own", "expiry": 0}`).Want(http.StatusOK).Body
		deleter, other := tokenOf(root.Do("POST /personal-access-tokens/login", token)), tokenOf(root.Do("POST /personal-access-tokens/login", token))
		root.With(deleter).Do("DELETE /personal-access-tokens/own", "").Want(http.StatusNoContent)
		everywhere(t, deleter, http.StatusOK)
		everywhere(t, other, http.StatusUnauthorized)
		renew(t, deleter).Want(http.StatusUnauthorized)
	})
	t.Run("a connection ends with its access token, unless it deletes that itself", func(t *testing.T) {
		root := nodes[0].In(t).Client()
		token, err := root.CreateToken(t.Context(), "binary", 0)
		if err != nil {
			t.Fatal(err)
		}
		var both [2]*client.Client
		for i := range both {
			if both[i], err = client.Dial(t.Context(), nodes[i].Node.Addr().String(), client.WithToken(token)); err != nil {
				t.Fatal(err)
			}
			defer both[i].Close()
		}
		if err := both[0].DeleteToken(t.Context(), "binary"); err != nil {
			t.Fatal(err)
		}
		if _, err := both[1].CreateToken(t.Context(), "mine", 0); err == nil {
			t.Error("the other connection has made a token")
		}
		if _, err := both[0].CreateToken(t.Context(), "binary", 0); err != nil {
			t.Error(err)
		}
	})
	t.Run("the login that changes its password goes on", func(t *testing.T) {
		root := nodes[0].In(t)
		addRightlessUser(root, "ann")
		changer, other := root.SignIn("ann", "secret"), root.SignIn("ann", "secret")
		changer.Do("PUT /users/ann/password", `{"current_password": "secret", "new_password": "second"}`).Want(http.StatusNoContent)
		everywhere(t, changer.Token, http.StatusOK)
		everywhere(t, other.Token, http.StatusUnauthorized)
		renewed := tokenOf(renew(t, changer.Token))
		everywhere(t, renewed, http.StatusOK)
		root.Do("PUT /users/ann/password", `{"current_password": "second", "new_password": "third"}`).Want(http.StatusNoContent)
		everywhere(t, changer.Token, http.StatusUnauthorized)
		everywhere(t, renewed, http.StatusUnauthorized)
	})
	t.Run("each renewal gives another token", func(t *testing.T) {
		seen := map[string]bool{}
		for range 4 {
			seen[tokenOf(renew(t, nodes[0].Token))] = true
		}
		if len(seen) != 4 {
			t.Errorf("4 renewals gave %d different tokens", len(seen))
		}
	})
}

func TestUserOfATrustedIssuer(t *testing.T) {
	private, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	key := jose.JSONWebKey{Key: private, KeyID: "k"}
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	}))
	defer provider.Close()
	token := func(issuer string) string {
		signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
		text, err := jwt.Signed(signer).Claims(jwt.Claims{Issuer: issuer, Audience: jwt.Audience{"galgo"}, Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	dir := t.TempDir()
	start := func() *apitest.Node {
		return apitest.Start(t, func(c *config.Config) {
			c.System.Path = dir
			for _, i := range []config.TrustedIssuer{{Issuer: "id", UserID: 1}, {Issuer: "unused id", UserID: 1}, {Issuer: "ann", Username: "ann"}, {Issuer: "root", Username: "iggy"}} {
				i.Audience, i.JWKSURL = "galgo", provider.URL
				c.HTTP.JWT.TrustedIssuers = append(c.HTTP.JWT.TrustedIssuers, i)
			}
		})
	}
	n := start()
	addRightlessUser(n, "ann")
	n.With(token("id")).Do("GET /v1/me", "").Want(http.StatusOK, "ann")
	n.Do("DELETE /users/ann", "").Want(http.StatusNoContent)
	addRightlessUser(n, "bob")
	n.Do("GET /users/1", "").Want(http.StatusOK, "bob")
	for range 2 {
		n.With(token("id")).Do("GET /v1/me", "").Want(http.StatusUnauthorized, "username")
		n.With(token("unused id")).Do("GET /v1/me", "").Want(http.StatusUnauthorized, "username")
		n.Stop()
		n = start()
	}
	n.With(token("ann")).Do("GET /v1/me", "").Want(http.StatusUnauthorized)
	addRightlessUser(n, "ann")
	n.With(token("ann")).Do("GET /v1/me", "").Want(http.StatusOK, "ann")
	n.With(token("root")).Do("GET /v1/me", "").Want(http.StatusUnauthorized)
}

// A browser's EventSource cannot set headers.
func TestEventSourceSignsInByItsURL(t *testing.T) {
	n := apitest.Start(t)
	const accept = "Accept: text/event-stream"
	response := n.With("").Open("GET /v1/changes?access_token="+n.Token, "", accept)
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("status %d, want 200", response.StatusCode)
	}
	var access struct{ Token string }
	n.Do("POST /personal-access-tokens", `{"name": "job", "expiry": 0}`).Want(http.StatusOK).Into(&access)
	n.With("").Do("GET /v1/changes?access_token="+url.QueryEscape(access.Token), "", accept).Want(http.StatusUnauthorized, "token of a login")
	n.With("").Do("GET /streams?access_token="+n.Token, "").Want(http.StatusUnauthorized)
}
