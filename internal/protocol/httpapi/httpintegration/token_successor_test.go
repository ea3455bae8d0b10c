package httpintegration

import (
	"net/http"
	"testing"

	"galgo/client"
	"galgo/internal/protocol/httpapi/apitest"
)

// In each case the thief's token is the newest.
func TestOnlyATokenOfTheDeleterSucceedsADeletedOne(t *testing.T) {
	const login = "POST /personal-access-tokens/login"
	root := apitest.Start(t)
	create := func(by *apitest.Node, name string) string {
		var out struct{ Token string }
		by.Do("POST /personal-access-tokens", `{"name":"`+name+`","expiry":0}`).Want(http.StatusOK).Into(&out)
		return out.Token
	}
	signIn := func(token string) apitest.Response { return root.Do(login, `{"token":"`+token+`"}`) }

	// Each request with an access token is a login of its own.
	leaked := create(root, "bearer")
	stolen := create(root.With(leaked), "stolen")
	root.With(leaked).Do("DELETE /v1/users/iggy/tokens/bearer", "").Want(http.StatusNoContent)
	signIn(stolen).Want(http.StatusUnauthorized)

	leaked = create(root, "login")
	owner := root.With(tokenOf(signIn(leaked)))
	own := create(owner, "of login")
	stolen = create(root.With(tokenOf(signIn(leaked))), "stolen")
	owner.Do("DELETE /personal-access-tokens/login", "").Want(http.StatusNoContent)
	signIn(stolen).Want(http.StatusUnauthorized)
	signIn(own).Want(http.StatusOK)

	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	leaked = create(root, "binary")
	var sessions [2]*client.Client
	var made [2]string
	for i, name := range []string{"of binary", "stolen"} {
		c, err := client.Dial(t.Context(), root.Node.Addr().String(), client.WithToken(leaked))
		check(err)
		defer c.Close()
		sessions[i] = c
		made[i], err = c.CreateToken(t.Context(), name, 0)
		check(err)
	}
	successor, err := sessions[0].Admin().TokenSuccessor(t.Context(), "binary")
	check(err)
	if successor != "of binary" {
		t.Errorf("the successor would be %q", successor)
	}
	check(sessions[0].DeleteToken(t.Context(), "binary"))
	signIn(made[0]).Want(http.StatusOK)
	signIn(made[1]).Want(http.StatusUnauthorized)
}
