package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/subjects"
	"galgo/internal/metadata/topology"
)

// The names of the metadata's limits in metrics and log messages.
const (
	LimitStreams               = "streams"
	LimitTopicsPerStream       = "topics_per_stream"
	LimitGroupsPerTopic        = "consumer_groups_per_topic"
	LimitUsers                 = "users"
	LimitACLsPerUser           = "acls_per_user"
	LimitQuotasPerUser         = "quotas_per_user"
	LimitLogoutsPerUser        = "logouts_per_user"
	LimitConsumersPerUser      = "consumers_per_user"
	LimitSessions              = "sessions"
	LimitCoordinatedGroupBytes = "kafka_group_bytes_per_user"
	LimitTransactionBytes      = "transaction_bytes_per_user"
	LimitStateBytes            = "metadata_bytes"
	LimitNodes                 = "nodes"
)

// Limit is the usage of a resource that all clients share. For a limit on each stream, topic or
// user, it is the highest usage among them.
type Limit struct {
	Name      string
	Used, Max uint64
}

// Limits returns the usage of the limits. It takes time in proportion to the number of topics.
func (v *View) Limits() []Limit {
	s := &v.s
	var topics, groups uint32
	cow.Each(s.catalog.streams, func(_ uint32, stream *Stream) bool { topics = max(topics, stream.Topics); return true })
	cow.Each(s.catalog.topics, func(_ topicKey, t *Topic) bool {
		if t.ConsumerGroups > groups {
			groups = max(groups, s.groups.limitedCount(t, s.level))
		}
		return true
	})
	quota := Limit{Name: LimitCoordinatedGroupBytes}
	quota.Used, quota.Max = s.coordinated.quota.usage()
	charged, chargedMax := v.MostTransactionBytes()
	schemas, schemasMax := s.registry.MostBytes()
	topicQueues, userQueues := s.queues.Fullest()
	return []Limit{
		{LimitStreams, uint64(cow.Len(s.catalog.streams)), StreamsMax},
		{LimitTopicsPerStream, uint64(topics), uint64(s.limits().topics)},
		{LimitGroupsPerTopic, uint64(groups), ConsumerGroupsAtOnceMax},
		{LimitUsers, uint64(cow.Len(s.users.records)), UsersMax},
		{LimitSessions, uint64(s.clients.alive()), uint64(s.settings.ClientsMax)},
		{LimitStateBytes, uint64(s.size()), StateMax},
		quota,
		{LimitNodes, uint64(v.CountNodes()), topology.NodesMax},
		{LimitACLsPerUser, uint64(s.principals.MostACLs()), policy.ACLsMax},
		{LimitQuotasPerUser, uint64(s.principals.MostQuotas()), policy.QuotasMax},
		{LimitTransactionBytes, uint64(charged), uint64(chargedMax)},
		{subjects.LimitBytes, uint64(schemas), uint64(schemasMax)},
		{LimitLogoutsPerUser, uint64(s.users.logouts.highestCount(s.timestamp)), LogoutsMax},
		{LimitConsumersPerUser, uint64(s.consumers.highestCount()), ConsumersPerUserMax},
		{queues.LimitPerTopic, uint64(topicQueues.Used), uint64(topicQueues.Max)},
		{queues.LimitPerUser, uint64(userQueues.Used), uint64(userQueues.Max)},
		{mirrors.LimitMirrors, uint64(s.mirrors.Len()), mirrors.MirrorsMax},
		{mirrors.LimitTopics, uint64(s.mirrors.MostTopics()), mirrors.TopicsMax},
		{mirrors.LimitQueueBytes, uint64(s.mirrors.QueueBytes()), mirrors.QueueBytesMax},
	}
}

// IsFull reports whether the state is so close to StateMax that a request may be rejected.
func (v *View) IsFull() bool { return v.s.IsFull() }

func (s *state) IsFull() bool { return s.size() >= StateMax-growthMax }

// TopicsMax returns the topic limit of a stream at the current feature level.
func (v *View) TopicsMax() uint32 { return v.s.limits().topics }

// LoginEvicts reports whether a login of the client would end the session of another one.
func (v *View) LoginEvicts(client galgo.ClientID) bool {
	_, known := v.s.clients.Client(client)
	return !known && v.s.rooted && v.s.clients.alive() >= int(v.s.settings.ClientsMax)
}
