package cli

import (
	"strings"
	"testing"
)

func TestALetterMeansTheSameWhateverItsValue(t *testing.T) {
	t.Parallel()
	environ := live(t, 8)
	must(t, environ, "user create app 123 -g send_messages,poll_messages")
	must(t, environ, "produce orders.events hello --partition 7 -u app -p 123")
	wantOutput(t, environ, "consume orders.events --to end --format %p -u app -p 123", "7")
	for line, says := range map[string]string{
		"consume orders.events -e -o 5:10":           "write --from and --to",
		"consume orders.events -e -o 5 -o json":      "write --from and --to",
		"consume -t orders.events":                   "The topic is an argument",
		"topic trim orders.events -o end":            "write --offset",
		"message poll orders events 0 -o 17":         "write --offset",
		"snapshot -o out":                            "write --out-dir",
		"message send orders events x -u app -p 123": "write --partition-id or --password",
	} {
		wantExit(t, environ, line, ExitUsage, says)
	}
}

func TestAPasswordSignsInOrIsRefused(t *testing.T) {
	t.Parallel()
	withToken := live(t, 8)
	must(t, withToken, "produce orders.events hello")
	logins := map[string][]string{
		"a token":   withToken,
		"variables": {withToken[0], withToken[1], "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"},
		"none":      withToken[:2],
	}
	for _, command := range []string{
		"produce orders.events x", "consume orders.events -e", "topic create orders.new", "topic trim orders.events --offset end", "group seek workers --to end",
	} {
		for login, environ := range logins {
			for _, flags := range []string{"-p 137", "-p 137 -u iggy -p iggy"} {
				r := run(strings.Fields(command+" "+flags), environ, "")
				if r.status == 0 || !strings.Contains(r.stderr, "for partitions write --partition") || strings.Contains(r.stdout+r.stderr, " 137") {
					t.Errorf("%s %s, with the login %s: %+v", command, flags, login, r)
				}
			}
		}
	}
	stored := must(t, withToken, "consume orders.events -e").stdout
	if stored != "hello\n" {
		t.Errorf("the topic has %q, want only its first message", stored)
	}
}
