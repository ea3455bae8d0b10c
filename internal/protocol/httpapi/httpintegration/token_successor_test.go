package httpintegration

import (
	"net/http"
	"testing"

	"galgo/client"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestOnlyTheDeletersOwnTokenSucceedsADeletedOne(t *testing.T) {
	const login = "POST /personal-access-tokens/login"
	root := apitest.Start(t)
	create := func(by *apitest.Node, name string) string {
		return by.Do("POST /personal-access-tokens", `{"name":"`+name+`","expiry":0}`).Want(http.StatusOK).Body
	}
	signIn := func(token string) *apitest.Node { return root.With(tokenOf(root.Do(login, token))) }
	leaked := create(root, "leaked")
	owner := signIn(leaked)
	own, stolen := create(owner, "own"), create(signIn(leaked), "stolen")
	owner.Do("DELETE /personal-access-tokens/leaked", "").Want(http.StatusNoContent)
	root.Do(login, stolen).Want(http.StatusUnauthorized)
	root.Do(login, own).Want(http.StatusOK)

	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	leaked, err := root.Client().CreateToken(t.Context(), "leaked", 0)
	check(err)
	c, err := client.Dial(t.Context(), root.Node.Addr().String(), client.WithToken(leaked))
	check(err)
	defer c.Close()
	own, err = c.CreateToken(t.Context(), "binary", 0)
	check(err)
	stolen = create(root.With(leaked), "stolen")
	check(c.DeleteToken(t.Context(), "leaked"))
	root.Do(login, stolen).Want(http.StatusUnauthorized)
	root.Do(login, `{"token":"`+own+`"}`).Want(http.StatusOK)
}
