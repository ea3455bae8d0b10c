package cli

import (
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/iggy/wire"
)

func TestListsAndTheAuditShowWhichTokensEndWithAnother(t *testing.T) {
	t.Parallel()
	n := apitest.Start(t)
	environ := []string{"GALGO_ADDRESS=" + n.Node.Bound().TCP}
	says := func(line string, texts ...string) {
		t.Helper()
		got := strings.Join(strings.Fields(must(t, environ, line).stdout), " ")
		for _, text := range texts {
			if !strings.Contains(got, text) {
				t.Errorf("%s prints %s, want %s in it", line, got, text)
			}
		}
	}
	create := func(as, name string) string {
		return strings.TrimSpace(must(t, environ, as+" token create "+name).stdout)
	}
	must(t, environ, "user create app secret")
	must(t, environ, "user create other secret")
	old := create("-u app -p secret", "old")
	fresh := create("--token="+old, "fresh")
	create("--token="+old, "spare")
	create("--token="+fresh, "last")
	says("token list --user app", "Ends with", "fresh never old", "last never fresh", "old never -")
	says("token list -o json --token="+old, `{"name":"last","expires_at":"never","ends_with":"fresh"}`)
	n.Do("GET /v1/users/app/tokens", "").Want(200, `{"name":"fresh","ends_with":"old"}`)
	n.With(fresh).Do("GET /v1/users/app/tokens", "").Want(200, `{"name":"fresh","ends_with":"old","succeeds":true}`)

	other, err := client.Dial(t.Context(), n.Node.Bound().TCP, client.WithPassword("other", "secret"))
	noError(t, err)
	defer other.Close()
	_, err = other.Admin().TokenLinks(t.Context(), galgo.NamedID("app"))
	code, _ := galgo.CodeOf(err)
	if code != galgo.CodeUnauthorized {
		t.Errorf("another user gets the links: %v", err)
	}
	loss, err := describeTokenLoss(t.Context(), userTokens{n.Client().Admin(), galgo.NamedID("app")}, []string{"old"})
	if err != nil || !strings.Contains(loss, "old, and with them fresh, last, spare:") {
		t.Errorf("the question names %s, %v", loss, err)
	}

	must(t, environ, "token delete old --token="+fresh)
	must(t, environ, "token delete fresh --user app")
	says("audit", `also_ends="spare"`, `also_ends="last"`, `ends_with="old"`)
}

func TestSuccessorEndsOnlyWithWhatItsParentRestsOn(t *testing.T) {
	links := tokenLinks{"b": {EndsWith: "a"}, "c": {EndsWith: "b", Succeeds: true}, "d": {EndsWith: "c"}, "e": {EndsWith: "b"}}
	for deleted, want := range map[string]string{"a": "b c d e", "b": "e", "b c": "d e", "d": ""} {
		got := links.endingWith(strings.Fields(deleted))
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("with %s end %v, want %s", deleted, got, want)
		}
	}
}

func TestTokenListAtThePreviousRelease(t *testing.T) {
	s, address, environ := home(t)
	s.Script(wire.Command(adminapi.ListTokenLinks.Command), clienttest.Deny(galgo.CodeInvalidCommand))
	listed := must(t, environ, "token list -a "+address).stdout
	if !strings.Contains(listed, "unknown") {
		t.Errorf("the list is %s", listed)
	}
}
