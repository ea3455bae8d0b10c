//go:build linux

package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/client"
	"galgo/internal/sys/freeport"
)

// mirrorName is the one mirror of a scenario.
const mirrorName = "old"

// site returns a part of the scenario with its own directory and cluster.
func (p *programRun) site(name string) *programRun {
	s := &programRun{name: p.name, runner: p.runner, ctx: p.ctx, cancel: p.cancel, dir: filepath.Join(p.dir, name), classpath: p.classpath}
	p.check(os.MkdirAll(s.dir, 0o755))
	p.cleanup(s.end)
	return s
}

// startSite starts a cluster with a secret.
func (p *programRun) startSite(nodes int) {
	p.startCluster(nodes, "sasl", "GALGO_KAFKA_ANONYMOUS_USER=iggy", "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=1s",
		"GALGO_CLUSTER_AUTH_ENABLED=true", "GALGO_CLUSTER_AUTH_SHARED_SECRET="+rand.Text()+rand.Text())
	p.galgo = p.dialGalgo()
}

// kafkaNode is a broker and controller of kafkaBroker's version.
type kafkaNode struct {
	*process
	site       *programRun
	properties string
}

func (n *kafkaNode) launch() {
	n.process = n.site.serve("broker", n.site.command(n.site.java("kafka.Kafka", n.properties)...))
}

func (n *kafkaNode) awaitStart() { n.await("Kafka has started", "Kafka Server started") }

// startKafkaCluster starts three nodes that notice a failure within seconds.
func (p *programRun) startKafkaCluster() (_ *kafkaClient, nodes []*kafkaNode) {
	p.check(kafkaBroker.installOnce(p.ctx, p.runner.cache))
	var brokers, controllers, voters []string
	for i := range 3 {
		brokers, controllers = append(brokers, freeport.Loopback(p.freePort())), append(controllers, freeport.Loopback(p.freePort()))
		voters = append(voters, fmt.Sprint(i, "@", controllers[i]))
	}
	for i := range brokers {
		n := &kafkaNode{site: p.site(fmt.Sprint("kafka-", i))}
		n.site.classpath = kafkaBroker.classpath()
		_, n.properties = n.site.formatKafka(fmt.Sprint("node.id=", i), "listeners=PLAINTEXT://"+brokers[i]+",CONTROLLER://"+controllers[i],
			"controller.quorum.voters="+strings.Join(voters, ","), "default.replication.factor=3", "min.insync.replicas=2",
			"offsets.topic.replication.factor=3", "offsets.topic.num.partitions=3", "transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2",
			"broker.session.timeout.ms=6000", "broker.heartbeat.interval.ms=1000", "unclean.leader.election.interval.ms=1000", "log.cleaner.backoff.ms=5000",
			"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000", "num.io.threads=2", "num.network.threads=1", "background.threads=2")
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.launch()
	}
	for _, n := range nodes {
		n.awaitStart()
	}
	return p.dial(brokers), nodes
}

// startMirrorCommand starts galgo mirror VERB.
func (p *programRun) startMirrorCommand(verb string, flags ...string) *process {
	cmd := p.command(append([]string{p.runner.galgo, "mirror", verb, mirrorName}, flags...)...)
	cmd.Env = p.galgoEnv()
	return p.start(verb, cmd, true)
}

// mirror returns the output of a command that must succeed.
func (p *programRun) mirror(verb string, flags ...string) string {
	return p.startMirrorCommand(verb, flags...).wait()
}

// mirrorRefuses runs a command that must fail with a text.
func (p *programRun) mirrorRefuses(text, verb string, flags ...string) {
	c := p.startMirrorCommand(verb, flags...)
	if c.awaitEnd(); c.status == nil || !strings.Contains(c.output(), text) {
		p.failf("want a failure with %q, but %w", text, c.failure())
	}
}

func (p *programRun) awaitMirror(what string, holds func(client.Mirror) bool) (m client.Mirror) {
	p.eventually(what, func() (err error) {
		if m, err = p.cluster.own.Admin().Mirror(p.ctx, mirrorName); err == nil && !holds(m) {
			err = fmt.Errorf("it is %s, and complete as of %v: %q %+v %+v", m.State, m.CompleteAt, m.Delays, m.Topics, m.Omissions)
		}
		return err
	})
	return m
}

// awaitComplete waits until the mirror claims to have all that the source has now.
func (p *programRun) awaitComplete() {
	now := time.Now()
	p.awaitMirror("the mirror is complete", func(m client.Mirror) bool { return m.CompleteAt.After(now) })
}

// records returns the committed records of a topic as lines, with their offsets. Of a compacted topic it returns the last of each key.
func (k *kafkaClient) records(topic string) (lines []string) {
	all := k.mustRead(topic)
	if slices.Contains(compactedTopics, topic) {
		all = lastOfEachKey(all)
	}
	for _, r := range all {
		lines = append(lines, lineOf(r))
	}
	return lines
}

// checkCopy compares a topic in galgo with the result of records.
func (p *programRun) checkCopy(topic string, want []string) {
	if err := sameLines(p.galgo.records(topic), want); err != nil {
		p.failf("the copy of %s differs: %w", topic, err)
	}
}

// awaitReplicas waits until all replicas are in sync, so that the next kill loses nothing.
func (k *kafkaClient) awaitReplicas() {
	k.run.eventually("all replicas are in sync", func() error {
		topics, err := k.admin.ListTopicsWithInternal(k.run.ctx)
		topics.EachPartition(func(d kadm.PartitionDetail) {
			if len(d.ISR) < len(d.Replicas) {
				err = fmt.Errorf("partition %d of %s has only %v", d.Partition, d.Topic, d.ISR)
			}
		})
		return err
	})
}
