package iggy

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// bothProtocols signs a user in with the protocols 0.11 and 0.12.
func (r *rig) bothProtocols(user, password string) (old, v012 *peer) {
	old, v012 = r.connect(), r.connect()
	old.login(user, password)
	payload, code := v012.parsed(v012.ask(registerHeader(v012.client), wire.RegisterRequest{
		Client: wire.ClientVersion{Protocol: wire.VersionMax, SDKName: "test-sdk", SDKVersion: "1"}, Secret: [wire.SecretSize]byte{1},
		Password: &wire.PasswordLogin{Username: user, Password: password},
	}.Append(nil)))
	reply, err := wire.DecodeRegisterReply(payload)
	if err != nil {
		r.t.Fatal(code, err)
	}
	v012.session, v012.number = reply.Session, 1
	return old, v012
}

func textOption(key, value string) codec.Options {
	return codec.AppendField(codec.AppendField(nil, galgo.StringValue(key)), galgo.StringValue(value))
}

func TestCreationsHaveTheLayoutOfReads(t *testing.T) {
	r := newRig(t)
	_, p := r.bothProtocols("iggy", "iggy")
	s := galgo.NamedID("s")
	codectest.Diff(t, "stream", p.must(wire.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil)),
		p.mustRead(wire.CommandGetStream, schema.StreamRequest{Stream: s}.Append(nil)))
	codectest.Diff(t, "user", p.must(wire.OperationCreateUser, wire.CreateUserRequest{Username: "ann", Password: "secret", Status: galgo.UserActive}.Append(nil)),
		p.mustRead(wire.CommandGetUser, schema.UserRequest{User: galgo.NamedID("ann")}.Append(nil)))

	h, body := p.header(wire.OperationCreateTopic), schema.CreateTopicRequest{Stream: s, Partitions: 1, Name: "t"}.Append(nil)
	created, _ := p.parsed(p.ask(h, body))
	read := p.mustRead(wire.CommandGetTopic, schema.TopicRequest{Stream: s, Topic: galgo.NamedID("t")}.Append(nil))
	partition := slices.Collect(r.node.View().AllPartitions())[0]
	end := append(wire.PartitionContext{Incarnation: partition.Incarnation(), MetadataOp: r.node.View().Op()}.Append(nil), 1, 0, 1, 0)
	if len(created) != len(read) || !bytes.HasSuffix(created, end) || !bytes.HasSuffix(read, end) {
		t.Errorf("the topic is created as %x and read as %x, want both to end with %x", created, read, end)
	}
	again, _ := p.parsed(p.ask(h, body))
	codectest.Diff(t, "the retry", again, created)
}

func TestUpdatesAreAnsweredAndAuditedByScope(t *testing.T) {
	log := new(logged)
	r := newRig(t, logTo(log))
	old, p := r.bothProtocols("iggy", "iggy")
	old.makeTopic(1)
	r.node.AddUser(t, "ann", "secret", true, nil)
	zero := galgo.NumericID(0)
	for want, req := range map[wire.Operation]schema.UpdateResourceRequest{
		72: {Scope: galgo.ScopeStream, Stream: zero, Options: textOption("name", "s2")},
		73: {Scope: galgo.ScopeTopic, Stream: zero, Topic: zero, Reset: []string{"max_topic_size"}, Options: textOption("message_expiry", "1s")},
		74: {Scope: galgo.ScopeUser, User: galgo.NamedID("ann"), Options: textOption("status", "inactive")},
	} {
		h := p.header(wire.OperationUpdateResource)
		for range 2 { // The second request is a retry.
			if reply, _, err := wire.ParseReply(p.ask(h, req.Append(nil))); err != nil || reply.Operation != want || !reply.Committed {
				t.Errorf("the reply is %+v, %v, want a committed operation %d", reply, err, want)
			}
		}
	}
	p.do(wire.OperationUpdateResource, schema.UpdateResourceRequest{Scope: galgo.ScopeStream, Stream: zero, Options: textOption("encryption_key", "xyzzy")}.Append(nil))
	var text string
	for deadline := time.Now().Add(time.Minute); !strings.Contains(text, "OptionNotUpdatable") && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		text += strings.Join(log.take(), "") // Records are written in order, so the refusal is the last.
	}
	for _, want := range []string{`action="update stream"`, `new_name=s2`, `options="message_expiry=1s" reset=max_topic_size`, `target_user=ann active=false`, "OptionNotUpdatable"} {
		if !strings.Contains(text, want) {
			t.Errorf("the log lacks %s:\n%s", want, text)
		}
	}
	if strings.Contains(text, "xyzzy") {
		t.Errorf("the log has the key:\n%s", text)
	}
}

func TestCodesOfChangesByProtocol(t *testing.T) {
	r := newRig(t)
	old, p := r.bothProtocols("iggy", "iggy")
	s, fixed := galgo.NamedID("s"), galgo.NamedID("fixed")
	topic := func(partitions uint32, options codec.Options) schema.Body {
		return schema.CreateTopicRequest{Stream: s, Partitions: partitions, Name: "fixed", Options: options}
	}
	p.must(wire.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	old.must(wire.OperationCreateTopic, topic(2, textOption("partition_resize_policy", "fixed")).Append(nil))
	r.node.AddUser(t, "ann", "secret", true, nil)
	inAdvance := &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: 9, ReadStream: true}}}
	for i, c := range []struct {
		op        wire.Operation
		body      schema.Body
		v012, old galgo.Code
	}{
		{wire.OperationCreatePartitions, schema.PartitionsRequest{Stream: s, Topic: fixed, Count: 1}, 2023, galgo.CodeInvalidPartitionsCount},
		{wire.OperationDeletePartitions, schema.PartitionsRequest{Stream: s, Topic: fixed, Count: 1}, 2023, galgo.CodeInvalidPartitionsCount},
		{wire.OperationCreateTopic, topic(1001, nil), 2015, 2015},
		{wire.OperationCreateTopic, topic(1, textOption("replication_factor", "2")), 2018, 2018},
		{wire.OperationCreateTopic, topic(1, textOption("name", "t")), 4042, 4041},
		{wire.OperationCreateStream, schema.CreateStreamRequest{Name: "k", Options: textOption("encryption_key", "xyzzy")}, 4106, 4041},
		{wire.OperationCreateStream, schema.CreateStreamRequest{Name: "k", Options: textOption("encryption_key_source", "server")}, 4105, 4041},
		{wire.OperationCreateUser, wire.CreateUserRequest{Username: "bob", Password: "secret", Options: textOption("status", "active")}, 4042, 4041},
		{wire.OperationCreateUser, wire.CreateUserRequest{Username: "bob", Password: "secret", Permissions: inAdvance}, 1009, 1009},
		{wire.OperationUpdatePermissions, wire.UpdatePermissionsRequest{User: galgo.NamedID("ann"), Permissions: inAdvance}, 1009, 1009},
	} {
		_, v012 := p.do(c.op, c.body.Append(nil))
		if bytes.Contains(r.node.LastProposed().Body, []byte("xyzzy")) && c.v012 == 4106 {
			t.Error("the key was proposed")
		}
		if _, code := old.do(c.op, c.body.Append(nil)); v012 != c.v012 || code != c.old {
			t.Errorf("row %d, %v: %v in 0.12 and %v in 0.11, want %v and %v", i, c.op, v012, code, c.v012, c.old)
		}
	}

	// The metadata reports two limits with codes that have other causes too.
	for _, c := range []struct {
		op        wire.Operation
		body      schema.Body
		old, v012 galgo.Code
	}{
		{wire.OperationCreateTopic, topic(1000, nil), 2015, 2022},
		{wire.OperationCreatePartitions, schema.PartitionsRequest{Stream: s, Topic: fixed, Count: 1}, 2015, 2022},
		{wire.OperationCreatePartitions, schema.PartitionsRequest{Stream: s, Topic: fixed}, 2015, 2015},
		{wire.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: s, Topic: fixed, Name: "g"}, 4042, 5010},
	} {
		req := &request{RequestHeader: wire.RequestHeader{Operation: c.op}, body: c.body.Append(nil)}
		if v012, code := changeCode(true, req, c.old), changeCode(false, req, c.old); v012 != c.v012 || code != c.old {
			t.Errorf("%v: %v in 0.12 and %v in 0.11, want %v and %v", c.op, v012, code, c.v012, c.old)
		}
	}
}

func TestSnapshotNeedsManageServers(t *testing.T) {
	r := newRig(t, func(o *rigOptions) { o.Diagnostics = sections{} })
	for user, want := range map[string]galgo.Code{"reader": galgo.CodeUnauthorized, "manager": galgo.CodeOK} {
		r.node.AddUser(t, user, "secret", true, &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true, ManageServers: user == "manager"}})
		old, p := r.bothProtocols(user, "secret")
		body := snapshotBody(wire.SnapshotDeflated, wire.SnapshotAll)
		_, before012 := old.read(wire.CommandGetSnapshot, body)
		_, code := p.read(wire.CommandGetSnapshot, body)
		if before012 != want || code != want {
			t.Errorf("%s: %v before protocol 0.12 and %v in it, want %v", user, before012, code, want)
		}
	}
}
