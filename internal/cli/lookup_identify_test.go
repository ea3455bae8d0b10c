package cli

import (
	"strings"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/client/galgotest"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// startNode starts a server, and returns the environment to reach it by.
func startNode(t *testing.T) (environ []string) {
	t.Helper()
	n := galgotest.Start(t)
	return []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Addr(), "GALGO_USERNAME=" + galgotest.Username, "GALGO_PASSWORD=" + galgotest.Password}
}

// wantExit runs a command that must end with this status and say all of these texts on stderr.
func wantExit(t *testing.T, environ []string, line string, status Exit, says ...string) {
	t.Helper()
	r := run(strings.Fields(line), environ, "")
	if r.status != int(status) {
		t.Errorf("galgo %s: exit %d, want %d: %s", line, r.status, status, r.stderr)
	}
	for _, text := range says {
		if !strings.Contains(r.stderr, text) {
			t.Errorf("galgo %s says %q, want %q in it", line, r.stderr, text)
		}
	}
}

func TestParseID(t *testing.T) {
	for text, want := range map[string]galgo.Identifier{
		"7": galgo.NumericID(7), "x": galgo.NamedID("x"), "4294967296": galgo.NamedID("4294967296"),
		"id:7": galgo.NumericID(7), "id:x": galgo.NamedID("id:x"), "name:7": galgo.NamedID("7"), "name:x": galgo.NamedID("x"),
		"name:id:7": galgo.NamedID("id:7"), "name:name:x": galgo.NamedID("name:x"), "name": galgo.NamedID("name"),
	} {
		id, err := parseID("STREAM", text)
		if err != nil || id != want {
			t.Errorf("%s is %+v, %v, want %+v", text, id, err, want)
		}
		if again, err := parseID("STREAM", argumentFor(id)); err != nil || again != id {
			t.Errorf("%s is spelled %s, which is %+v, %v", text, argumentFor(id), again, err)
		}
	}
	if id, err := parseID("STREAM", "name:"); exitOf(err) != ExitUsage {
		t.Errorf("an empty name is %+v, %v", id, err)
	}
}

// Digits that are the id of one object and the name of another must select neither.
func TestDigitsThatNameTwoThings(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{
		"stream create shop", "stream create 0", "topic create shop invoices 1", "topic create shop 0 1",
		"group create shop invoices workers", "group create shop invoices 0",
	} {
		must(t, environ, line)
	}
	for _, line := range []string{
		"stream delete 0", "stream purge 0", "stream update 0 x", "stream get 0", "topic list 0", "topic create 0 x 1",
		"topic delete shop 0", "topic purge shop 0", "topic update shop 0 x", "topic get shop 0", "partition list shop 0", "partition create shop 0 1",
		"partition delete shop 0 1", "segment delete shop 0 0 1", "group list shop 0", "group create shop 0 x", "message send shop 0 hello", "message poll shop 0 0 --first",
		"offset set c shop 0 0 0", "offset delete -k group 0 shop invoices 0", "message poll shop invoices -g 0", "group seek shop invoices 0 --first",
		"group get shop invoices 0", "group delete shop invoices 0",
		"group lag 0", "group lag shop 0", "group lag shop invoices 0", "topic export shop 0", "topic import shop 0", "tail 0 x", "tail shop 0",
	} {
		wantExit(t, environ, line, ExitUsage, "id:0 for ", "name:0 for the one with id 1")
	}
	must(t, environ, "topic delete shop name:0")
	if r := must(t, environ, "topic list shop -o json"); !strings.Contains(r.stdout, `"invoices"`) || strings.Contains(r.stdout, `"name":"0"`) {
		t.Errorf("without the topic named 0 there are %s", r.stdout)
	}
	must(t, environ, "topic delete name:shop id:0")
}

func TestDigitsThatNameTwoUsers(t *testing.T) {
	s, environ := start(t)
	scriptUsers(s)
	s.Handle(wire.CommandGetUser, func(r *clienttest.Request) clienttest.Answer {
		asked, err := schema.DecodeUserRequest(r.Body)
		if err != nil {
			return clienttest.Deny(galgo.CodeInvalidFormat)
		}
		if asked.User.Name == "name:100" {
			return clienttest.Deny(galgo.CodeResourceNotFound)
		}
		u := schema.UserInfo{ID: 100, CreatedAt: someTime, Status: galgo.UserActive, Username: "ann"}
		if asked.User.Kind == galgo.IdentifierNamed {
			u.ID, u.Username = 7, "100"
		}
		return clienttest.OK(schema.UserDetails{UserInfo: u}.Append(nil))
	})
	for _, line := range []string{"user delete 100", "user get 100", "user name 100 eve", "user status 100 inactive", "user permissions 100 --none", "user password 100 secret other"} {
		wantExit(t, environ, line, ExitUsage, `id:100 for "ann"`, "name:100 for the one with id 7")
	}
	wantExit(t, environ, "user delete name:100", ExitOK, "User name:100 is deleted.")
	if all := s.Requests(wire.CommandDeleteUser); len(all) != 1 {
		t.Errorf("%d users are deleted, want 1", len(all))
	}
}

// A user who may not read other users can still change itself by its id.
func TestDigitsOfAUserWithoutPermissions(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "user create ann secret")
	must(t, environ, "user password 1 secret better -u ann -p secret")
}

// A name may begin with a prefix. It keeps working as long as it is unambiguous.
func TestNamesThatBeginWithAPrefix(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"stream create shop", "stream create name:shop", "stream create name:store", "stream create id:0", "stream create id:77"} {
		must(t, environ, line)
	}
	wantExit(t, environ, "stream delete name:shop", ExitUsage, "name:name:shop for the first", "id:0 for the second")
	wantExit(t, environ, "stream delete id:0", ExitUsage, "name:id:0 for the first", "name:shop for the second")
	for _, line := range []string{"stream delete name:store", "stream delete id:77", "stream delete name:id:0", "stream delete name:name:shop"} {
		must(t, environ, line)
	}
	if r := must(t, environ, "stream list -o json"); strings.Count(r.stdout, `"name"`) != 1 || !strings.Contains(r.stdout, `"shop"`) {
		t.Errorf("left are %s, want shop", r.stdout)
	}
	must(t, environ, "stream delete id:0")
}

// Digits that are only an id or only a name need no prefix.
func TestDigitsThatNameOneThing(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "stream create 2024")
	must(t, environ, "topic create 2024 7 1")
	if r := must(t, environ, "topic get 0 7 -o json"); !strings.Contains(r.stdout, `"name":"7"`) {
		t.Errorf("topic 7 of stream 0 is %s", r.stdout)
	}
	must(t, environ, "stream create 1") // its id is 1 too
	must(t, environ, "stream delete 1")
	wantExit(t, environ, "topic delete 2024 7", ExitOK, "Topic 2024.7 is deleted.")
	must(t, environ, "stream delete 0")
}

// The error names the missing object, even if that is a parent of the requested one.
func TestMissingThingsAreNamed(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "stream create shop")
	must(t, environ, "topic create shop invoices 1")
	for line, says := range map[string]string{
		"topic list ordres -o json":             "there is no stream ordres",
		"topic list 7":                          "there is no stream 7",
		"topic get ordres x":                    "there is no stream ordres",
		"topic get shop x":                      "there is no topic shop.x",
		"topic create ordres x 1":               "there is no stream ordres",
		"topic delete ordres x":                 "there is no stream ordres",
		"topic purge shop name:7":               "there is no topic shop.7",
		"partition list ordres x -o json":       "there is no stream ordres",
		"partition list shop x -o json":         "there is no topic shop.x",
		"group list ordres x -o json":           "there is no stream ordres",
		"group list shop x -o json":             "there is no topic shop.x",
		"group get ordres x y":                  "there is no stream ordres",
		"group get shop x y":                    "there is no topic shop.x",
		"group get shop invoices y":             "there is no consumer group y of topic shop.invoices",
		"group delete shop invoices y":          "there is no consumer group y of topic shop.invoices",
		"stream get ordres":                     "there is no stream ordres",
		"user get nobody":                       "there is no user nobody",
		"user delete nobody":                    "there is no user nobody",
		"segment delete shop x 0 1":             "there is no topic shop.x",
		"segment delete shop invoices 9 1":      "there is no partition 9 of topic shop.invoices, which has partition 0",
		"tail ordres x":                         "there is no stream ordres",
		"group lag ordres x":                    "there is no stream ordres",
		"group lag shop invoices y":             "there is no consumer group y of",
		"message poll ordres x 0 -f":            "there is no stream ordres",
		"message poll shop invoices 9 -f":       "there is no partition 9",
		"message poll shop invoices -g y":       "there is no consumer group y of",
		"offset get c ordres x 0":               "there is no stream ordres",
		"offset set c shop x 0 0":               "there is no topic shop.x",
		"offset get -k group y shop invoices 0": "there is no consumer group y of",
		"topic export ordres x":                 "there is no stream ordres",
		"topic import shop x --resume":          "there is no topic shop.x",
		"pat delete name:x":                     "there is no token name:x",
	} {
		r := run(strings.Fields(line), environ, "")
		if r.status != int(ExitNotFound) || !strings.Contains(r.stderr, says) || r.stdout != "" {
			t.Errorf("galgo %s: exit %d, %q, %q, want %d and %q", line, r.status, r.stdout, r.stderr, ExitNotFound, says)
		}
	}
	wantExit(t, environ, "partition delete shop invoices 9", ExitError, "COUNT is how many")
	wantExit(t, environ, "message send ordres x hello", ExitNotFound, "there is no stream ordres")
	wantExit(t, environ, "message send shop x --partition-id 0 hello", ExitNotFound, "there is no topic shop.x")
	wantExit(t, environ, "message send shop invoices --partition-id 9 hello", ExitNotFound, "there is no partition 9")
	if r := must(t, environ, "group list shop invoices -o json"); r.stdout != "[]\n" {
		t.Errorf("a topic without groups lists %q", r.stdout)
	}
	must(t, environ, "stream create empty")
	if r := must(t, environ, "topic list empty -o json"); r.stdout != "[]\n" {
		t.Errorf("an empty stream lists %q", r.stdout)
	}
}

func TestDigitsThatNameTwoConsumers(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events a b")
	must(t, environ, "offset set 7 orders events 0 0")
	must(t, environ, "offset set name:7 orders events 0 1")
	for _, line := range []string{"offset delete 7 orders events 0", "message poll orders events 0 -n -c 7"} {
		wantExit(t, environ, line, ExitUsage, "id:7 for", "name:7 for")
	}
	must(t, environ, "offset delete id:7 orders events 0")
	must(t, environ, "offset get name:7 orders events 0")
}
