//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/sys/freeport"
	"galgo/internal/testutil/markdown"
)

const movingPage = "docs/guides/mirrormaker.md"

var movedTopics = []string{"orders", "shop.customers"}

// move runs the commands of movingPage in one shell, a section at a time, and plays the applications in between.
type move struct {
	*programRun
	kafka    *kafkaClient
	blocks   []markdown.Block
	unused   map[string]bool // headings
	shell    *process
	input    io.Writer
	commands int
	sent     int
}

// runMovingPage copies from Kafka into galgo with MirrorMaker 2, and back.
func runMovingPage(p *programRun) {
	m := &move{programRun: p, kafka: p.startKafka()}
	m.kafka.create("orders", 2, "retention.ms=-1")
	m.kafka.create("shop.customers", 2, "cleanup.policy=compact")
	m.produce(m.kafka)
	m.consume(m.kafka, "audit") // which then lags
	m.produceTransactions()
	m.consume(m.kafka, "billing")
	m.startShell()
	m.section("Prepare")
	m.section("Copy")
	m.awaitCopy(m.kafka, p.galgo)

	added, err := m.kafka.admin.CreatePartitions(p.ctx, 2, "orders")
	p.check(err)
	p.check(added.Error())
	m.produce(m.kafka)
	m.consume(m.kafka, "billing")
	m.awaitCopy(m.kafka, p.galgo)
	m.changeConfig()

	m.run(`kill "$mirror"; wait "$mirror" || true`)
	m.produce(m.kafka)
	m.consume(m.kafka, "billing")
	m.section("Copy")
	p.report("%d records are equal in galgo, after transactions, new partitions, a new config and a restart of MirrorMaker", m.awaitCopy(m.kafka, p.galgo))
	m.compare()
	m.section("Switch over")

	m.produce(p.galgo)
	m.consume(p.galgo, "billing")
	p.galgo.alter("shop.customers", compactSoon...)
	kept, written := p.galgo.awaitCompaction("shop.customers")
	m.section("Go back")
	p.report("%d records are equal in Kafka again, with the %d that compaction has left of %d", m.awaitCopy(p.galgo, m.kafka), kept, written)
	m.compare()
	if len(m.unused) > 0 {
		p.failf("these sections of %s were not run: %v", movingPage, m.unused)
	}
}

// startKafka starts one broker of Apache Kafka.
func (p *programRun) startKafka(settings ...string) *kafkaClient {
	broker, properties := p.formatKafka(settings...)
	p.serve("broker", p.command(p.java("kafka.Kafka", properties)...)).await("Kafka has started", "Kafka Server started")
	return p.dial([]string{broker})
}

// formatKafka returns the address and the file of settings of a new broker.
func (p *programRun) formatKafka(settings ...string) (broker, properties string) {
	broker, controller := freeport.Loopback(p.freePort()), freeport.Loopback(p.freePort())
	properties = p.write("broker.properties",
		"process.roles=broker,controller", "node.id=0", "log.dirs="+filepath.Join(p.dir, "kafka"),
		"listeners=PLAINTEXT://"+broker+",CONTROLLER://"+controller, "controller.listener.names=CONTROLLER", "controller.quorum.voters=0@"+controller,
		"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1",
		"log.cleaner.dedupe.buffer.size=8388608", strings.Join(settings, "\n"))
	p.execute("format", p.command(p.java("kafka.tools.StorageTool", "format", "--config", properties, "--cluster-id", "Z2FsZ28tbW92aW5nLXRlcw")...))
	return broker, properties
}

// mirrorOverrides are added to the page's configuration, because the test's Kafka has one broker, and to save time.
var mirrorOverrides = []string{
	"replication.factor=1", "checkpoints.topic.replication.factor=1", "offset-syncs.topic.replication.factor=1", "heartbeats.topic.replication.factor=1",
	"config.storage.replication.factor=1", "offset.storage.replication.factor=1", "status.storage.replication.factor=1",
	"refresh.topics.interval.seconds=1", "refresh.groups.interval.seconds=1", "emit.checkpoints.interval.seconds=1", "sync.group.offsets.interval.seconds=1",
	"sync.topic.configs.interval.seconds=1", "kafka.offset.flush.interval.ms=500", "galgo.offset.flush.interval.ms=500",
}

// startShell starts a shell with the variables that the page asks for. Kafka's scripts are not in its Maven artifacts,
// so it gets others that run the same classes.
func (m *move) startShell() {
	text, err := os.ReadFile(movingPage)
	m.check(err)
	m.blocks, m.unused = markdown.ShellBlocks(string(text)), map[string]bool{}
	for _, b := range m.blocks {
		m.unused[b.Heading] = true
	}
	script := func(name, class string, before ...string) {
		run := "exec '" + strings.Join(m.java(class), "' '") + `' "$@"`
		m.check(os.Chmod(m.write("bin/"+name, slices.Concat([]string{"#!/bin/sh -e"}, before, []string{run})...), 0o700))
	}
	script("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand")
	script("kafka-consumer-groups.sh", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand")
	script("kafka-console-consumer.sh", "org.apache.kafka.tools.consumer.ConsoleConsumer")
	m.write("overrides", mirrorOverrides...)
	script("connect-mirror-maker.sh", "org.apache.kafka.connect.mirror.MirrorMaker", `cat "$1" overrides > "$1.test"`, `set -- "$1.test"`)
	m.check(os.Symlink(m.cluster.program, filepath.Join(m.dir, "bin/galgo")))

	cmd := m.command("bash", "-euo", "pipefail")
	cmd.Env = append(m.galgoEnv(), "PATH="+filepath.Join(m.dir, "bin")+":"+os.Getenv("PATH"),
		"KAFKA="+m.kafka.bootstrap, "GALGO="+m.galgo.bootstrap, "TOPICS="+strings.Join(movedTopics, ","), "PASSWORD=mirror-secret")
	m.input, err = cmd.StdinPipe()
	m.check(err)
	m.shell = m.serve("shell", cmd)
}

// run waits until the shell has run some commands, and returns what they have printed.
func (m *move) run(commands string) string {
	m.commands++
	before, mark := len(m.shell.output()), fmt.Sprintf("=== end of part %d\n", m.commands)
	_, err := fmt.Fprintf(m.input, "{\n%s\n} < /dev/null; printf '%s'\n", commands, mark)
	m.check(err)
	m.shell.await("the shell has run "+commands, mark)
	return m.shell.output()[before:]
}

func (m *move) section(heading string) (output string) {
	if !slices.ContainsFunc(m.blocks, func(b markdown.Block) bool { return b.Heading == heading }) {
		m.failf("%s has no commands under %q", movingPage, heading)
	}
	for _, b := range m.blocks {
		if b.Heading == heading {
			output += m.run(b.Text)
		}
	}
	delete(m.unused, heading)
	return output
}

// compare runs the page's check, which must have seen every record. It would also find two empty files equal.
func (m *move) compare() {
	output := m.section("Check")
	records, _, err := m.kafka.read("orders")
	m.check(err)
	if want := fmt.Sprintf("equal: %d lines", len(records)); !strings.Contains(output, want) {
		m.failf("the check has not printed %q", want)
	}
}

// produce sends records of all kinds to both topics.
func (m *move) produce(to *kafkaClient) {
	var records []*kgo.Record
	for range 500 {
		m.sent++
		n := m.sent
		r := keyed("orders", fmt.Sprint("order-", n), fmt.Sprint("value-", n))
		r.Timestamp = time.Now().AddDate(-n%7, 0, 0)
		switch n % 5 {
		case 0:
			r.Value = nil
		case 1:
			r.Value = []byte{}
		case 2:
			r.Key = nil
		case 3:
			r.Headers = []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "null"}, {Key: "a", Value: []byte("2")}, {Key: "empty", Value: []byte{}}}
		}
		customer := keyed("shop.customers", fmt.Sprint("customer-", n%50), fmt.Sprint("value-", n))
		if n%7 == 0 {
			customer.Value = nil
		}
		records = append(records, r, customer)
	}
	to.send(records...)
}

// produceTransactions aborts a transaction in Kafka, and commits one.
func (m *move) produceTransactions() {
	c := m.kafka.connect(kgo.TransactionalID("orders"))
	defer c.Close()
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		var records []*kgo.Record
		for i := range 20 {
			records = append(records, keyed("orders", fmt.Sprint("transaction-", i), fmt.Sprint(commit)))
		}
		m.check(c.BeginTransaction())
		m.check(c.ProduceSync(m.ctx, records...).FirstErr())
		m.check(c.EndTransaction(m.ctx, commit))
	}
}

// changeConfig changes a config in Kafka, and waits until galgo has it. MirrorMaker's log cannot tell, because it
// also warns of changes that succeed.
func (m *move) changeConfig() {
	const name, value = "retention.bytes", "5000000000"
	m.kafka.alter("orders", name+"="+value)
	m.eventually("galgo has the new "+name, func() error {
		topics, err := m.galgo.admin.DescribeTopicConfigs(m.ctx, "orders")
		if err == nil && !slices.ContainsFunc(topics[0].Configs, func(c kadm.Config) bool { return c.Key == name && c.MaybeValue() == value }) {
			err = fmt.Errorf("it is not %s", value)
		}
		return err
	})
}

// consume commits the ends of the topics for a group.
func (m *move) consume(at *kafkaClient, group string) {
	m.eventually("the group "+group+" can commit", func() error {
		ends, err := at.ends(movedTopics...)
		if err != nil {
			return err
		}
		return at.admin.CommitAllOffsets(m.ctx, group, ends.Offsets())
	})
}

// awaitCopy waits until the target has the records of the source and billing is at their end, and returns their number.
// The group audit must not be ahead of where it is in the source.
func (m *move) awaitCopy(source, target *kafkaClient) (n int) {
	for _, topic := range movedTopics {
		want, _, err := source.read(topic)
		m.check(err)
		var got []*kgo.Record
		m.eventually(topic+" is copied", func() (err error) {
			got, _, err = target.read(topic)
			return cmp.Or(err, sameLines(contents(got), contents(want)))
		})
		target.awaitCommits("billing", topic)

		atSource, atTarget := m.commits(source, "audit"), m.commits(target, "audit")
		for i, r := range want {
			if r.Offset >= atSource[topic][r.Partition].At && got[i].Offset < atTarget[topic][r.Partition].At {
				m.failf("the group audit would skip offset %d of partition %d of %s", r.Offset, r.Partition, topic)
			}
		}
		n += len(want)
	}
	return n
}

func (m *move) commits(at *kafkaClient, group string) kadm.Offsets {
	commits, err := at.admin.FetchOffsets(m.ctx, group)
	m.check(err)
	return commits.Offsets()
}

// contents returns all that a copy must keep of each record. It tells null from empty.
func contents(records []*kgo.Record) (lines []string) {
	for _, r := range records {
		lines = append(lines, fmt.Sprintf("%d %d %#v %#v %#v", r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Value, append([]kgo.RecordHeader{}, r.Headers...)))
	}
	return lines
}
