package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// The values of EndpointType in DescribeCluster.
const brokerEndpoints, controllerEndpoints = 1, 2

// replicas returns the replication factor of a topic with these options.
func (s *Server) replicas(o *schema.TopicOptions) int { return s.broker.ReplicaRules().Of(o) }

func (r *request) mayReadServer(op policy.ACLOperation) bool {
	if r.conn.View().May(r.session.Actor, op.OnCluster()) {
		return true
	}
	r.outcome = galgo.CodeUnauthorized
	return false
}

func describeCluster(r *request, q *kmsg.DescribeClusterRequest) kmsg.Response {
	response := kmsg.NewPtrDescribeClusterResponse()
	if q.EndpointType != brokerEndpoints {
		response.ErrorCode, response.ErrorMessage = kerr.MismatchedEndpointType.Code, new("there are only brokers: use bootstrap.servers")
		if q.EndpointType != controllerEndpoints {
			response.ErrorCode = kerr.UnsupportedEndpointType.Code
		}
		return response
	}
	c := r.cluster()
	response.ClusterID, response.ControllerID = c.id, c.orSelf(c.primary)
	response.ClusterAuthorizedOperations = authorizedOperations(r, q.IncludeClusterAuthorizedOperations, policy.ACLOnCluster, policy.ACLCluster)
	for _, n := range c.live {
		response.Brokers = append(response.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: n.id, Host: n.host, Port: n.port, Rack: n.rack()})
	}
	return response
}

func describeLogDirs(r *request, q *kmsg.DescribeLogDirsRequest) kmsg.Response {
	response := kmsg.NewPtrDescribeLogDirsResponse()
	if !r.mayReadServer(policy.ACLDescribe) {
		response.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return response
	}
	r.refresh()
	topics := broker.AccessibleTopics(r.conn.View(), lookupSession(r))
	if !r.reserve(partitionsOf(topics)) {
		return nil
	}
	query := r.conn.QueryNode(r.ctx, lookupSession(r))
	defer query.Done()
	total, free := query.Disk()
	dir := kmsg.DescribeLogDirsResponseDir{Dir: r.server.cfg.System.Path, TotalBytes: int64(total), UsableBytes: int64(free)}
	wanted := wantedPartitions(q)
	for _, e := range topics {
		if t := sizesOf(query, e, wanted); len(t.Partitions) > 0 && query.May(metadata.RuleGetTopic, e) {
			dir.Topics = append(dir.Topics, t)
		}
	}
	response.Dirs = append(response.Dirs, dir)
	return response
}

func wantedPartitions(q *kmsg.DescribeLogDirsRequest) func(topic string, partition int32) bool {
	type key struct {
		topic     string
		partition int32
	}
	named := map[key]bool{}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			named[key{t.Topic[:min(len(t.Topic), topicname.Max+1)], p}] = true
		}
	}
	return func(topic string, partition int32) bool { return q.Topics == nil || named[key{topic, partition}] }
}

func sizesOf(query *broker.Query, e broker.Entry, wanted func(string, int32) bool) kmsg.DescribeLogDirsResponseDirTopic {
	t := kmsg.DescribeLogDirsResponseDirTopic{Topic: e.FullName()}
	for id, size := range query.OwnSizes(e) {
		if wanted(t.Topic, int32(id)) {
			t.Partitions = append(t.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(id), Size: int64(size)})
		}
	}
	return t
}
