//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const linesPerRound = 250

// runConnect runs a file source, a file sink and Debezium. It kills the worker after few passes over its topics and
// after many, and then one node and all three. Nothing may be lost or repeated.
func runConnect(p *programRun) {
	db := p.startDatabase()
	w := p.startWorker()
	w.configure("sink", w.sinkConfig())
	w.configure("database", db.connectorConfig())
	db.awaitChanges(w)
	feed := func() {
		w.appendNumbers(linesPerRound)
		db.change()
	}
	verify := func() {
		w.awaitSink(w.lines)
		w.awaitStoredOffsets()
		db.awaitChanges(w)
		for _, connector := range []string{"source", "sink", "database"} {
			w.awaitState(connector, "RUNNING", 1)
		}
	}
	round, keptFirst := 0, 0
	for _, rounds := range []int{2, 16} {
		var kept int
		var written int64
		for ; round < rounds; round++ {
			feed()
			// A new config adds records to all three topics of the worker, and the new task reads its offset back.
			config := w.sourceConfig()
			config["batch.size"] = fmt.Sprint(1000 + round)
			w.configure("source", config)
			verify()
			kept, written = w.awaitCompaction()
		}
		if keptFirst = cmp.Or(keptFirst, kept); kept != keptFirst {
			p.failf("the worker's topics have grown from %d to %d records", keptFirst, kept)
		}
		w.process.kill()
		began := time.Now()
		w.startProcess()
		healthy := time.Since(began)
		feed()
		verify()
		p.report("after %d rounds, the worker's topics had %d of %d records ever written; it was healthy %.1f s after a kill", rounds, kept, written, healthy.Seconds())
	}

	feed()
	killed := p.killCoordinator()
	verify()
	p.startNodes(killed)

	feed()
	for _, n := range p.cluster.nodes {
		n.kill()
	}
	p.startNodes(p.cluster.nodes...)
	verify()
	p.report("after kills of one node and of all, the sink has each of %d lines once, and Debezium's topic each of %d changes", len(w.lines), len(db.changes))
}

// awaitCompaction returns how many records the worker reads at a start, and how many it has ever written.
func (w *worker) awaitCompaction() (kept int, written int64) {
	for _, topic := range workerTopics {
		k, n := w.galgo.awaitCompaction(topic)
		kept, written = kept+k, written+n
	}
	return kept, written
}

// runConnectWithFewRights runs a worker as a user with rights on one stream, and changes its connectors' offsets.
func runConnectWithFewRights(p *programRun) {
	for _, args := range [][]string{
		{"stream", "create", "kafka"},
		{"user", "create", "connect", "connect-secret"},
		{"user", "grant", "connect", "manage_topics,read_topics,poll_messages,send_messages", "kafka"},
	} {
		cmd := p.command(append([]string{p.cluster.program}, args...)...)
		cmd.Env = p.galgoEnv()
		p.execute("galgo", cmd)
	}
	login := []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="connect" password="connect-secret";`,
	}
	w := p.startWorker(slices.Concat(login, prefixed("producer.", login), prefixed("consumer.", login), prefixed("admin.", login))...)
	good := w.appendNumbers(100)
	w.appendLines("{no-json")
	good = append(good, w.appendNumbers(100)...)

	source, sink := w.sourceConfig(), w.sinkConfig()
	maps.Copy(source, object{"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "-1"})
	maps.Copy(sink, object{
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false", "errors.tolerance": "all",
		"errors.deadletterqueue.topic.name": "dead", "errors.deadletterqueue.context.headers.enable": "true",
	})
	w.configure("source", source)
	p.galgo.awaitValues("lines", w.lines)
	w.configure("sink", sink)
	w.awaitSink(good)
	w.awaitStoredOffsets()
	p.galgo.awaitValues("dead", []string{"{no-json"})
	dead, _, err := p.galgo.read("dead")
	p.check(err)
	if !slices.ContainsFunc(dead[0].Headers, func(h kgo.RecordHeader) bool { return h.Key == "__connect.errors.offset" && string(h.Value) == "100" }) {
		p.failf("the dead letter does not name offset 100: %q", dead[0].Headers)
	}

	w.changeOffsets("sink", "PATCH", object{"offsets": []object{
		{"partition": object{"kafka_topic": "lines", "kafka_partition": 0}, "offset": object{"kafka_offset": 151}},
	}})
	want := slices.Concat(good, good[150:])
	w.awaitSink(want)
	w.changeOffsets("sink", "DELETE", nil)
	w.awaitSink(slices.Concat(want, good))
	w.changeOffsets("source", "DELETE", nil)
	w.awaitSink(slices.Concat(want, good, good))
	p.report("the source created its topic, the dead letter has its context, and offsets were read, altered and deleted")
}

// changeOffsets stops a connector for a request that changes its offsets.
func (w *worker) changeOffsets(connector, method string, body object) {
	path := "/connectors/" + connector
	w.call("PUT", path+"/stop", nil)
	w.awaitState(connector, "STOPPED", 0)
	w.call(method, path+"/offsets", body)
	w.call("PUT", path+"/resume", nil)
}
