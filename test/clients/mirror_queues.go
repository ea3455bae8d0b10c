//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/client"
)

const mirroredShareGroup = "workers"

// runMirrorOfShareGroup moves a share group that has finished 40 of 100 jobs. The first 10 records are deleted at the source.
// Another one has finished all.
func runMirrorOfShareGroup(p *programRun) {
	source, _ := p.startKafkaCluster()
	p.startSite(1)
	source.create("jobs", 1)
	source.configureGroup(mirroredShareGroup, map[string]string{"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "7"})
	source.fill(40, "jobs")
	worker := source.connect(kgo.ShareGroup(mirroredShareGroup), kgo.ConsumeTopics("jobs"))
	p.finishJobs(worker, 40)
	p.mirror("create", "--from", source.bootstrap)
	p.awaitMirror("the share group follows", func(m client.Mirror) bool {
		return len(m.Topics) > 0 && slices.Equal(m.Topics[0].Queues, []string{mirroredShareGroup})
	})
	promotion := p.startMirrorCommand("promote", "--dry-run")
	promotion.await("the promotion waits for the worker", "queues still have workers")
	promotion.kill()
	worker.Close()
	source.fill(60, "jobs")
	source.deleteRecords("jobs", 10)
	source.configureGroup("drained", map[string]string{"share.auto.offset.reset": "earliest"})
	worker = source.connect(kgo.ShareGroup("drained"), kgo.ConsumeTopics("jobs"))
	p.finishJobs(worker, 90)
	worker.Close()
	warnings := p.mirror("promote")

	p.checkCopy("jobs", source.records("jobs"))
	info, err := p.cluster.own.Queue("jobs", mirroredShareGroup).Describe(p.ctx)
	p.check(err)
	worker = p.galgo.connect(kgo.ShareGroup(mirroredShareGroup), kgo.ConsumeTopics("jobs"))
	defer worker.Close()
	offsets := p.finishJobs(worker, int(info.Counts.Ready))
	first := slices.Min(offsets)
	if first > 40 || first < 40 && !strings.Contains(warnings, "will run again") || len(offsets) != int(100-first) || info.Settings.Attempts != 7 {
		p.failf("the share group goes on at offset %d, with %+v and %+v, after: %s", first, info.Counts, info.Settings, warnings)
	}
	info, err = p.cluster.own.Queue("jobs", "drained").Describe(p.ctx)
	p.check(err)
	if info.Counts.Ready > 0 {
		p.failf("the share group that had finished all jobs has %+v", info.Counts)
	}
	p.report("a share group has got its open jobs and its configs, and deleted records have not come back")
}

func (k *kafkaClient) configureGroup(group string, configs map[string]string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for name, value := range configs {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	c := k.connect()
	defer c.Close()
	response, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}).RequestWith(k.run.ctx, c)
	if err == nil && response.Resources[0].ErrorCode != 0 {
		err = fmt.Errorf("the configs of group %s get the code %d", group, response.Resources[0].ErrorCode)
	}
	k.run.check(err)
}

// finishJobs accepts a number of records, and returns their offsets.
func (p *programRun) finishJobs(worker *kgo.Client, count int) (offsets []int64) {
	for len(offsets) < count {
		fetches := worker.PollFetches(p.ctx)
		p.check(p.ctx.Err())
		for r := range fetches.RecordsAll() {
			r.Ack(kgo.AckAccept)
			offsets = append(offsets, r.Offset)
		}
	}
	p.check(worker.FlushAcks(p.ctx))
	return offsets
}
