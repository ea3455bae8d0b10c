package cli

import (
	"strings"
	"testing"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestDeletingATokenNamesItsSuccessor(t *testing.T) {
	t.Parallel()
	n := apitest.Start(t)
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	create := func(as, name string) string {
		return "--token=" + strings.TrimSpace(must(t, environ, as+"token create "+name).stdout) + " "
	}
	asFirst := create("", "first")
	asOld := create(asFirst, "old")
	asNew, asOther := create(asOld, "fresh"), create(asOld, "other")
	wantExit(t, environ, asNew+"token delete old", ExitOK, "Token fresh, which it has made, takes its place", "galgo token delete")
	wantExit(t, environ, asOther+"token list", ExitDenied)
	wantExit(t, environ, asNew+"token delete first", ExitOK, "Token fresh, which")
	create(asNew, "last")
	if said := must(t, environ, "token delete fresh").stderr; strings.Contains(said, "its place") || !strings.Contains(said, "ended too: last") {
		t.Errorf("a deletion with the password says %q", said)
	}
	if records := must(t, environ, "audit").stdout; strings.Count(records, "replace token") != 2 || strings.Count(records, `successor="fresh"`) != 2 {
		t.Errorf("the audit log is %s", records)
	}
}

func TestALeakedTokenThatDeletesItselfEndsThatOfTheThief(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	asLeaked := "--token=" + strings.TrimSpace(must(t, environ, "token create ci").stdout)
	asThief := "--token=" + strings.TrimSpace(must(t, environ, asLeaked+" token create mine").stdout)
	said := must(t, environ, asLeaked+" token delete ci").stderr
	if strings.Contains(said, "its place") || !strings.Contains(said, "ended too: mine") {
		t.Errorf("the deletion says %q", said)
	}
	wantExit(t, environ, asThief+" token list", ExitDenied)
}
