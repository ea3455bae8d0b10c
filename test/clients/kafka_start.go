//go:build linux

package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/sys/freeport"
)

// runStartBenchmark measures what a test suite pays for a new server, in turns with galgo dev and with Kafka. Kafka has the
// settings and the JVM flags for a quick start, and its directory is formatted before the time begins.
func runStartBenchmark(p *programRun) {
	for range 5 {
		address := freeport.Loopback(p.freePort())
		own := p.measureStart("galgo", address, p.runner.galgo, "dev", "--free-ports", "--set", "kafka.address="+address)
		address, properties := p.formatKafka()
		peer := p.measureStart("kafka", address, p.java("kafka.Kafka", properties)...)
		p.check(os.RemoveAll(filepath.Join(p.dir, "kafka")))
		p.report("Kafka takes %.0f times as long", peer.Seconds()/own.Seconds())
	}
}

// measureStart returns the time from the start of a server until a group has read a record of a new topic.
func (p *programRun) measureStart(name, address string, args ...string) time.Duration {
	const pause = 10 * time.Millisecond // The client's own pauses are longer than the start of galgo.
	cmd, began := p.command(args...), time.Now()
	cmd.Env = append(envWithoutSettings(), "TMPDIR="+p.dir)
	server := p.serve(name, cmd)
	defer server.kill()
	for ; ; time.Sleep(pause) {
		p.check(p.ctx.Err())
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			break
		}
	}
	k := &kafkaClient{run: p, options: []kgo.Opt{
		kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(pause), kgo.RequestRetries(10_000),
		kgo.RetryBackoffFn(func(int) time.Duration { return pause }),
	}}
	k.send(keyed("first", "key", "value"))
	member := k.connect(kgo.ConsumeTopics("first"), kgo.ConsumerGroup("first"))
	defer member.Close()
	for member.PollFetches(p.ctx).NumRecords() == 0 {
		p.check(p.ctx.Err())
	}
	took := time.Since(began)
	p.report("%s: %.3f s, %.0f MiB of memory, %.1f MB written", name, took.Seconds(), server.counter("status", "VmHWM")/1024, server.counter("io", "write_bytes")/1e6)
	return took
}

// counter reads a number from a file of the process in /proc.
func (c *process) counter(file, name string) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", c.cmd.Process.Pid, file))
	c.run.check(err)
	found := regexp.MustCompile(`(?m)^` + name + `:\s*(\d+)`).FindSubmatch(text)
	if found == nil {
		c.run.failf("the file %s of a process has no %s", file, name)
	}
	n, err := strconv.ParseFloat(string(found[1]), 64)
	c.run.check(err)
	return n
}
