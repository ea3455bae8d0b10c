//go:build linux

package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var testerCounts = regexp.MustCompile(`(\d+) rows of data produced, (\d+) rows of data consumed`)

// runCompactionTester runs Kafka's LogCompactionTester once for each codec, all at the same time. It compares the last
// value of each key that it has sent with what it reads.
func runCompactionTester(p *programRun) {
	codecs := []string{"none", "gzip", "snappy", "lz4", "zstd"}
	var testers []*process
	for _, codec := range codecs {
		testers = append(testers, p.start("tester-"+codec, p.command(p.java("kafka.tools.LogCompactionTester",
			"--bootstrap-server", p.galgo.bootstrap, "--compression-type", codec,
			"--messages", "200000", "--duplicates", "10", "--percent-deletes", "10", "--sleep", "10")...), true)) // seconds, although its help says ms
	}
	// The tester chooses the name of its topic and sets only the policy. With the default size it would never fill a segment.
	altered := map[string]bool{}
	p.eventually("each tester has created its topic", func() error {
		topics, err := p.galgo.topics("log-cleaner-test")
		for _, topic := range topics {
			if !altered[topic] {
				p.galgo.alter(topic, "segment.ms=500", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=3000")
				altered[topic] = true
			}
		}
		if err == nil && len(altered) < len(codecs) {
			err = fmt.Errorf("there are %d topics", len(altered))
		}
		return err
	})
	for i, tester := range testers {
		output := tester.wait()
		counts := testerCounts.FindStringSubmatch(output)
		if counts == nil || !strings.Contains(output, "Data verification is completed") {
			p.check(tester.failure())
		}
		// The tester also passes if nothing was compacted.
		produced, _ := strconv.Atoi(counts[1])
		if consumed, _ := strconv.Atoi(counts[2]); consumed > produced/5 {
			p.failf("%s: %s, but only a tenth of the rows have a key of their own", codecs[i], counts[0])
		}
		p.report("%s: %s, verified", codecs[i], counts[0])
	}
}
