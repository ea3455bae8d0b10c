package client

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestThePageShowsTheExamples(t *testing.T) {
	page, err := os.ReadFile("../docs/guides/go-client.md")
	noError(t, err)
	source, err := os.ReadFile("example_worker_test.go")
	noError(t, err)
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) < 3 {
		t.Errorf("the page has %d examples, want a producer, a worker and a test", len(blocks))
	}
	indent := regexp.MustCompile(`(?m)^\t+`)
	for _, block := range blocks {
		if !strings.Contains(indent.ReplaceAllString(string(source), ""), indent.ReplaceAllString(block[1], "")) {
			t.Errorf("example_worker_test.go lacks this code of the page:\n%s", block[1])
		}
	}
}
