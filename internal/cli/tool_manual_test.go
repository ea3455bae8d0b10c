package cli

import (
	"strings"
	"testing"
	"time"
)

func TestManualPages(t *testing.T) {
	pages := make(map[string]string)
	addManualPages(pages, &command{use: "topic", short: "Topics", subs: []*command{
		{use: "secret", hidden: true},
		{
			use: "make NAME", short: "Make one", long: ".galgo has <it> and *more*\n\n'a\\n'", example: "  a | b",
			flags: func(fs *flagSet) { fs.IntP("count", "c", 3, "how many") },
		},
	}}, "galgo ", time.Unix(0, 0))
	if group := pages["galgo-topic.1"]; len(pages) != 2 || strings.Contains(group, "secret") || !strings.Contains(group, `galgo\-topic\-make(1)`) {
		t.Errorf("want pages and links for the visible commands only, got %q", pages)
	}
	for _, want := range []string{
		`.TH GALGO-TOPIC-MAKE 1 1970-01-01 galgo`,
		`galgo\-topic\-make \- Make one`,
		`galgo topic make NAME [flags]`,
		`\&.galgo has <it> and *more*`,
		`\(aqa\en\(aq`,
		`\-c, \-\-count int` + "\nhow many (default 3)",
		".nf\n  a | b\n.fi",
	} {
		if page := pages["galgo-topic-make.1"]; !strings.Contains(page, want+"\n") {
			t.Errorf("no %q in\n%s", want, page)
		}
	}
}
