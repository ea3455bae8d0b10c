package integration

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/protocol/roletest"
)

func TestRoles(t *testing.T) {
	t.Parallel()
	w := roletest.Start(t)
	var served []string
	for _, api := range w.Root.Kafka.Ask(&kmsg.ApiVersionsRequest{}).(*kmsg.ApiVersionsResponse).ApiKeys {
		served = append(served, kmsg.NameForKey(api.ApiKey))
	}
	w.Check("testdata/roles.txt", served, slices.Concat(topicRows(), clusterRows(w), groupRows(w), queueRows(w), transactionRows(w)))
}

// askForRole takes the first error of a response for its outcome.
func askForRole(c *kafkatest.Conn, q kmsg.Request) (roletest.Result, kmsg.Response) {
	response := c.Ask(q)
	if response == nil {
		return roletest.Result{Failure: "the connection is closed"}, q.ResponseKind()
	}
	r := roletest.Result{Response: string(response.AppendTo(nil))}
	for _, code := range slices.Concat(fieldsNamed(reflect.ValueOf(response), "ErrorCode"), fieldsNamed(reflect.ValueOf(response), "AcknowledgeErrorCode")) {
		err := kerr.TypedErrorForCode(int16(code.Int()))
		if err == nil {
			continue
		}
		r.Refused = strings.HasSuffix(err.Message, "_AUTHORIZATION_FAILED")
		if !r.Refused {
			r.Failure = err.Message
		}
		break
	}
	return r, response
}

func resultFor(u *roletest.User, q kmsg.Request) roletest.Result {
	r, _ := askForRole(u.Kafka, q)
	return r
}

func callOf(variant string, q kmsg.Request, traits roletest.Traits) roletest.Call {
	return stepsOf(kmsg.Key(q.Key()), variant, traits, func(u *roletest.User) roletest.Result { return resultFor(u, q) })
}

func stepsOf(key kmsg.Key, variant string, traits roletest.Traits, do func(*roletest.User) roletest.Result) roletest.Call {
	return roletest.Call{Name: key.Name(), Variant: variant, Traits: traits, Do: do}
}

var changesState, onlyLooks, asMember = roletest.Traits{}, roletest.Traits{Harmless: true}, roletest.Traits{AsMember: true}

func looksAt(text string) roletest.Traits { return roletest.Traits{Harmless: true, Shows: text} }

const roleTopic = roletest.Topic

func topicRows() []roletest.Call {
	first, none := []int32{0}, [16]byte{}
	calls := []roletest.Call{
		callOf("of all topics", &kmsg.MetadataRequest{Version: 12}, looksAt(roleTopic)),
		callOf("shop.new", probeCreateTopic("shop.new", false), changesState),
		callOf("", probeDeleteTopic(new(roleTopic), none), changesState),
		callOf("", probeGrow(roleTopic, false), changesState),
		callOf("", probeDeleteRecords(roleTopic, 2), changesState),
		callOf("", probeProduce(12, roleTopic, none, nil, plainBatch(time.Now().UnixMilli())), changesState),
		callOf("", probeFetch(12, roleTopic, none), looksAt(roletest.Secret)),
		callOf("", &kmsg.ListConfigResourcesRequest{Version: 1}, looksAt(roleTopic)),
		callOf("", &kmsg.DescribeLogDirsRequest{Version: 4, Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: roleTopic, Partitions: first}}}, looksAt(roleTopic)),
		callOf("", &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
			{Dir: "/missing", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: roleTopic, Partitions: first}}},
		}}, roletest.Traits{Ends: kerr.PolicyViolation.Message}),
		callOf("", &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: roleTopic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: first}}},
		}}, changesState),
		callOf("", &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: roleTopic, Partitions: first}}},
			roletest.Traits{Ends: kerr.ElectionNotNeeded.Message}),
	}
	for _, p := range probesByName("", roleTopic) {
		switch kmsg.Key(p.request.Key()) {
		case kmsg.Metadata, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeProducers:
			calls = append(calls, callOf("", p.request, onlyLooks))
		}
	}
	for _, r := range []struct {
		variant   string
		kind      kmsg.ConfigResourceType
		name, key string
	}{
		{"of the topic", kmsg.ConfigResourceTypeTopic, roleTopic, "retention.ms"},
		{"of the queue ship", kmsg.ConfigResourceTypeGroupConfig, "ship", "share.record.lock.duration.ms"},
		{"of the brokers", kmsg.ConfigResourceTypeBroker, "", "log.retention.ms"},
	} {
		validate := r.kind == kmsg.ConfigResourceTypeBroker // The world would not undo a new default.
		millis := 30_000
		newValue := func() *string { // A request that changes nothing needs no right.
			millis++
			return new(strconv.Itoa(millis))
		}
		calls = append(calls,
			callOf(r.variant, &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: r.kind, ResourceName: r.name}}}, onlyLooks),
			stepsOf(kmsg.AlterConfigs, r.variant, changesState, func(u *roletest.User) roletest.Result {
				return resultFor(u, &kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: validate, Resources: []kmsg.AlterConfigsRequestResource{
					{ResourceType: r.kind, ResourceName: r.name, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: r.key, Value: newValue()}}},
				}})
			}),
			stepsOf(kmsg.IncrementalAlterConfigs, r.variant, changesState, func(u *roletest.User) roletest.Result {
				return resultFor(u, &kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: validate, Resources: []kmsg.IncrementalAlterConfigsRequestResource{
					{ResourceType: r.kind, ResourceName: r.name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: r.key, Value: newValue()}}},
				}})
			}))
	}
	return calls
}

func clusterRows(w *roletest.World) []roletest.Call {
	login := func(u *roletest.User) roletest.Result {
		w.DialKafka(u).Close() // A failure ends the test.
		return roletest.Result{}
	}
	scram := probeSCRAM().(*kmsg.AlterUserSCRAMCredentialsRequest)
	scram.Upsertions[0].Name = "other"
	noTokens := roletest.Traits{Ends: kerr.DelegationTokenAuthDisabled.Message, Unchecked: true, Harmless: true}
	return []roletest.Call{
		callOf("", &kmsg.ApiVersionsRequest{}, onlyLooks),
		stepsOf(kmsg.SASLHandshake, "", onlyLooks, login),
		stepsOf(kmsg.SASLAuthenticate, "", onlyLooks, login),
		callOf("", &kmsg.DescribeClusterRequest{}, onlyLooks),
		callOf("", &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: probeTimeoutMillis}, onlyLooks),
		callOf("", &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}, onlyLooks),
		callOf("", &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{aclOf("other read topic logs")}}, changesState),
		callOf("", describeBinding(aclOf("other write topic logs")), looksAt("logs")),
		callOf("", deleteBinding(aclOf("other write topic logs")), changesState),
		callOf("", scram, changesState),
		callOf("", &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}, looksAt("other")),
		callOf("", &kmsg.DescribeClientQuotasRequest{Version: 1}, onlyLooks),
		callOf("", &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("other")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1 << 20}},
		}}}, changesState),
		callOf("", &kmsg.CreateDelegationTokenRequest{Version: 2}, noTokens),
		callOf("", &kmsg.RenewDelegationTokenRequest{Version: 2}, noTokens),
		callOf("", &kmsg.ExpireDelegationTokenRequest{Version: 2}, noTokens),
		callOf("", &kmsg.DescribeDelegationTokenRequest{Version: 2}, noTokens),
	}
}

// whileMember runs f after the user has joined a group, and leaves it again.
func whileMember(u *roletest.User, group string, f func(epoch int32) roletest.Result) roletest.Result {
	r, response := askForRole(u.Kafka, probeSubscribe(group, roleTopic))
	if !r.OK() {
		return r
	}
	defer u.Kafka.Ask(&kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: group, MemberID: "m", MemberEpoch: -1, RebalanceTimeoutMillis: -1})
	return f(response.(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch)
}

func commitAs(group, member string, epoch int32) kmsg.Request {
	q := probeCommit(9, group, roleTopic, [16]byte{}).(*kmsg.OffsetCommitRequest)
	q.MemberID, q.Generation = member, epoch
	return q
}

func groupRows(w *roletest.World) (calls []roletest.Call) {
	const offsetTwo = "\x00\x00\x00\x00\x00\x00\x00\x02"
	succeed := func(int32) roletest.Result { return roletest.Result{} }
	// A classic group makes its first member wait, so these requests name a member that does not exist.
	noMember := roletest.Traits{Ends: kerr.UnknownMemberID.Message}
	calls = []roletest.Call{
		callOf("billing", &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"billing"}}, onlyLooks),
		callOf("billing", &kmsg.JoinGroupRequest{
			Version: 9, Group: "billing", MemberID: "m", SessionTimeoutMillis: 6000, RebalanceTimeoutMillis: 6000, ProtocolType: "connect", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "default"}},
		}, noMember),
		callOf("billing", &kmsg.SyncGroupRequest{Version: 4, Group: "billing", MemberID: "m"}, noMember),
		callOf("billing", &kmsg.HeartbeatRequest{Version: 4, Group: "billing", MemberID: "m"}, noMember),
		callOf("billing", &kmsg.LeaveGroupRequest{Version: 5, Group: "billing", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}}, noMember),
		callOf("with a new name", commitAs("new", "", -1), changesState),
		stepsOf(kmsg.ConsumerGroupDescribe, "billing", roletest.Traits{Harmless: true, Shows: roleTopic}, func(u *roletest.User) roletest.Result {
			return whileMember(w.Root, "billing", func(int32) roletest.Result {
				return resultFor(u, &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{"billing"}})
			})
		}),
	}
	for _, group := range []string{"billing", "search", "reports"} {
		calls = append(calls,
			callOf(group, &kmsg.ListGroupsRequest{Version: 5}, looksAt(group)),
			callOf(group, &kmsg.DescribeGroupsRequest{Version: 6, Groups: []string{group}}, roletest.Traits{Harmless: true, Hidden: kerr.GroupIDNotFound.Message}),
			callOf(group, &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{
				{Group: group, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: roleTopic, Partitions: []int32{0}}}},
			}}, looksAt(offsetTwo)),
			callOf(group+" without a member id", commitAs(group, "", -1), changesState),
			callOf(group+" with an invented member id", commitAs(group, "invented", -1), changesState),
			stepsOf(kmsg.ConsumerGroupHeartbeat, group, asMember, func(u *roletest.User) roletest.Result { return whileMember(u, group, succeed) }),
			stepsOf(kmsg.OffsetCommit, group+" as a member", asMember, func(u *roletest.User) roletest.Result {
				return whileMember(u, group, func(epoch int32) roletest.Result { return resultFor(u, commitAs(group, "m", epoch)) })
			}))
		if group == "reports" { // Kafka's requests delete nothing of a group that only Iggy's clients have used.
			continue
		}
		remove := &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{group}}
		calls = append(calls, callOf(group, remove, changesState),
			stepsOf(kmsg.DeleteGroups, group+" after a join", changesState, func(u *roletest.User) roletest.Result {
				whileMember(u, group, succeed)
				return resultFor(u, remove)
			}),
			callOf(group, &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
				{Topic: roleTopic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}},
			}}, changesState))
	}
	return calls
}

func queueRows(w *roletest.World) (calls []roletest.Call) {
	for _, queue := range []string{"ship", "mail"} {
		leave := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: queue, MemberID: workerID, MemberEpoch: -1}
		// Each session has a connection of its own, which stays open, because its end would release the job at some later time.
		receive := func(u *roletest.User) (*worker, *kafkatest.Conn, roletest.Result) {
			session, c := &worker{group: queue, topic: w.TopicID}, w.DialKafka(u)
			q := session.fetchOf(1)
			q.MaxWaitMillis, q.ShareAcquireMode = 20_000, 1
			r, _ := askForRole(c, q)
			return session, c, r
		}
		calls = append(calls,
			callOf(queue, &kmsg.ListGroupsRequest{Version: 5}, looksAt(queue)),
			callOf(queue, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{queue}}, onlyLooks),
			callOf(queue, shareOffsetsOf(queue), looksAt(roleTopic)),
			callOf(queue, shareSeekOf(queue, roleTopic, 4), changesState),
			callOf(queue, shareDeletionOf(queue, roleTopic), changesState),
			callOf(queue, &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{queue}}, changesState),
			stepsOf(kmsg.ShareGroupHeartbeat, queue, asMember, func(u *roletest.User) roletest.Result {
				defer u.Kafka.Ask(leave)
				return resultFor(u, shareJoinOf(queue, roleTopic))
			}),
			stepsOf(kmsg.ShareFetch, queue, roletest.Traits{AsMember: true, Shows: roletest.Secret}, func(u *roletest.User) roletest.Result {
				_, _, r := receive(u)
				return r
			}),
			stepsOf(kmsg.ShareAcknowledge, queue+" after a fetch", asMember, func(u *roletest.User) roletest.Result {
				session, c, _ := receive(u)
				r, _ := askForRole(c, session.acknowledgementOf(acks(2, 2, accept)))
				return r
			}))
	}
	return calls
}

func transactionRows(w *roletest.World) []roletest.Call {
	const id = "checkout"
	// Root begins the transaction, so that a refusal is that of the row's request.
	inTransaction := func(key kmsg.Key, variant string, request func(producer int64, epoch int16) kmsg.Request) roletest.Call {
		return stepsOf(key, strings.TrimSpace(id+" "+variant), changesState, func(u *roletest.User) roletest.Result {
			p := w.Root.Kafka.Ask(probeInit(new(id))).(*kmsg.InitProducerIDResponse)
			defer w.Root.Kafka.Ask(probeInit(new(id))) // This aborts it.
			return resultFor(u, request(p.ProducerID, p.ProducerEpoch))
		})
	}
	ofTheirs := func(key kmsg.Key, traits roletest.Traits, request func(p *kmsg.InitProducerIDResponse) kmsg.Request) roletest.Call {
		return stepsOf(key, "theirs", traits, func(u *roletest.User) roletest.Result {
			p, _ := w.OpenTransaction()
			return resultFor(u, request(p))
		})
	}
	return []roletest.Call{
		callOf("without a transactional id", probeInit(nil), changesState),
		callOf(id, probeInit(new(id)), changesState),
		inTransaction(kmsg.AddPartitionsToTxn, "", func(producer int64, epoch int16) kmsg.Request {
			return &kmsg.AddPartitionsToTxnRequest{
				Version: 3, TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: roleTopic, Partitions: []int32{0}}},
			}
		}),
		inTransaction(kmsg.AddOffsetsToTxn, "billing", func(producer int64, epoch int16) kmsg.Request {
			return &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: "billing"}
		}),
		inTransaction(kmsg.EndTxn, "", func(producer int64, epoch int16) kmsg.Request {
			return &kmsg.EndTxnRequest{Version: 5, TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch}
		}),
		stepsOf(kmsg.TxnOffsetCommit, "billing with a new transactional id", changesState, func(u *roletest.User) roletest.Result {
			own := "of-" + u.Name
			p := u.Kafka.Ask(probeInit(&own)).(*kmsg.InitProducerIDResponse)
			r := resultFor(u, &kmsg.TxnOffsetCommitRequest{Version: 5, TransactionalID: own, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: "billing", Generation: -1,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: roleTopic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}}},
			})
			end := resultFor(u, &kmsg.EndTxnRequest{Version: 5, TransactionalID: own, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: r.OK()})
			if r.OK() {
				return end
			}
			return r
		}),
		ofTheirs(kmsg.InitProducerID, changesState, func(*kmsg.InitProducerIDResponse) kmsg.Request { return probeInit(new("theirs")) }),
		ofTheirs(kmsg.ListTransactions, looksAt("theirs"), func(*kmsg.InitProducerIDResponse) kmsg.Request { return &kmsg.ListTransactionsRequest{} }),
		ofTheirs(kmsg.DescribeTransactions, looksAt(roleTopic), func(*kmsg.InitProducerIDResponse) kmsg.Request {
			return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"theirs"}}
		}),
		ofTheirs(kmsg.WriteTxnMarkers, changesState, func(p *kmsg.InitProducerIDResponse) kmsg.Request {
			return &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{
				{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: roleTopic, Partitions: []int32{0}}}},
			}}
		}),
	}
}
