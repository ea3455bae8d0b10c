//go:build linux

package test

import (
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// Every line of docs/operate/day-of-the-fire.md runs as it stands.
func TestDayOfTheFire(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needOnPath(t, "TEST_PAGES", "bash")
	p := readPage(t, "docs/operate/day-of-the-fire.md")
	printed, err := p.run(t, shellWithGalgo(t))
	if err != nil {
		t.Fatal(err)
	}
	p.checkOutput(t, printed)
	for heading, texts := range map[string][]string{
		"A topic was deleted": {"delete topic", "Restored the topic shop.orders", "Retention is paused"},
		"Check the topic":     {"order-1\norder-2\norder-3\n", "Resumed the retention of 1 topic"},
		"The cluster is lost": {"Restored everything"},
		"Check the cluster":   {"order-3\n", "Resumed the retention of 1 topic"},
	} {
		for _, text := range texts {
			if !strings.Contains(printed[heading], text) {
				t.Errorf("no %q under %q:\n%s", text, heading, printed[heading])
			}
		}
	}
	if after := printed["Check the cluster"]; strings.Contains(after, "order-2") {
		t.Errorf("the group has lost its offset in one of the restores:\n%s", after)
	}
}
