package integration

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
)

// The administrator creates these, except for missingName.
const (
	probeTopic     = "probe-topic"
	probeTrimmed   = "probe-trimmed"
	probeGroup     = "probe-group" // has an offset and no members
	probeConsumers = "probe-consumers"
	probeWorkers   = "probe-workers"
	probeTxn       = "probe-txn"
	probeOpenTxn   = "probe-open"
	missingName    = "probe-missing"
)

const verdictAllowed = "allowed"

// prober collects the verdicts of one server, galgo or Kafka. The user keeps one connection throughout, so a right that
// outlives its binding shows as a difference.
type prober struct {
	t           *testing.T
	admin, user *kafkatest.Conn
	creationLag time.Duration // how long after the response an automatically created topic may appear

	round    int
	topicIDs map[string][16]byte
	producer kmsg.InitProducerIDResponse // of probeTxn
	aborted  kmsg.InitProducerIDResponse // has the open transaction that the user tries to abort
}

func newProber(t *testing.T, addr, admin, password string, creationLag time.Duration) *prober {
	s := &prober{t: t, admin: kafkatest.Dial(t, addr), user: kafkatest.Dial(t, addr), creationLag: creationLag, topicIDs: map[string][16]byte{}}
	if code := cmp.Or(plainLogin(s.admin, "\x00"+admin+"\x00"+password), plainLogin(s.user, "\x00alice\x00"+probePassword)); code != 0 {
		t.Fatalf("log in at %s: %v", addr, kerr.ErrorForCode(code))
	}
	s.resetTopic(probeTopic)
	s.resetTopic(probeTrimmed)
	s.produce(probeTopic)
	s.must(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: probeGroup}) // Kafka creates its internal topics now.
	s.must(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: probeTxn, CoordinatorType: 1})
	s.must(probeCommit(9, probeGroup, probeTopic, [16]byte{}))
	s.must(probeSCRAM())
	s.begin(probeOpenTxn)
	for _, p := range s.probes() {
		if p.reset != nil {
			p.reset()
		}
	}
	return s
}

func (s *prober) collect() verdictTable {
	table := verdictTable{}
	var refused []string
	for _, series := range allBindingSeries() {
		accepted := s.withBindings(series.base, func() {
			s.runProbes(table, series, "")
			for _, addition := range series.additions {
				if !s.withBindings(addition, func() { s.runProbes(table, series, addition) }) {
					refused = append(refused, addition)
				}
			}
		})
		if !accepted {
			refused = append(refused, series.base)
		}
	}
	if len(refused) > 0 {
		s.t.Errorf("CreateACLs refuses %v", refused)
	}
	return table
}

// withBindings calls run while the bindings exist, if the server accepts them.
func (s *prober) withBindings(text string, run func()) (accepted bool) {
	for _, b := range parseBindings(text) {
		if createACLs(s.admin, b)[0] != 0 {
			return false
		}
		exists := func() bool { return len(s.must(describeBinding(b)).(*kmsg.DescribeACLsResponse).Resources) > 0 }
		s.await("the creation of "+text, exists)
		defer func() {
			s.must(deleteBinding(b))
			s.await("the deletion of "+text, func() bool { return !exists() })
		}()
	}
	run()
	return true
}

func (s *prober) runProbes(table verdictTable, series bindingSeries, addition string) {
	s.round++
	s.producer = *s.must(probeInit(new(probeTxn))).(*kmsg.InitProducerIDResponse)
	s.await("an assignment in "+probeConsumers, func() bool {
		assigned := s.must(probeSubscribe(probeConsumers, probeTopic)).(*kmsg.ConsumerGroupHeartbeatResponse).Assignment
		return assigned != nil && len(assigned.Topics) > 0
	})
	s.await("an assignment in "+probeWorkers, func() bool {
		assigned := s.must(shareJoinOf(probeWorkers, probeTopic)).(*kmsg.ShareGroupHeartbeatResponse).Assignment
		return assigned != nil && len(assigned.TopicPartitions) > 0
	})
	keepsAllOnTopics := addition != "" && strings.Contains(series.base, "topic:all") && !strings.Contains(addition, "topic:")
	for _, p := range s.probes() {
		if p.costly && keepsAllOnTopics {
			continue
		}
		name := strings.TrimSpace(kmsg.NameForKey(p.request.Key()) + " " + p.variant)
		response := s.user.Ask(p.request)
		if response == nil {
			s.t.Fatalf("%s with %s and %q: the server has closed the connection", name, series.name, addition)
		}
		verdict := errorVerdict(response, p.tolerated)
		if verdict == verdictAllowed {
			if p.detail != nil {
				verdict = p.detail(response)
			}
			if p.reset != nil {
				p.reset()
			}
		}
		table[verdictKey{name, series.name, addition}] = verdict
	}
}

// errorVerdict names the first error that is not tolerated. So a request that fails before its rights are checked does not pass as allowed.
func errorVerdict(response kmsg.Response, tolerated []*kerr.Error) string {
	for _, code := range fieldsNamed(reflect.ValueOf(response), "ErrorCode") {
		if err := kerr.TypedErrorForCode(int16(code.Int())); err != nil && !slices.Contains(tolerated, err) {
			return strings.TrimSuffix(err.Message, "_AUTHORIZATION_FAILED")
		}
	}
	return verdictAllowed
}

// fieldsNamed returns the fields of a name at any depth of a response.
func fieldsNamed(v reflect.Value, name string) (found []reflect.Value) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		if f := reflect.Indirect(v.FieldByName(name)); f.IsValid() {
			found = append(found, f)
		}
		for i := range v.NumField() {
			found = append(found, fieldsNamed(v.Field(i), name)...)
		}
	case reflect.Slice:
		for i := range v.Len() {
			found = append(found, fieldsNamed(v.Index(i), name)...)
		}
	}
	return found
}

func listedIn(field, name string) func(kmsg.Response) string {
	return func(response kmsg.Response) string {
		if slices.ContainsFunc(fieldsNamed(reflect.ValueOf(response), field), func(v reflect.Value) bool { return v.String() == name }) {
			return "listed"
		}
		return "hidden"
	}
}

func operationsIn(field string) func(kmsg.Response) string {
	return func(response kmsg.Response) string {
		var names []string
		for _, bits := range fieldsNamed(reflect.ValueOf(response), field) {
			if bits.Int() < 0 {
				return "hidden"
			}
			for i, name := range aclOperationNames {
				if bits.Int()&(1<<(i+int(kmsg.ACLOperationAll))) != 0 {
					names = append(names, name)
				}
			}
		}
		return fmt.Sprint(names)
	}
}

func holdsWithin(limit time.Duration, condition func() bool) bool {
	for start := time.Now(); !condition(); time.Sleep(time.Millisecond) {
		if time.Since(start) >= limit {
			return false
		}
	}
	return true
}

// await is needed because Kafka's controller responds before its broker knows of the change.
func (s *prober) await(what string, condition func() bool) {
	if !holdsWithin(30*time.Second, condition) {
		s.t.Fatalf("timeout while waiting for %s", what)
	}
}

// must sends a request as the administrator until it succeeds.
func (s *prober) must(q kmsg.Request, tolerated ...*kerr.Error) (response kmsg.Response) {
	if !holdsWithin(30*time.Second, func() bool {
		response = s.admin.Ask(q)
		return response != nil && errorVerdict(response, tolerated) == verdictAllowed
	}) {
		s.t.Fatalf("%s as the administrator: %+v", kmsg.NameForKey(q.Key()), response)
	}
	return response
}

// topicID is zero if the topic does not exist.
func (s *prober) topicID(name string) [16]byte {
	q := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	return s.must(q, kerr.UnknownTopicOrPartition).(*kmsg.MetadataResponse).Topics[0].TopicID
}

func (s *prober) removeTopic(name string) {
	s.must(probeDeleteTopic(&name, [16]byte{}), kerr.UnknownTopicOrPartition)
	s.await("the deletion of "+name, func() bool { return s.topicID(name) == [16]byte{} })
}

func (s *prober) resetTopic(name string) {
	s.removeTopic(name)
	s.topicIDs[name] = s.must(probeCreateTopic(name, false)).(*kmsg.CreateTopicsResponse).Topics[0].TopicID
	s.await("the creation of "+name, func() bool { return s.topicID(name) == s.topicIDs[name] })
}

// begin opens a transaction on probeTopic.
func (s *prober) begin(id string) kmsg.InitProducerIDResponse {
	p := s.must(probeInit(&id)).(*kmsg.InitProducerIDResponse)
	s.must(&kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: probeTopic, Partitions: []int32{0}}},
	})
	return *p
}

func (s *prober) produce(topic string) {
	s.must(probeProduce(9, topic, [16]byte{}, nil, plainBatch(time.Now().UnixMilli())))
}
