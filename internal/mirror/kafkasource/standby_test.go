package kafkasource_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/config"
	"galgo/internal/mirror/kafkasource"
	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

// standby is a main cluster of one node, and a mirror with the login and the settings of the guide.
type standby struct {
	*pinnedSource
	there, here *client.Client
	request     client.MirrorRequest
}

func newStandby(t *testing.T, to *kafkatest.Node) *standby {
	s, ctx := &standby{pinnedSource: &pinnedSource{t: t, from: kafkatest.Start(t), to: to}}, t.Context()
	s.there, s.here = s.from.Client(), to.Client()
	s.admin = s.here.Admin()
	s.check(s.there.CreateUser(ctx, client.UserSpec{Name: "mirror", Password: "password"}))
	s.check(s.there.Admin().GrantRole(ctx, "mirror", client.RoleGrant{Role: "viewer"}))
	s.request = client.MirrorRequest{
		Name: "m", Credentials: &client.MirrorCredentials{Username: "mirror", Password: "password"},
		MirrorSettings: client.MirrorSettings{Brokers: []string{s.from.Addr}, Security: client.MirrorSecurity{Mechanism: "PLAIN"}},
	}
	return s
}

func (s *standby) status() client.Mirror {
	m, err := s.admin.Mirror(s.t.Context(), "m")
	s.check(m, err)
	return m
}

func (s *standby) awaitPoint() {
	now := time.Now()
	s.await("a point", func() bool { m := s.status(); return m.ConsistentAt.After(now) && m.CompleteAt.After(now) })
}

func (s *standby) takeOver() {
	s.from.Stop()
	s.await("the promotion", func() bool {
		p, err := s.admin.PromoteMirror(s.t.Context(), client.PromoteRequest{MirrorTopics: client.MirrorTopics{Name: "m"}, Lost: true})
		s.check(p, err)
		return p.Done
	})
}

func (s *standby) register(c *client.Client, field string) uint32 {
	text := `{"type":"record","name":"Payment","fields":[{"name":"` + field + `","type":"long","default":0}]}`
	v, err := c.Admin().Schemas().Register(s.t.Context(), client.SchemaProposal{Subject: "payments-value", Type: "AVRO", Text: text})
	s.check(v, err)
	return v.ID
}

func (s *standby) hasProblem(code string) bool {
	all, err := s.admin.Problems(s.t.Context())
	s.check(all, err)
	return strings.Contains(fmt.Sprint(all), code+" ")
}

func withSecret(c *config.Config) {
	c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
}

const paymentPartitions = 6

func TestAStandbyTakesOverUnderLagWithTheMeaningAndProtectionOfItsRecords(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.StartCluster(t, withSecret)[0]), t.Context()
	s.from.Topic("payments", paymentPartitions)
	s.from.Do("POST /v1/topics/payments/options", `{"options":{"protected":"true"}}`).Want(204)
	s.request.Rate = 200_000
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.awaitPoint()

	// Each transaction has a new schema, a new denial, and a record in each partition.
	producer := s.from.Kafka(kgo.TransactionalID("payer"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	pay := func(n int) {
		s.check(s.there.Admin().AddACLs(ctx, client.ACL{Principal: fmt.Sprint("User:intern-", n), Resource: "topic", Name: "payments", Operation: "read", Deny: true}))
		value := append(binary.BigEndian.AppendUint32([]byte{0}, s.register(s.there, fmt.Sprint("field", n))), 0)
		s.check(nil, producer.BeginTransaction())
		for p := range int32(paymentPartitions) {
			producer.Produce(ctx, &kgo.Record{Topic: "payments", Partition: p, Key: make([]byte, 3000*int(p+1)), Value: value}, nil)
		}
		s.check(nil, producer.Flush(ctx))
		s.check(nil, producer.EndTransaction(ctx, kgo.TryCommit))
	}
	pay(1)
	s.awaitPoint()
	sent := 1
	for ; s.status().Topics[0].Copied < 5*paymentPartitions || s.status().Topics[0].Lag == 0; sent++ {
		pay(sent + 1)
	}
	s.takeOver()

	counts := map[uint32]int{}
	for p := range uint32(paymentPartitions) {
		polled, err := s.here.Poll(ctx, client.PollRequest{Stream: galgo.NamedID("kafka"), Topic: galgo.NamedID("payments"), Partition: p, Count: 10_000})
		s.check(polled, err)
		for m := range polled.Messages() {
			counts[binary.BigEndian.Uint32(m.Payload[1:])]++
		}
	}
	for id, count := range counts {
		s.to.Do(fmt.Sprint("GET /v1/schemas/", id), "").Want(200, fmt.Sprintf(`field%d\"`, id))
		denials, err := s.admin.ACLs(ctx, fmt.Sprint("User:intern-", id))
		if s.check(denials, err); count != paymentPartitions || len(denials) != 1 {
			t.Errorf("transaction %d is here with %d records and %d denials", id, count, len(denials))
		}
	}
	if id := s.register(s.here, "other"); len(counts) == 0 || id <= uint32(sent) {
		t.Errorf("%d of %d transactions are here, and a new schema gets the id %d", len(counts), sent, id)
	}
	s.to.Do("DELETE /v1/topics/payments", "").Want(409, "protected")
}

func TestFinishedJobsStayFinishedInALargeQueue(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const dead, accepted = 100_000, 100_000
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("jobs", 1)
	queue, producer := s.there.Queue("jobs", "work"), s.from.Kafka()
	s.check(queue.Create(ctx, client.Beginning(), client.QueueOptions{Ordered: new(true), DeadLetterStopsKey: new(true)}))
	for i := range dead + accepted {
		producer.Produce(ctx, &kgo.Record{Topic: "jobs", Key: fmt.Append(nil, i), Value: []byte("v")}, nil)
	}
	s.check(nil, producer.Flush(ctx))
	for done := 0; done < dead+accepted; {
		jobs, err := queue.Receive(ctx, client.ReceiveOptions{Max: 1000, Wait: time.Second})
		s.check(jobs, err)
		acks := client.AckAll(jobs, client.AckAccept)
		for i := range acks {
			if jobs[i].Offset%2 == 0 {
				acks[i].Action, acks[i].Reason = client.AckReject, fmt.Sprintf("%070d", jobs[i].Offset)
			}
		}
		s.check(nil, queue.Acknowledge(ctx, acks))
		done += len(jobs)
	}
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.await("the queue", func() bool {
		m := s.status()
		return len(m.Topics) > 0 && len(m.Topics[0].Queues) > 0 && !m.CompleteAt.IsZero()
	})
	if omissions := s.status().Omissions; len(omissions) > 0 {
		t.Errorf("the standby lacks %+v", omissions)
	}
	s.takeOver()
	info, err := s.here.Queue("jobs", "work").Describe(ctx)
	if s.check(info, err); info.Counts.Dead != dead || info.Counts.Ready+info.Counts.Waiting != 0 {
		t.Errorf("the queue has %+v", info.Counts)
	}
}

func TestAMirrorThatCannotCarryAllIsRefusedOrUnhealthy(t *testing.T) {
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("payments", 1)
	s.register(s.there, "cents")
	s.register(s.here, "account")
	refuses := func(remedy string) {
		t.Helper()
		_, err := s.admin.CreateMirror(ctx, s.request)
		if !strings.Contains(fmt.Sprint(err), remedy) {
			t.Fatalf("got %v, want a refusal with %q", err, remedy)
		}
	}
	refuses("--without schemas")
	s.request.Without = []string{client.MirrorSchemas}
	s.check(s.there.CreateUser(ctx, client.UserSpec{Name: "narrow", Password: "password"}))
	s.check(s.there.Admin().GrantRole(ctx, "narrow", client.RoleGrant{Role: "consumer", Topics: []string{"payments"}}))
	s.request.Credentials.Username = "narrow"
	refuses("--without denials")
	s.request.Without = append(s.request.Without, client.MirrorDenials)
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.awaitPoint()
	if s.hasProblem("mirror_lacking") {
		t.Errorf("what was left out by name is a problem: %+v", s.status().Omissions)
	}

	s.check(s.there.Queue("payments", "hidden").Create(ctx, client.Beginning(), client.QueueOptions{}))
	s.check(s.there.Admin().AddACLs(ctx, client.ACL{Principal: "User:narrow", Resource: "group", Name: "hidden", Operation: "describe"}))
	s.await("the queue", func() bool { return len(s.status().Topics[0].Queues) > 0 })
	s.check(s.there.Admin().RemoveACLs(ctx, client.ACL{Principal: "User:narrow", Resource: "group", Name: "hidden", Operation: "describe"}))
	s.await("the problem", func() bool { return s.hasProblem("mirror_lacking") })
	_, err := s.admin.PromoteMirror(ctx, client.PromoteRequest{MirrorTopics: client.MirrorTopics{Name: "m"}, Lost: true, DryRun: true})
	if !strings.Contains(fmt.Sprint(err), "--force") {
		t.Errorf("a takeover without the state of a queue gets %v", err)
	}
}

func TestTheProtectionOfACopyFollowsChangesAndCanBeLifted(t *testing.T) {
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("payments", 1)
	s.from.Do("POST /v1/topics/payments/options", `{"options":{"protected":"true"}}`).Want(204)
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.awaitPoint()
	s.to.Do("DELETE /v1/topics/payments", "").Want(409, "protected")
	deletion := client.MirrorDeletion{Name: "m", WithTopics: true}
	if code, _ := galgo.CodeOf(s.admin.DeleteMirror(ctx, deletion)); code != galgo.CodeTopicProtected {
		t.Errorf("the deletion of the mirror with its protected copy gets %v", code)
	}
	s.to.Do("POST /v1/topics/payments/options", `{"options":{"protected":"false"}}`).Want(204)
	s.request.Rate = 1 << 30 // The mirror starts again, and reads all configs.
	s.check(s.admin.UpdateMirror(ctx, s.request))
	s.awaitPoint()
	s.check(nil, s.admin.DeleteMirror(ctx, deletion))
}

func TestAUserThatLeavesTheSourceGainsNoRightAtTheStandby(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("salaries", 1)
	denial := func(user string) client.ACL {
		return client.ACL{Principal: "User:" + user, Resource: "topic", Name: "salaries", Operation: "read", Deny: true}
	}
	isDenied := func(user string) bool {
		all, err := s.admin.ACLs(ctx, "User:"+user)
		s.check(all, err)
		return len(all) > 0
	}
	for _, user := range []string{"deleted", "pardoned"} {
		s.check(s.there.CreateUser(ctx, client.UserSpec{Name: user, Password: "password"}))
		s.check(s.here.CreateUser(ctx, client.UserSpec{Name: user, Password: "password"}))
		s.check(s.there.Admin().AddACLs(ctx, denial(user)))
	}
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.await("the denials", func() bool { return isDenied("deleted") && isDenied("pardoned") })
	s.awaitPoint()
	s.check(nil, s.there.DeleteUser(ctx, galgo.NamedID("deleted")))
	s.check(s.there.CreateUser(ctx, client.UserSpec{Name: "deleted", Password: "of another person"}))
	s.check(s.there.Admin().RemoveACLs(ctx, denial("pardoned")))
	s.await("the pardon", func() bool { return !isDenied("pardoned") })
	s.await("the report", func() bool { return strings.Contains(fmt.Sprint(s.status().Omissions), "User:deleted") })
	if !isDenied("deleted") {
		t.Error("the denial of a user that the source has deleted is gone")
	}
	s.check(s.admin.PromoteMirror(ctx, client.PromoteRequest{MirrorTopics: client.MirrorTopics{Name: "m"}, DryRun: true}))
	s.check(s.admin.RemoveACLs(ctx, denial("deleted")))
	s.await("the end of the report", func() bool { return len(s.status().Omissions) == 0 })
}

func TestACopyKeepsItsDenialWhenItsOriginalGoes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	var denials []client.ACL
	for _, topic := range []string{"deleted", "recreated", "renamed", "opened"} {
		s.from.Topic(topic, 1)
		denials = append(denials, client.ACL{Principal: "User:eve", Resource: "topic", Name: topic, Operation: "read", Deny: true})
	}
	denied := func() string {
		all, err := s.admin.ACLs(ctx, "User:eve")
		s.check(all, err)
		var topics []string
		for _, a := range all {
			topics = append(topics, a.Name)
		}
		slices.Sort(topics)
		return strings.Join(topics, " ")
	}
	for _, c := range []*client.Client{s.there, s.here} {
		s.check(c.CreateUser(ctx, client.UserSpec{Name: "eve", Password: "password"}))
	}
	s.check(s.there.Admin().AddACLs(ctx, denials...))
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.awaitPoint()
	s.from.Do("DELETE /v1/topics/deleted", "").Want(204)
	s.from.Do("DELETE /v1/topics/recreated", "").Want(204)
	s.from.Topic("recreated", 1)
	s.from.Do("PUT /streams/kafka/topics/renamed", `{"name":"other"}`).Want(204)
	s.check(s.from.Kafka().ProduceSync(ctx, &kgo.Record{Topic: "other"}).First())
	s.check(s.there.Admin().RemoveACLs(ctx, denials...))
	s.await("the withdrawal", func() bool { return !strings.Contains(denied(), "opened") })
	s.await("the report", func() bool { return strings.Contains(fmt.Sprint(s.status().Omissions), "no longer follows") })
	got := denied()
	if got != "deleted recreated renamed" {
		t.Errorf("the denials of %q are left", got)
	}
	s.to.Do("GET /v1/topics/renamed", "").Want(200, `"end_offset":0`) // The record is under the rights of the new name.
	s.to.Do("DELETE /v1/topics/deleted", "").Want(204)
	s.await("the denial goes with the copy", func() bool { return denied() == "recreated renamed" })
}

func TestAStandbyPutsAsideTheSchemasThatItsSourceHasDeletedPermanently(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("payments", 1)
	there, here := s.there.Admin().Schemas(), s.admin.Schemas()
	erase := func(version uint32) {
		s.check(there.Delete(ctx, client.SchemaDeletion{Subject: "payments-value", Version: version}))
		s.check(there.Delete(ctx, client.SchemaDeletion{Subject: "payments-value", Version: version, Permanent: true}))
	}
	awaitVersions := func(want ...uint32) {
		s.await(fmt.Sprint("the versions with the ids ", want), func() bool {
			all, _ := here.Versions(ctx, "payments-value")
			return slices.EqualFunc(all, want, func(v client.SchemaVersion, id uint32) bool { return v.ID == id && !v.Deleted })
		})
	}
	ids := []uint32{s.register(s.there, "a"), s.register(s.there, "b")}
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.awaitPoint()
	erase(2)
	awaitVersions(ids[0])

	erase(0)
	ids = append(ids, s.register(s.there, "c"), s.register(s.there, "d"))
	s.from.Kafka().ProduceSync(ctx, &kgo.Record{Topic: "payments"}) // It has the new ids copied first.
	awaitVersions(ids[2:]...)
	s.await("a healthy mirror", func() bool { return len(s.status().Omissions) == 0 })
	s.awaitPoint()
	s.takeOver()
	for i, id := range ids {
		found, err := here.OfRecord(ctx, client.RecordSchemaRequest{Topic: "payments", ID: id})
		if err != nil || found.Schema == nil || !strings.Contains(found.Schema.Text, fmt.Sprintf(`"name":"%c"`, 'a'+i)) {
			t.Errorf("the id %d means %+v, %v", id, found.Schema, err)
		}
	}
	id := s.register(s.here, "d")
	if id != ids[3] {
		t.Errorf("the latest schema of the source has the id %d here, and %d there", id, ids[3])
	}
}

func TestAMirrorStopsAtABatchThatItsNodeCannotHold(t *testing.T) {
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t, func(c *config.Config) { c.Memory = 64 << 20 })), t.Context()
	s.from.Topic("kafka", 1)
	s.from.Topic("iggy", 1)
	large := make([]byte, 5<<20)
	s.check(s.from.Kafka(kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.NoCompression())).ProduceSync(ctx, &kgo.Record{Topic: "kafka", Value: large}).First())
	s.check(s.there.SendMessages(ctx, galgo.NamedID("kafka"), galgo.NamedID("iggy"), galgo.ToPartition(0), []galgo.Message{{Payload: large}}))
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.await("both stops", func() bool { return strings.Count(fmt.Sprint(s.status().Topics), "a sixteenth of its memory") == 2 })
}

func TestAMirrorNeedsEachSchemaThatItsRecordsMayHave(t *testing.T) {
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("orders", 1)
	s.check(s.there.CreateUser(ctx, client.UserSpec{Name: "narrow", Password: "password"}))
	s.check(s.there.Admin().GrantRole(ctx, "narrow", client.RoleGrant{Role: "viewer", Topics: []string{"orders"}}))
	s.request.Credentials.Username, s.request.DryRun = "narrow", true
	isRefused := func() bool {
		_, err := s.admin.CreateMirror(ctx, s.request)
		return strings.Contains(fmt.Sprint(err), "may not read every subject")
	}
	if !isRefused() {
		t.Error("a login that would miss the next subject is accepted")
	}
	s.check(s.there.Admin().AddACLs(ctx, client.ACL{Principal: "User:narrow", Resource: "subject", Name: "*", Operation: "read"}))
	s.register(s.there, "cents")
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.check(s.there.Admin().AddACLs(ctx, client.ACL{Principal: "User:narrow", Resource: "subject", Name: "payments-value", Operation: "read", Deny: true}))
	if !isRefused() {
		t.Error("a login that is denied a subject is accepted")
	}
}

func TestClustersThatFollowEachOtherDoNotUseUpTheirSchemaIDs(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("out", 1)
	s.to.Topic("back", 1)
	back := s.request
	back.Brokers, back.Topics, back.Credentials = []string{s.to.Addr}, []string{"back"}, &client.MirrorCredentials{Username: "iggy", Password: "iggy"}
	s.request.Topics = []string{"out"}
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.check(s.there.Admin().CreateMirror(ctx, back))
	producer, backProducer := s.from.Kafka(), s.to.Kafka()
	var ids []uint32
	for n := range 5 {
		ids = append(ids, s.register(s.there, fmt.Sprint("field", n)))
		producer.ProduceSync(ctx, &kgo.Record{Topic: "out"})
		s.awaitPoint()
		now := time.Now()
		s.await("the way back", func() bool {
			backProducer.ProduceSync(ctx, &kgo.Record{Topic: "back"})
			m, err := s.there.Admin().Mirror(ctx, "m")
			return err == nil && m.CompleteAt.After(now)
		})
	}
	if ids[4] != ids[1]+3 {
		t.Errorf("the ids are %v", ids)
	}
}

func TestAStandbyGivesNoIDThatItsSourceGivesNext(t *testing.T) {
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	s.from.Topic("payments", 1)
	// The source is a former standby: it has copied a high id, and has reserved those that follow.
	there := s.there.Admin().Schemas()
	s.check(nil, there.Configure(ctx, client.SubjectChange{LastID: 900_000_000}))
	s.register(s.there, "copied")
	s.check(nil, there.Configure(ctx, client.SubjectChange{LastID: 902_000_000}))
	s.check(s.admin.CreateMirror(ctx, s.request))
	s.awaitPoint()
	s.takeOver()
	id := s.register(s.here, "other")
	if id < 903_000_000 {
		t.Errorf("it gives the id %d, and the source may have given 902000001 unseen", id)
	}
}

func TestASourceSendsOnlyTheSchemasThatAreNew(t *testing.T) {
	t.Parallel()
	s, ctx := newStandby(t, kafkatest.Start(t)), t.Context()
	from, err := kafkasource.Open(source.Config{
		Brokers: s.request.Brokers, Security: adminapi.MirrorSecurity{Mechanism: "PLAIN"}, Credentials: adminapi.MirrorCredentials{Username: "mirror", Password: "password"},
	})
	s.check(from, err)
	defer from.Close()
	var page adminapi.SchemaExport
	want := func(after string, isAddition bool, versions int) {
		t.Helper()
		page, err = from.Schemas(ctx, adminapi.SchemaExportRequest{Since: page.Mark})
		if err != nil || page.IsAddition != isAddition || len(page.Versions) != versions {
			t.Fatalf("after %s it sends %+v, %v", after, page, err)
		}
	}
	there := s.there.Admin().Schemas()
	s.register(s.there, "a")
	want("the start", false, 1)
	s.from.Topic("payments", 1)
	want("another op", true, 0)
	s.register(s.there, "b")
	want("a version", true, 1)
	s.check(there.Register(ctx, client.SchemaProposal{
		Subject: "refunds-value", Type: "AVRO", Text: `["null","Payment"]`, References: []client.SchemaReference{{Name: "Payment", Subject: "payments-value", Version: 1}},
	}))
	want("a reference", true, 2)
	s.check(there.Delete(ctx, client.SchemaDeletion{Subject: "payments-value", Version: 2}))
	want("a deletion", false, 3)
	s.check(nil, there.Configure(ctx, client.SubjectChange{Subject: "payments-value", Compatibility: "NONE"}))
	want("a setting", false, 3)
}
