//go:build linux

package main

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/client"
)

// runMirrorStops has Kafka lose records in each way that must stop a copy.
func runMirrorStops(p *programRun) {
	source, nodes := p.startKafkaCluster()
	p.startSite(1)
	for _, topic := range []string{"expired", "recreated", "deleted"} {
		source.create(topic, 1)
		source.fill(100, topic)
	}
	p.mirror("create", "--from", source.bootstrap)
	p.awaitComplete()
	p.expireAtSource(source)
	p.deleteAtSource(source)
	p.electUnclean(source, nodes)
}

// fill sends n records to each of some topics.
func (k *kafkaClient) fill(n int, topics ...string) {
	var records []*kgo.Record
	for _, topic := range topics {
		for _, line := range numberedLines(n) {
			records = append(records, keyed(topic, line, line))
		}
	}
	k.send(records...)
}

func (k *kafkaClient) deleteRecords(topic string, below int64) {
	deleted, err := k.admin.DeleteRecords(k.run.ctx, kadm.OffsetsList{{Topic: topic, At: below}}.Offsets())
	k.run.check(err)
	k.run.check(deleted.Error())
}

// awaitStops waits until exactly these stops are in force, each as "TOPIC REASON".
func (p *programRun) awaitStops(want ...string) {
	p.awaitMirror(fmt.Sprintf("the stops are %q", want), func(m client.Mirror) bool {
		var got []string
		for _, t := range m.Topics {
			for _, s := range t.Stops {
				if !s.Accepted {
					got = append(got, t.Name+" "+s.Reason)
				}
			}
		}
		return slices.Equal(got, want)
	})
}

// whileDown changes the source unseen. Afterwards the mirror knows only what it has stored.
func (p *programRun) whileDown(change func()) {
	p.cluster.nodes[0].kill()
	change()
	p.startNodes(p.cluster.nodes[0])
}

func (p *programRun) expireAtSource(source *kafkaClient) {
	copied := source.records("expired")
	p.whileDown(func() {
		source.fill(100, "expired")
		source.deleteRecords("expired", 150)
	})
	p.awaitStops("expired expired")
	p.checkCopy("expired", copied)
	p.mirrorRefuses("from 100 to at least 149", "promote")
	p.mirror("resume", "--accept-loss")
	p.awaitComplete()
	p.eventually("the copy begins where its source does", func() error { return sameLines(p.galgo.records("expired"), source.records("expired")) })
	p.mirror("verify")
	p.report("DeleteRecords has stopped a copy, and after --accept-loss it equals its source")
}

func (p *programRun) deleteAtSource(source *kafkaClient) {
	recreated, deleted := source.records("recreated"), source.records("deleted")
	responses, err := source.admin.DeleteTopics(p.ctx, "recreated", "deleted")
	p.check(err)
	p.check(responses.Error())
	source.create("recreated", 1)
	p.awaitStops("deleted deleted", "recreated recreated")
	source.fill(200, "recreated")
	p.mirrorRefuses("created the topic again", "resume", "--accept-loss", "--topics", "recreated")
	p.checkCopy("recreated", recreated)
	_, err = p.galgo.admin.DeleteTopic(p.ctx, "recreated")
	p.check(err)
	p.mirror("promote", "--topics", "deleted", "--lost", "--partial-transactions", "--yes")
	p.awaitComplete()
	p.checkCopy("recreated", source.records("recreated"))
	p.checkCopy("deleted", deleted)
	p.report("a recreated topic has stopped, and was copied again; a deleted one was kept")
}

// electUnclean makes a replica the leader that lacks copied records of two topics. One of them then grows beyond its copy.
func (p *programRun) electUnclean(source *kafkaClient, nodes []*kafkaNode) {
	topics, request := []string{"intact", "regrown", "shorter"}, kmsg.NewPtrCreateTopicsRequest()
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: topic, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0, 1}}},
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}, {Name: "unclean.leader.election.enable", Value: new("true")}},
		})
	}
	c := source.connect()
	defer c.Close()
	created, err := request.RequestWith(p.ctx, c)
	p.check(err)
	p.check(kerr.ErrorForCode(created.Topics[0].ErrorCode))
	source.fill(100, topics...)
	nodes[1].stop()
	source.fill(50, "regrown", "shorter")
	p.awaitComplete()
	regrown, shorter := source.records("regrown"), source.records("shorter")
	p.whileDown(func() {
		nodes[0].stop()
		nodes[1].launch()
		nodes[1].awaitStart()
		source.fill(80, "intact", "regrown")
	})
	p.eventually("the intact topic goes on", func() error { return sameLines(p.galgo.records("intact"), source.records("intact")) })
	p.awaitStops("regrown truncated", "shorter truncated")
	p.checkCopy("regrown", regrown)
	p.checkCopy("shorter", shorter)
	p.mirrorRefuses("has lost records", "promote")
	p.report("an unclean election has stopped the two copies whose records it has lost, and not the third")
}
