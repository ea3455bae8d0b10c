//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// The programs of these clients run in rounds until they are killed. In round N, from 0, they add the field fNx to a schema of
// each format, write and read a value, and print "schema SUBJECT N ID". Then they print "round N done".
var (
	pythonSerializers = &published{
		language: "confluent-serializers", version: "2.16.2", kafka: "python",
		build: [][]string{{"python3", "-m", "venv", "."}, {"bin/pip", "install", "--quiet", "confluent-kafka[avro,json,protobuf]==CLIENT_VERSION"}},
	}
	nodeSerializers = &published{
		language: "confluent-schemaregistry", version: "1.10.1", kafka: "node",
		build: [][]string{{"npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "@confluentinc/schemaregistry@CLIENT_VERSION"}},
	}
)

// converterVariable names a directory with the jars of Confluent's Avro converter, which Maven Central lacks.
const converterVariable = "TEST_AVRO_CONVERTER"

// registryKills is how often the scenario kills the primary of a cluster.
const registryKills = 3

// registryClient is a client that evolves schemas.
type registryClient struct {
	progress func()        // waits until it has begun and finished a round
	output   func() string // has its lines about schemas
}

func runRegistry(p *programRun, nodes int) {
	p.check(pythonSerializers.install(p.ctx, p.runner.cache))
	p.check(nodeSerializers.install(p.ctx, p.runner.cache))
	p.startSite(nodes)
	var urls []string
	for _, n := range p.cluster.nodes {
		urls = append(urls, "http://"+n.registry)
	}
	all, python := strings.Join(urls, ","), pythonSerializers.dir
	p.galgo.create("python", 1)
	clients := []registryClient{franzSerializer(p, urls)}
	if dir := os.Getenv(converterVariable); dir != "" {
		clients = append(clients, startConverter(p, dir, urls))
	} else {
		p.report("Connect's converter is not tested, because %s is not set", converterVariable)
	}
	clients = append(clients, startSerializers(p, "node", "node", filepath.Join(nodeSerializers.dir, "serializers.js"), all),
		startSerializers(p, "python", filepath.Join(python, "bin/python"), filepath.Join(python, "serializers.py"), all, p.galgo.bootstrap))
	progress := func() {
		for _, c := range clients {
			c.progress()
		}
	}
	progress()
	for i := 0; i < registryKills && nodes > 1; i++ {
		killed := p.killCoordinator()
		progress()
		p.startNodes(killed)
	}
	progress()
	var lines []string
	for _, c := range clients {
		lines = slices.AppendSeq(lines, strings.Lines(c.output()))
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "schema ") || !strings.HasSuffix(line, "\n") })
	lines = slices.Compact(lines)
	for _, url := range urls {
		checkVersions(p, dialRegistry(p, url), lines)
	}
	p.report("each node has the %d versions of %d clients", len(lines), len(clients))
}

func dialRegistry(p *programRun, urls ...string) *sr.Client {
	c, err := sr.NewClient(sr.URLs(urls...), sr.BasicAuth("iggy", "iggy"))
	p.check(err)
	return c
}

// checkVersions fails if a version is lost or doubled, or has another id than its client was told.
func checkVersions(p *programRun, c *sr.Client, lines []string) {
	for _, line := range lines {
		var subject string
		var round, id int
		_, err := fmt.Sscanf(line, "schema %s %d %d", &subject, &round, &id)
		p.check(err)
		got, err := c.SchemaByVersion(p.ctx, subject, round+1)
		if err != nil || got.ID != id || !strings.Contains(got.Schema.Schema, fmt.Sprintf("f%dx", round)) {
			p.failf("after %q, the registry has %+v, %v", line, got, err)
		}
	}
}

func startSerializers(p *programRun, name string, args ...string) registryClient {
	program := p.serve(name, p.command(args...))
	return registryClient{output: program.output, progress: func() {
		program.await(name+" has finished a round", fmt.Sprintf("round %d done", strings.Count(program.output(), " done\n")+1))
	}}
}

func franzSerializer(p *programRun, urls []string) registryClient {
	var output strings.Builder
	c, round := dialRegistry(p, urls...), 0
	return registryClient{output: output.String, progress: func() {
		schema := sr.Schema{Schema: fmt.Sprintf(`{"type":"record","name":"Franz","fields":[{"name":"f%dx","type":"int","default":0}]}`, round)}
		var made sr.SubjectSchema
		p.eventually("franz-go has registered a schema", func() (err error) { // It leaves retries to its caller.
			made, err = c.CreateSchema(p.ctx, "franz-value", schema)
			return err
		})
		fmt.Fprintln(&output, "schema franz-value", round, made.ID)
		round++
	}}
}

// startConverter copies lines through a topic in Avro. In each round the source adds another field, and the sink drops it.
func startConverter(p *programRun, jars string, urls []string) registryClient {
	p.classpath += ":" + jars + "/*"
	var settings []string
	for _, topic := range []string{"config", "offset", "status"} {
		settings = append(settings, topic+".storage.replication.factor=-1")
	}
	w := p.startWorker(append(settings, "value.converter=io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url="+strings.Join(urls, ","),
		"value.converter.basic.auth.credentials.source=USER_INFO", "value.converter.basic.auth.user.info=iggy:iggy")...)
	const transforms = "org.apache.kafka.connect.transforms."
	source, sink := w.sourceConfig(), w.sinkConfig()
	source["transforms"], source["transforms.wrap.type"], source["transforms.wrap.field"] = "wrap,add", transforms+"HoistField$Value", "line"
	source["transforms.add.type"] = transforms + "InsertField$Value"
	sink["transforms"], sink["transforms.unwrap.type"], sink["transforms.unwrap.field"] = "unwrap", transforms+"ExtractField$Value", "line"
	p.galgo.create("lines", 1)
	w.configure("sink", sink)
	var output strings.Builder
	return registryClient{output: output.String, progress: func() {
		round := len(w.lines)
		source["transforms.add.topic.field"] = fmt.Sprintf("f%dx", round)
		w.appendNumbers(1)
		w.configure("source", source)
		w.call("PUT", "/connectors/source/resume", nil)
		w.awaitSink(w.lines)
		w.awaitStoredOffsets()
		w.call("PUT", "/connectors/source/stop", nil) // Otherwise this task could send the next line.
		w.awaitState("source", "STOPPED", 0)
		records, _, err := p.galgo.read("lines")
		p.check(err)
		id, _, err := new(sr.ConfluentHeader).DecodeID(records[round].Value)
		p.check(err)
		fmt.Fprintln(&output, "schema lines-value", round, id)
	}}
}
