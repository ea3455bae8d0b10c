package cli

import (
	"strings"
	"testing"
)

func TestTokenDeleteSaysWhatEndsAndWhatStays(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	asParent := "--token " + strings.TrimSpace(must(t, environ, "token create parent").stdout)
	must(t, environ, asParent+" token create named")
	must(t, environ, asParent+" token create unnamed")
	must(t, environ, "token create other")
	wantExit(t, environ, "token delete parent named", ExitOK, "ended too: unnamed.", "stay: other.")
	wantExit(t, environ, "token delete named", ExitNotFound)
}
