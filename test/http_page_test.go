//go:build linux

package test

import (
	"os"
	"strings"
	"testing"
)

// Every example of docs/guides/http.md runs, and none is refused.
func TestExamplesOfHTTP(t *testing.T) {
	t.Parallel()
	needOnPath(t, "TEST_PAGES", "bash", "curl", "jq")
	address := freeAddress(t)
	s := newServer(t, "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+address)
	s.start()
	s.dial() // signs in when all listeners are open
	p := readPage(t, "docs/guides/http.md")
	for i := range p {
		p[i].Text = strings.NewReplacer("localhost:3000", address, "127.0.0.1:3000", address, "curl ", "curl -sS --fail-with-body ").Replace(p[i].Text)
	}
	printed, err := p.run(t, pageShell{dir: t.TempDir(), env: []string{"PATH=" + os.Getenv("PATH")}})
	if err != nil {
		t.Fatal(err)
	}
	for heading, want := range map[string]string{
		"Streams and topics": `"partition_count":3`, "Send": `"count":2`, "Read": `"text":"hello"`, "Search": `"name": "Ada"`,
		"Events": `data: {"partition"`, "Consumer groups": `"lag":12`, "The server": `"quorum":true`,
	} {
		if !strings.Contains(printed[heading], want) {
			t.Errorf("%s: no %s in\n%s", heading, want, printed[heading])
		}
	}
}
