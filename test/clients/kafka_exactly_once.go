//go:build linux

package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var faultsFor = flag.Duration("faults", 0, "with -programs count, and those that switch over to a mirror: go on with the kills for this long")

// feed sends 100 numbered records a second until stop is called, which returns how many it has sent.
func (p *programRun) feed(record func(i int) *kgo.Record) (stop func() int) {
	c, sent := p.galgo.connect(), 0
	ctx, cancel := context.WithCancel(p.ctx)
	var feeding sync.WaitGroup
	feeding.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			c.Produce(p.ctx, record(sent), func(_ *kgo.Record, err error) {
				if err != nil {
					p.cancel(fmt.Errorf("send the input: %w", err))
				}
			})
			sent++
		}
	})
	p.cleanup(c.Close)
	return func() int {
		cancel()
		feeding.Wait()
		p.check(c.Flush(p.ctx))
		return sent
	}
}

// awaitOutput waits until the committed end of a topic has moved on by some offsets.
func (k *kafkaClient) awaitOutput(topic string, offsets int64) {
	first := int64(-1)
	k.run.eventually(topic+" gets more committed records", func() error {
		ends, err := k.admin.ListCommittedOffsets(k.run.ctx, topic)
		if err = cmp.Or(err, ends.Error()); err != nil {
			return err
		}
		sum := int64(0)
		for _, end := range ends[topic] {
			sum += end.Offset
		}
		if first < 0 {
			first = sum
		}
		if sum < first+offsets {
			return fmt.Errorf("it has got %d of %d", sum-first, offsets)
		}
		return nil
	})
}

// restartNode kills a node, half of the time the one that decides the transactions, and starts it again.
func (p *programRun) restartNode() {
	n := p.cluster.nodes[rand.IntN(len(p.cluster.nodes))]
	if len(p.cluster.nodes) > 1 && rand.IntN(2) == 0 {
		n = p.killCoordinator()
	}
	n.kill()
	time.Sleep(rand.N(2 * time.Second))
	p.startNodes(n)
}

func numberedLines(n int) (lines []string) {
	for i := range n {
		lines = append(lines, strconv.Itoa(i))
	}
	return lines
}

// awaitNumbers waits until a topic has each of the numbers below n exactly once.
func (p *programRun) awaitNumbers(topic string, n int) {
	p.eventually(topic+" has each number once", func() error {
		records, _, err := p.galgo.read(topic)
		values := make([]string, len(records))
		for i, r := range records {
			values[i] = string(r.Value)
		}
		return cmp.Or(err, sameLines(sorted(values), sorted(numberedLines(n))))
	})
}

// runCopier runs Kafka's TransactionalMessageCopier, which aborts at random, and kills it and the nodes in turn. It would exit
// at the end of its input, so that is longer than it gets.
func runCopier(p *programRun) {
	p.galgo.create("in", 2)
	p.galgo.create("out", 3)
	c, input := p.galgo.connect(), []*kgo.Record{}
	defer c.Close()
	for _, line := range numberedLines(100_000) {
		input = append(input, keyed("in", line, line))
	}
	p.check(c.ProduceSync(p.ctx, input...).FirstErr())
	start := func(i int) *process {
		return p.serve("copier", p.command(p.java("org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", p.galgo.bootstrap,
			"--input-topic", "in", "--input-partition", "-1", "--output-topic", "out", "--transactional-id", fmt.Sprint("copier-", i), "--consumer-group", "copiers",
			"--transaction-size", "10", "--transaction-timeout", "20000", "--enable-random-aborts", "--group-mode", "--use-group-metadata")...))
	}
	copiers := []*process{start(0), start(1)}
	const kills = 6
	for round := range kills {
		if p.galgo.awaitOutput("out", 200); round == 3 {
			copiers[0].kill()
			copiers[0] = start(0)
		} else {
			p.restartNode()
		}
	}
	for _, copier := range copiers {
		copier.kill()
	}
	var want []string
	p.eventually("the output is the input up to the group's offsets", func() error {
		offsets, err := p.galgo.admin.FetchOffsets(p.ctx, "copiers")
		output, _, readErr := p.galgo.read("out")
		var got []string
		for _, r := range output {
			got = append(got, string(r.Value))
		}
		want = nil
		for _, r := range input {
			if r.Offset < offsets["in"][r.Partition].At {
				want = append(want, string(r.Value))
			}
		}
		return cmp.Or(err, readErr, sameLines(sorted(got), sorted(want)))
	})
	p.report("%d records copied once each, through %d kills", len(want), kills+len(copiers))
}

const countedWords = 50

// runCount runs two instances of the Streams application of Count.java with exactly_once_v2, and kills them and the nodes.
// Its output must have every count of every word once, in order. An instance that fails ends the scenario.
func runCount(p *programRun) {
	p.galgo.create("words", 2)
	p.galgo.create("counts", 2)
	stop := p.feed(func(i int) *kgo.Record { return keyed("words", strconv.Itoa(i), fmt.Sprint("word-", i%countedWords)) })
	start := func(i int) *process {
		name := fmt.Sprint("count-", i)
		return p.serve(name, p.command(p.java("Count", p.write(name+".properties", append(prefixed("topic.", []string{"segment.ms=5000"}),
			"application.id=count", "bootstrap.servers="+p.galgo.bootstrap, "state.dir="+filepath.Join(p.dir, name), "processing.guarantee=exactly_once_v2",
			"statestore.cache.max.bytes=0", "commit.interval.ms=50", "session.timeout.ms=6000", "heartbeat.interval.ms=500")...))...))
	}
	instances, began, kills := []*process{start(0), start(1)}, time.Now(), [2]int{}
	for round := 0; round < 4 || time.Since(began) < *faultsFor; round++ {
		p.galgo.awaitOutput("counts", min(1000+int64(faultsFor.Seconds()), 4000))
		if kills[round%2]++; round%2 == 0 {
			p.restartNode()
		} else {
			i := rand.IntN(len(instances))
			instances[i].kill()
			instances[i] = start(i)
		}
	}
	sent := stop()
	p.eventually("every count is written once", func() error {
		records, _, err := p.galgo.read("counts")
		counts := map[string]int{}
		for _, r := range records {
			if counts[string(r.Key)]++; string(r.Value) != strconv.Itoa(counts[string(r.Key)]) {
				p.failf("count %d of %s is %s, at offset %d", counts[string(r.Key)], r.Key, r.Value, r.Offset)
			}
		}
		if err == nil && len(records) != sent {
			err = fmt.Errorf("%d of %d words are counted", len(records), sent)
		}
		return err
	})
	p.report("%d words counted exactly in %v, through %d kills of nodes and %d of instances", sent, time.Since(began).Round(time.Second), kills[0], kills[1])
}

// runExactSource runs a source of Connect that is required to be exactly-once, and kills its worker and the nodes.
func runExactSource(p *programRun) {
	p.galgo.create("lines", 1)
	w := p.startWorker("exactly.once.source.support=enabled")
	config, lines := w.sourceConfig(), numberedLines(60_000)
	config["exactly.once.support"], config["batch.size"] = "required", "100"
	w.appendLines(lines[:10_000]...)
	w.configure("source", config)
	for i, chunk := range slices.Collect(slices.Chunk(lines[10_000:], 10_000)) {
		w.awaitState("source", "RUNNING", 1)
		if w.appendLines(chunk...); i%2 == 0 {
			p.restartNode()
		} else {
			time.Sleep(rand.N(1500 * time.Millisecond)) // The source looks at its file once a second.
			w.process.kill()
			w.startProcess()
		}
	}
	p.awaitNumbers("lines", len(lines))
	p.report("%d lines written once each, through kills of the worker and of nodes", len(lines))
}

// runFlink runs the job of Copy.java. After each kill it resumes from the newest checkpoint, and commits that again.
func runFlink(p *programRun) {
	p.galgo.create("in", 2)
	p.galgo.create("out", 2)
	stop, checkpoints := p.feed(func(i int) *kgo.Record { return keyed("in", strconv.Itoa(i), strconv.Itoa(i)) }), filepath.Join(p.dir, "checkpoints")
	job := p.serve("flink", p.command(p.java("Copy", p.galgo.bootstrap, checkpoints)...))
	for range 2 {
		p.galgo.awaitOutput("out", 300)
		p.restartNode()
		p.galgo.awaitOutput("out", 300)
		job.kill()
		job = p.serve("flink", p.command(p.java("Copy", p.galgo.bootstrap, checkpoints, p.newestCheckpoint(checkpoints))...))
	}
	sent := stop()
	p.awaitNumbers("out", sent)
	ids, err := p.galgo.admin.ListTransactions(p.ctx, nil, nil)
	p.check(err)
	p.report("%d records copied once each under %d transactional ids, through kills of the job and of nodes", sent, len(ids))
}

func (p *programRun) newestCheckpoint(dir string) (newest string) {
	files, err := filepath.Glob(filepath.Join(dir, "*", "chk-*", "_metadata"))
	p.check(err)
	var at time.Time
	for _, name := range files {
		info, err := os.Stat(name)
		if p.check(err); info.ModTime().After(at) {
			newest, at = filepath.Dir(name), info.ModTime()
		}
	}
	return newest
}
