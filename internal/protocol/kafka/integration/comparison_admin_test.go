package integration

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const ofTopic, ofBroker, ofGroup = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeGroupConfig

// cutConfig splits name=value. Without = the value is null.
func cutConfig(text string) (string, *string) {
	if name, value, ok := strings.Cut(text, "="); ok {
		return name, &value
	}
	return text, nil
}

func creationOf(topic string, partitions int32, factor int16, configs ...string) *kmsg.CreateTopicsRequest {
	t := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: partitions, ReplicationFactor: factor}
	for _, c := range configs {
		name, value := cutConfig(c)
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
	}
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.CreateTopicsRequestTopic{t}}
}

func validationOf(topic string, partitions int32, factor int16, configs ...string) *kmsg.CreateTopicsRequest {
	q := creationOf(topic, partitions, factor, configs...)
	q.Version, q.ValidateOnly = 6, true
	return q
}

func assignedCreationOf(topic string, lists ...[]int32) *kmsg.CreateTopicsRequest {
	q := creationOf(topic, -1, -1)
	for i, list := range lists {
		q.Topics[0].ReplicaAssignment = append(q.Topics[0].ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: list})
	}
	return q
}

func growthOf(topic string, count int32, lists ...[]int32) *kmsg.CreatePartitionsRequest {
	t := kmsg.CreatePartitionsRequestTopic{Topic: topic, Count: count}
	for _, list := range lists {
		t.Assignment = append(t.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: list})
	}
	return &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.CreatePartitionsRequestTopic{t}}
}

func reassignmentOf(topic string, lists ...[]int32) *kmsg.AlterPartitionAssignmentsRequest {
	t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
	for i, list := range lists {
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: list})
	}
	return &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{t}}
}

func metadataOf(topics ...string) *kmsg.MetadataRequest {
	q := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{}}
	for _, t := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &t})
	}
	return q
}

func describeOf(kind kmsg.ConfigResourceType, name string, configs ...string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: configs}}}
}

// editOf sets configs. With a leading !, + or - it deletes, appends or subtracts.
func editOf(kind kmsg.ConfigResourceType, resource string, edits ...string) *kmsg.IncrementalAlterConfigsRequest {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: resource}
	for _, e := range edits {
		name, value := cutConfig(strings.TrimLeft(e, "!+-"))
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: value, Op: kmsg.IncrementalAlterConfigOp(strings.IndexByte("!+-", e[0]) + 1)})
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
}

func replacementOf(topic string, configs ...string) *kmsg.AlterConfigsRequest {
	r := kmsg.AlterConfigsRequestResource{ResourceType: ofTopic, ResourceName: topic}
	for _, c := range configs {
		name, value := cutConfig(c)
		r.Configs = append(r.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: value})
	}
	return &kmsg.AlterConfigsRequest{Version: 1, Resources: []kmsg.AlterConfigsRequestResource{r}}
}

func topicCalls(c *comparer) {
	id := c.call("ordinary", creationOf("a_b", 2, 1, "retention.ms=5000")).(*kmsg.CreateTopicsResponse).Topics[0].TopicID
	c.call("existing", creationOf("a_b", 2, 1))
	c.call("existing with a wrong config", creationOf("a_b", 0, 9, "retention.ms=x"))
	for _, name := range []string{"", ".", "..", "a b", "ä", "a/b", "a.b", "A_B", "__mine", "-", "x.", "_x.a.b", "__cluster_metadata"} {
		c.call(fmt.Sprintf("named %q", name), validationOf(name, 1, 1))
	}
	for _, n := range []int{249, 250} {
		c.call(fmt.Sprint("name of ", n), validationOf(strings.Repeat("n", n), 1, 1))
	}
	for _, n := range []int32{-2, -1, 0, 1024, 9000, 10_001} {
		c.call(fmt.Sprint("partitions ", n), validationOf("v", n, 1))
	}
	for _, n := range []int16{-2, -1, 0, 3, 4} {
		c.call(fmt.Sprint("factor ", n), validationOf("v", 1, n))
	}
	for i, lists := range [][][]int32{{{0}, {0}}, {{9}}, {{0, 0}}, {{}}, {{-1}}, {{0}, {}}} {
		c.call(fmt.Sprint("assigned ", lists), assignedCreationOf(fmt.Sprint("assigned", i), lists...))
	}
	varied(c, func() *kmsg.CreateTopicsRequest { return assignedCreationOf("v", []int32{0}, []int32{0}) }, map[string]func(*kmsg.CreateTopicsRequest){
		"assigned with a gap":   func(q *kmsg.CreateTopicsRequest) { q.Topics[0].ReplicaAssignment[1].Partition = 2 },
		"assigned twice":        func(q *kmsg.CreateTopicsRequest) { q.Topics[0].ReplicaAssignment[1].Partition = 0 },
		"assigned with a count": func(q *kmsg.CreateTopicsRequest) { q.Topics[0].NumPartitions = 2 },
		"twice":                 func(q *kmsg.CreateTopicsRequest) { q.Topics = append(q.Topics, q.Topics[0]) },
		"none":                  func(q *kmsg.CreateTopicsRequest) { q.Topics = nil },
	})
	varied(c, func() *kmsg.MetadataRequest { return metadataOf("a_b") }, map[string]func(*kmsg.MetadataRequest){
		"ordinary":                  func(*kmsg.MetadataRequest) {},
		"version 1":                 func(q *kmsg.MetadataRequest) { q.Version = 1 },
		"twice":                     func(q *kmsg.MetadataRequest) { q.Topics = append(q.Topics, q.Topics[0]) },
		"by id":                     func(q *kmsg.MetadataRequest) { q.Topics[0] = kmsg.MetadataRequestTopic{TopicID: id} },
		"unknown id":                func(q *kmsg.MetadataRequest) { q.Topics[0] = kmsg.MetadataRequestTopic{TopicID: [16]byte{9}} },
		"with operations":           func(q *kmsg.MetadataRequest) { q.IncludeTopicAuthorizedOperations = true },
		"that creates":              func(q *kmsg.MetadataRequest) { q.Topics[0].Topic, q.AllowAutoTopicCreation = new("automatic"), true },
		"that creates a wrong name": func(q *kmsg.MetadataRequest) { q.Topics[0].Topic, q.AllowAutoTopicCreation = new("a b"), true },
	})
	c.call("none", metadataOf())
	c.call("missing", metadataOf("v"))
	c.call("missing twice", metadataOf("v", "v"))
	c.call("wrong name", metadataOf("a b"))
	c.note("Metadata leader epoch", fmt.Sprint(c.ask(metadataOf("a_b")).(*kmsg.MetadataResponse).Topics[0].Partitions[0].LeaderEpoch))

	c.topic("doubled", 1)
	c.call("twice", &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: probeTimeoutMillis, TopicNames: []string{"doubled", "doubled"}})
	c.call("missing", probeDeleteTopic(new("v"), [16]byte{}))
	c.call("wrong name", probeDeleteTopic(new("a b"), [16]byte{}))
	c.call("unknown id", probeDeleteTopic(nil, [16]byte{9}))
	c.call("name and id", probeDeleteTopic(new("a_b"), id))
	c.call("neither name nor id", probeDeleteTopic(nil, [16]byte{}))
	c.call("by id", probeDeleteTopic(nil, id))
	c.call("by name", probeDeleteTopic(new("assigned0"), [16]byte{}))
	c.call("deleted", metadataOf("a_b", "assigned0"))
}

func partitionCalls(c *comparer) {
	c.topic("grown", 1)
	for _, n := range []int32{-1, 0, 1, 2} {
		c.call(fmt.Sprint("to ", n), growthOf("grown", n))
	}
	for _, lists := range [][][]int32{{{9}}, {{0, 0}}, {{}}, {{0}, {0}}, {{0}}} {
		c.call(fmt.Sprint("assigned ", lists), growthOf("grown", 3, lists...))
	}
	varied(c, func() *kmsg.CreatePartitionsRequest { return growthOf("grown", 1200) }, map[string]func(*kmsg.CreatePartitionsRequest){
		"validated":  func(q *kmsg.CreatePartitionsRequest) { q.ValidateOnly = true },
		"twice":      func(q *kmsg.CreatePartitionsRequest) { q.Topics = append(q.Topics, q.Topics[0]) },
		"missing":    func(q *kmsg.CreatePartitionsRequest) { q.Topics[0].Topic = "v" },
		"wrong name": func(q *kmsg.CreatePartitionsRequest) { q.Topics[0].Topic = "a b" },
	})
	c.call("grown", metadataOf("grown"))
	for _, lists := range [][][]int32{{{0}}, {{9}}, {{0, 0}}, {{}}, {{0}, {0}, {0}, {0}}} {
		c.call(fmt.Sprint(lists), reassignmentOf("grown", lists...))
	}
	c.call("cancelled", reassignmentOf("grown", nil))
	c.call("missing", reassignmentOf("v", []int32{0}))
	c.call("all", &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: probeTimeoutMillis})
	for kind := range int8(2) {
		c.call(fmt.Sprint("type ", kind), &kmsg.ElectLeadersRequest{Version: 2, ElectionType: kind, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.ElectLeadersRequestTopic{
			{Topic: "grown", Partitions: []int32{0, 9}}, {Topic: "v", Partitions: []int32{0}},
		}})
	}
}

func configValueCalls(c *comparer) {
	c.topic("valued", 1)
	for _, config := range append(strings.Fields(`
		no.such.config=1 Retention.ms=1 log.retention.ms=1 retention.ms retention.ms= retention.ms=-2 retention.ms=-1 retention.ms=0 retention.ms=7d
		retention.ms=1e3 retention.ms=+5 retention.ms=007 retention.ms=9223372036854775807 retention.ms=9223372036854775808 retention.bytes=-5 retention.bytes=1
		cleanup.policy=compact cleanup.policy=delete,compact cleanup.policy=compact,compact cleanup.policy=Compact cleanup.policy= cleanup.policy=[compact]
		compression.type=zstd compression.type=none compression.type=GZIP compression.type=uncompressed
		compression.gzip.level=10 compression.gzip.level=9 compression.lz4.level=0 compression.lz4.level=18 compression.zstd.level=23
		max.message.bytes=-1 max.message.bytes=0 max.message.bytes=104857600 max.message.bytes=2147483647 max.message.bytes=2147483648
		min.insync.replicas=0 min.insync.replicas=2 min.insync.replicas=3 min.insync.replicas=5
		segment.bytes=1000 segment.bytes=1048576 segment.bytes=2147483647 segment.ms=0 segment.ms=1 segment.index.bytes=3 segment.jitter.ms=-1
		min.cleanable.dirty.ratio=0.01 min.cleanable.dirty.ratio=0.50 min.cleanable.dirty.ratio=1 min.cleanable.dirty.ratio=1.5 min.cleanable.dirty.ratio=0,5
		delete.retention.ms=-1 delete.retention.ms=0 max.compaction.lag.ms=0 min.compaction.lag.ms=-1 flush.messages=0 flush.messages=1 flush.ms=0
		message.timestamp.type=LogAppendTime message.timestamp.type=createtime message.timestamp.after.max.ms=-1 message.timestamp.before.max.ms=0
		message.format.version=2.8 message.downconversion.enable=true message.timestamp.difference.max.ms=1 keep.unread=true galgo.factor=1
		unclean.leader.election.enable=TRUE unclean.leader.election.enable=1 preallocate=true remote.storage.enable=true local.retention.ms=-3
		leader.replication.throttled.replicas=* leader.replication.throttled.replicas=0:0,1:0 leader.replication.throttled.replicas=x`),
		"retention.ms= 5", "cleanup.policy=compact, delete") {
		creation := validationOf("v", 1, 1, config)
		creation.Version = 4 // Later ones repeat the text of the request, and tools compare what DescribeConfigs says.
		name, _ := cutConfig(config)
		answer := answerText(c.ask(creation))
		if altered := c.ask(replacementOf("valued", config)).(*kmsg.AlterConfigsResponse); altered.Resources[0].ErrorCode != 0 {
			c.note("config "+config, answer+" "+answerText(altered))
		} else {
			c.note("config "+config, answer+" "+answerText(c.ask(describeOf(ofTopic, "valued", name))))
		}
	}
	c.call("conflicting lags", validationOf("v", 1, 1, "min.compaction.lag.ms=2", "max.compaction.lag.ms=1"))
	c.call("config twice", validationOf("v", 1, 1, "retention.ms=1", "retention.ms=2"))
	c.topic("plain", 1)
	others := map[string]string{}
	for _, config := range c.ask(describeOf(ofTopic, "plain")).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
		others[config.Name] = fmt.Sprintf("%q %v", *config.Value, config.ConfigType)
	}
	for _, name := range strings.Fields("retention.ms max.message.bytes message.format.version message.downconversion.enable message.timestamp.difference.max.ms") {
		c.note("default of "+name, cmp.Or(others[name], "none"))
		delete(others, name)
	}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		c.note("default of "+name, others[name])
	}
}

func configCalls(c *comparer) {
	c.topic("edited", 1, "segment.bytes=2097152")
	described := describeOf(ofTopic, "edited", "segment.bytes", "cleanup.policy", "retention.bytes", "no.such.config")
	described.IncludeSynonyms = true
	c.call("with synonyms", described)
	described.IncludeSynonyms = false
	for _, edits := range []string{
		"retention.bytes=5", "+cleanup.policy=compact", "-cleanup.policy=delete", "+cleanup.policy=x", "!cleanup.policy", "+retention.bytes=1", "retention.bytes",
		"!no.such.config", "no.such.config=1", "retention.bytes=6 retention.bytes=7", "retention.bytes=8 segment.ms=x", "segment.bytes=4194304",
	} {
		c.call(edits, editOf(ofTopic, "edited", strings.Fields(edits)...))
		c.call("after "+edits, described)
	}
	varied(c, func() *kmsg.IncrementalAlterConfigsRequest { return editOf(ofTopic, "edited", "retention.bytes=9") }, map[string]func(*kmsg.IncrementalAlterConfigsRequest){
		"validated":    func(q *kmsg.IncrementalAlterConfigsRequest) { q.ValidateOnly = true },
		"twice":        func(q *kmsg.IncrementalAlterConfigsRequest) { q.Resources = append(q.Resources, q.Resources[0]) },
		"missing":      func(q *kmsg.IncrementalAlterConfigsRequest) { q.Resources[0].ResourceName = "v" },
		"unknown type": func(q *kmsg.IncrementalAlterConfigsRequest) { q.Resources[0].ResourceType = 3 },
		"no edit":      func(q *kmsg.IncrementalAlterConfigsRequest) { q.Resources[0].Configs = nil },
	})
	c.call("unchanged", described)
	for _, configs := range []string{"retention.bytes", "retention.bytes=x", "segment.ms=1 segment.ms=2", "cleanup.policy=compact segment.bytes=2097152"} {
		c.call(configs, replacementOf("edited", strings.Fields(configs)...))
	}
	c.call("replaced", described)
	c.call("none", replacementOf("edited"))
	c.call("deleted segment.bytes", described)
	c.call("missing", describeOf(ofTopic, "v"))
	c.call("wrong name", describeOf(ofTopic, "a b"))
}

func otherConfigCalls(c *comparer) {
	const session, throttle = "consumer.session.timeout.ms", "leader.replication.throttled.rate"
	c.call("new group", describeOf(ofGroup, "tuned", session))
	c.call("group without a name", describeOf(ofGroup, "", session))
	c.call("group without a name", editOf(ofGroup, "", session+"=50000"))
	for _, edit := range []string{session + "=x", session + "=1", session + "=10000", session + "=50000", "consumer.heartbeat.interval.ms=60000", "no.such.config=1", "share.auto.offset.reset=earliest"} {
		c.call("group "+edit, editOf(ofGroup, "tuned", edit))
	}
	c.call("group", describeOf(ofGroup, "tuned", session))
	for _, kind := range []int8{3, 4, 8, 16, 32} {
		c.call(fmt.Sprint("type ", kind), &kmsg.ListConfigResourcesRequest{Version: 1, ResourceTypes: []int8{kind}})
	}
	c.call("version 0", &kmsg.ListConfigResourcesRequest{})
	c.note("ListConfigResources topics", listedIn("Name", "plain")(c.ask(&kmsg.ListConfigResourcesRequest{Version: 1})))

	for _, edit := range []string{"log.retention.bytes=7", "log.retention.bytes=x", "log.retention.hours=1", "log.cleaner.backoff.ms=20000", "!log.retention.bytes"} {
		c.call("brokers "+edit, editOf(ofBroker, "", edit))
		c.call("brokers after "+edit, describeOf(ofBroker, "", "log.retention.bytes"))
		c.call("topic after "+edit, describeOf(ofTopic, "plain", "retention.bytes"))
	}
	for _, edit := range []string{throttle + "=5000", throttle + "=-1", "!" + throttle, "log.roll.ms=604800000", "!log.roll.ms", "node.id=5"} {
		c.call("broker "+edit, editOf(ofBroker, "0", edit))
		if edit == throttle+"=5000" {
			c.call("throttle", describeOf(ofBroker, "0", throttle))
		}
	}
	for _, name := range []string{"9", "x"} {
		c.call("broker "+name, describeOf(ofBroker, name))
		c.call("broker "+name, editOf(ofBroker, name, throttle+"=5000"))
	}
	for _, name := range strings.Fields(`auto.create.topics.enable default.replication.factor group.consumer.session.timeout.ms group.max.session.timeout.ms
		group.min.session.timeout.ms log.retention.hours num.partitions offset.metadata.max.bytes offsets.retention.minutes transaction.max.timeout.ms`) {
		c.note("default of "+name, *c.ask(describeOf(ofBroker, "0", name)).(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0].Value)
	}
}

func clusterCalls(c *comparer) {
	for kind := range int8(3) {
		c.call(fmt.Sprint("endpoints ", kind+1), &kmsg.DescribeClusterRequest{Version: 1, EndpointType: kind + 1})
	}
	c.call("with operations", &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true})
	c.call("ordinary", &kmsg.DescribeLogDirsRequest{Version: 4, Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: "plain", Partitions: []int32{0, 9}}, {Topic: "v", Partitions: []int32{0}}}})
	versions := c.ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "test", ClientSoftwareVersion: "1"}).(*kmsg.ApiVersionsResponse)
	for _, f := range versions.FinalizedFeatures {
		if slices.Contains([]string{"group.version", "metadata.version", "transaction.version"}, f.Name) {
			c.note("ApiVersions "+f.Name, fmt.Sprint(f.MaxVersionLevel))
		}
	}
	var keys []int16
	for _, api := range versions.ApiKeys {
		keys = append(keys, api.ApiKey)
	}
	c.note("ApiVersions keys", fmt.Sprint(keys))
}

func securityCalls(c *comparer) {
	binding := aclOf("bob read topic other")
	varied(c, func() *kmsg.CreateACLsRequest {
		return &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{binding}}
	}, map[string]func(*kmsg.CreateACLsRequest){
		"ordinary":       func(*kmsg.CreateACLsRequest) {},
		"repeated":       func(*kmsg.CreateACLsRequest) {},
		"without User:":  func(q *kmsg.CreateACLsRequest) { q.Creations[0].Principal = "bob" },
		"without a name": func(q *kmsg.CreateACLsRequest) { q.Creations[0].ResourceName = "" },
		"other cluster":  func(q *kmsg.CreateACLsRequest) { q.Creations[0].ResourceType = kmsg.ACLResourceTypeCluster },
	})
	c.call("ordinary", describeBinding(binding))
	c.call("ordinary", deleteBinding(binding))
	c.call("missing", deleteBinding(binding))
	c.call("missing", describeBinding(binding))
	bob := []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("bob")}}
	for _, op := range []kmsg.AlterClientQuotasRequestEntryOp{
		{Key: "producer_byte_rate", Value: 5000}, {Key: "producer_byte_rate"}, {Key: "producer_byte_rate", Value: -1}, {Key: "consumer_byte_rate", Value: 1.5},
		{Key: "request_percentage", Value: 12.5}, {Key: "no_such_rate", Value: 1},
	} {
		c.call(fmt.Sprint(op.Key, "=", op.Value), &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{Entity: bob, Ops: []kmsg.AlterClientQuotasRequestEntryOp{op}}}})
	}
	c.call("all", &kmsg.DescribeClientQuotasRequest{Version: 1})
	varied(c, func() *kmsg.AlterUserSCRAMCredentialsRequest {
		return probeSCRAM().(*kmsg.AlterUserSCRAMCredentialsRequest)
	}, map[string]func(*kmsg.AlterUserSCRAMCredentialsRequest){
		"ordinary":          func(*kmsg.AlterUserSCRAMCredentialsRequest) {},
		"few iterations":    func(q *kmsg.AlterUserSCRAMCredentialsRequest) { q.Upsertions[0].Iterations = 1 },
		"unknown mechanism": func(q *kmsg.AlterUserSCRAMCredentialsRequest) { q.Upsertions[0].Mechanism = 9 },
		"without a name":    func(q *kmsg.AlterUserSCRAMCredentialsRequest) { q.Upsertions[0].Name = "" },
	})
	c.call("ordinary", &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "bob"}, {Name: "nobody"}}})
}
