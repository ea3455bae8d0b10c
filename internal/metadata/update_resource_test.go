package metadata

import (
	"bytes"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

const opUpdate = schema.OperationUpdateResource

func text(key, value string) galgo.Header {
	return galgo.Header{Key: galgo.StringValue(key), Value: galgo.StringValue(value)}
}

// updateOf encodes an update of stream 0, its topic 0, or user 1.
func updateOf(scope galgo.OptionScope, reset string, set ...galgo.Header) schema.UpdateResourceRequest {
	req := schema.UpdateResourceRequest{Scope: scope, Stream: id(0), Topic: id(0), User: id(1), Reset: strings.Fields(reset)}
	for _, h := range set {
		req.Options = codec.AppendField(codec.AppendField(req.Options, h.Key), h.Value)
	}
	return req
}

func newUpdateRig(t *testing.T, options ...galgo.Header) *rig {
	r := newRig(t).raise()
	r.createStream("s")
	r.createStream("other")
	r.createTopic(0, "t", 2, options...)
	r.createTopic(0, "other", 1)
	r.createUser("ann", nil)
	return r
}

func TestUpdateResourceRefusals(t *testing.T) {
	const topic, stream, user = galgo.ScopeTopic, galgo.ScopeStream, galgo.ScopeUser
	r := newUpdateRig(t)
	missing := func(scope galgo.OptionScope, key string) schema.UpdateResourceRequest {
		req := updateOf(scope, "", text(key, "new"))
		req.Topic, req.User = id(9), id(9)
		if scope == stream {
			req.Stream = id(9)
		}
		return req
	}
	root := updateOf(user, "", text("username", "admin"))
	root.User = id(RootUser)
	for name, c := range map[string]struct {
		req  schema.UpdateResourceRequest
		want galgo.Code
	}{
		"nothing":                    {updateOf(topic, ""), galgo.CodeInvalidCommand},
		"unknown scope":              {updateOf(4, "name"), galgo.CodeInvalidCommand},
		"set twice":                  {updateOf(topic, "", text("name", "a"), text("name", "b")), galgo.CodeInvalidCommand},
		"reset twice":                {updateOf(topic, "nonsense nonsense"), galgo.CodeInvalidCommand},
		"set and reset":              {updateOf(topic, "message_expiry", text("message_expiry", "1s")), galgo.CodeInvalidCommand},
		"unknown before fixed":       {updateOf(topic, "nonsense", text("segment_size", "1 MiB")), galgo.CodeUnsupportedOptionKey},
		"other scope":                {updateOf(user, "", text("name", "bob")), galgo.CodeUnsupportedOptionKey},
		"read only before fixed":     {updateOf(stream, "encryption_key encryption_key_source"), galgo.CodeReadOnlyOption},
		"internal key":               {updateOf(user, "critical_keys"), galgo.CodeReadOnlyOption},
		"internal key of a stream":   {updateOf(stream, "", text("encryption_key_wrapped", "k")), galgo.CodeReadOnlyOption},
		"internal, of another scope": {updateOf(topic, "encryption_key_wrapped"), galgo.CodeUnsupportedOptionKey},
		"key of a stream":            {updateOf(stream, "", text("encryption_key", "secret")), galgo.CodeOptionNotUpdatable},
		"fixed before no default":    {updateOf(topic, "name durability"), galgo.CodeOptionNotUpdatable},
		"compression":                {updateOf(topic, "", text("compression_algorithm", "gzip")), galgo.CodeOptionNotUpdatable},
		"resize policy":              {updateOf(topic, "partition_resize_policy"), galgo.CodeOptionNotUpdatable},
		"no default before a value":  {updateOf(topic, "name", text("message_expiry", "soon")), galgo.CodeOptionNotResettable},
		"reset status":               {updateOf(user, "status"), galgo.CodeOptionNotResettable},
		"expiry":                     {updateOf(topic, "", text("name", "new"), text("message_expiry", "soon")), galgo.CodeInvalidOptionValue},
		"status":                     {updateOf(user, "", text("status", "asleep")), galgo.CodeInvalidOptionValue},
		"name is a number":           {updateOf(stream, "", galgo.Header{Key: galgo.StringValue("name"), Value: galgo.Uint32Value(1)}), galgo.CodeInvalidOptionValue},
		"stream name":                {updateOf(stream, "", text("name", "\xff")), galgo.CodeInvalidStreamName},
		"topic name":                 {updateOf(topic, "", text("name", "\xff")), galgo.CodeInvalidTopicName},
		"short user name":            {updateOf(user, "", text("username", "ab")), galgo.CodeInvalidUsername},
		"long user name":             {updateOf(user, "", text("username", strings.Repeat("a", 51))), galgo.CodeInvalidUsername},
		"size below a segment":       {updateOf(topic, "", text("name", "new"), text("max_topic_size", "1 MiB")), galgo.CodeInvalidTopicSize},
		"stream name taken":          {updateOf(stream, "", text("name", "other")), galgo.CodeStreamNameAlreadyExists},
		"topic name taken":           {updateOf(topic, "", text("name", "other")), galgo.CodeTopicNameAlreadyExists},
		"user name taken":            {updateOf(user, "", text("username", "iggy")), galgo.CodeUserAlreadyExists},
		"no stream":                  {missing(stream, "name"), galgo.CodeStreamIDNotFound},
		"no topic":                   {missing(topic, "name"), galgo.CodeTopicIDNotFound},
		"no user":                    {missing(user, "username"), galgo.CodeResourceNotFound},
		"root":                       {root, galgo.CodeCannotModifyRootUser},
	} {
		t.Run(name, func(t *testing.T) {
			r.t = t
			r.wantCode(c.want, opUpdate, c.req.Append(nil))
		})
	}
	r.t = t
	r.login(clientID(2), 1)
	for _, req := range []schema.UpdateResourceRequest{updateOf(topic, "message_expiry"), updateOf(stream, "", text("name", "new")), root} {
		r.wantCodeAs(clientID(2), galgo.CodeUnauthorized, opUpdate, req.Append(nil))
	}
}

func TestUpdateResourceKeepsWhatItDoesNotName(t *testing.T) {
	r := newUpdateRig(t, text("message_expiry", "1s"), text("max_topic_size", "2 GiB"))
	// A topic after an update must equal one that was created with the resulting options.
	for i, step := range []struct {
		req  schema.UpdateResourceRequest
		want []galgo.Header
	}{
		{updateOf(galgo.ScopeTopic, "", text("message_expiry", "3000000")), []galgo.Header{text("message_expiry", "3s"), text("max_topic_size", "2 GiB")}},
		{updateOf(galgo.ScopeTopic, "", text("message_expiry", "2s")), []galgo.Header{text("message_expiry", "2s"), text("max_topic_size", "2 GiB")}},
		{updateOf(galgo.ScopeTopic, "max_topic_size", text("message_expiry", "server_default")), []galgo.Header{text("message_expiry", "2s")}},
		{updateOf(galgo.ScopeTopic, "message_expiry", text("compaction", "true"), text("segment_age", "1s")), []galgo.Header{text("compaction", "true"), text("segment_age", "1s")}},
		{updateOf(galgo.ScopeTopic, "segment_age", text("max_topic_size", "0")), []galgo.Header{text("compaction", "true")}},
		{updateOf(galgo.ScopeTopic, "compaction"), nil},
	} {
		_, out := r.must(opUpdate, step.req.Append(nil))
		want, err := schema.ParseTopicOptions(updateOf(galgo.ScopeTopic, "", step.want...).Options, 2)
		r.reopen()
		if got := r.topic(id(0), id(0)); err != nil || got.Name != "t" || got.Options != want || len(out.Changes) != 1 {
			t.Fatalf("step %d: %+v with changes %v, want %+v: %v", i, got, out.Changes, want, err)
		}
	}
	r.must(opUpdate, updateOf(galgo.ScopeTopic, "", text("name", "t2")).Append(nil))
	r.must(opUpdate, updateOf(galgo.ScopeStream, "", text("name", "s2")).Append(nil))
	r.topic(galgo.NamedID("s2"), galgo.NamedID("t2"))

	r.login(clientID(2), 1)
	if _, out := r.must(opUpdate, updateOf(galgo.ScopeUser, "", text("username", "bob")).Append(nil)); len(out.Ended) != 0 || !r.user("bob").Active {
		t.Errorf("a new name ended the sessions %v, or made the user inactive", out.Ended)
	}
	if _, out := r.must(opUpdate, updateOf(galgo.ScopeUser, "", text("status", "inactive")).Append(nil)); len(out.Ended) != 1 || r.user("bob").Active {
		t.Errorf("an inactive user lost the sessions %v, want one", out.Ended)
	}
}

func TestRetriedUpdateGetsItsFirstResult(t *testing.T) {
	r := newUpdateRig(t)
	req := updateOf(galgo.ScopeStream, "", text("name", "new"))
	req.Stream = galgo.NamedID("s")
	_, first := r.must(opUpdate, req.Append(nil))
	r.reopen()
	op, body, err := Admit(r.m.View(), opUpdate, req.Append(nil))
	s := r.sessions[clientID(1)]
	again := r.apply(Input{Operation: op, Client: clientID(1), Session: s.epoch, Request: s.next - 1, Body: body})
	if err != nil || again.Verdict.Kind != VerdictDuplicate || !bytes.Equal(again.Body, first.Body) {
		t.Errorf("the retry is %v with %x, want %x: %v", again.Verdict.Kind, again.Body, first.Body, err)
	}
}

func TestFixedTopicKeepsItsPartitions(t *testing.T) {
	r := newUpdateRig(t, text("partition_resize_policy", "Fixed"))
	r.must(opUpdate, updateOf(galgo.ScopeTopic, "", text("message_expiry", "1s")).Append(nil))
	r.reopen()
	fixed := r.topic(id(0), id(0))
	r.wantCode(galgo.CodePartitionResizeDisabled, schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 1))
	r.wantCode(galgo.CodePartitionResizeDisabled, schema.OperationDeletePartitions, partitionsBody(id(0), id(0), 1))
	r.wantCode(galgo.CodePartitionResizeDisabled, schema.OperationAlterTopic, fixed.Altered(fixed.Options, 1).Append(nil))
	r.must(schema.OperationAlterTopic, fixed.Altered(fixed.Options, 0).Append(nil))
	r.wantCode(galgo.CodePartitionResizeDisabled, opUpdate, updateOf(galgo.ScopeTopic, "", text("key_hash", "kafka")).Append(nil))

	r.createTopic(0, "mutable", 1, text("partition_resize_policy", "mutable"))
	r.must(schema.OperationCreatePartitions, partitionsBody(id(0), galgo.NamedID("mutable"), 1))
	r.wantCode(galgo.CodeInvalidOptionValue, schema.OperationCreateTopic, createTopicBody(id(0), "bad", 1, text("partition_resize_policy", "frozen")))
}

func TestReplicationFactor(t *testing.T) {
	r := newUpdateRig(t, text("replication_factor", "32"))
	r.reopen()
	if got := r.topic(id(0), id(0)).Options.ReplicationFactor; got != 32 {
		t.Errorf("the factor is %d after a restart, want 32", got)
	}
	create := func(factor string) []byte {
		return createTopicBody(id(0), "f"+factor, 1, text("replication_factor", factor))
	}
	r.wantCode(galgo.CodeInvalidReplicationFactor, schema.OperationCreateTopic, create("0"))
	r.wantCode(galgo.CodeInvalidReplicationFactor, schema.OperationCreateTopic, create("33"))
	r.wantCode(galgo.CodeInvalidOptionValue, schema.OperationCreateTopic, create("all"))

	var parts schema.Bundle
	for _, factor := range []string{"1", "3", "4"} {
		op, body, _ := Admit(r.m.View(), schema.OperationCreateTopic, create(factor))
		if _, ok := AdmitReplication(op, body, schema.ReplicaRules{Nodes: 3}); ok != (factor != "4") {
			t.Errorf("factor %s on three nodes is admitted: %v", factor, ok)
		}
		parts = append(parts, schema.Part{Operation: schema.OperationCreateTopic, Body: create(factor)})
	}
	op, body, _ := Admit(r.m.View(), schema.OperationBundle, parts.Append(nil))
	body, ok := AdmitReplication(op, body, schema.ReplicaRules{Nodes: 3})
	if got, err := decodeLoggedBundle(body); !ok || err != nil || got[1].Code != galgo.CodeOK || got[2].Code != galgo.CodeInvalidReplicationFactor {
		t.Errorf("the bundle is %v, %v, %v; want only its last part refused", got, ok, err)
	}
}

func TestPermissionsOnExistingOnly(t *testing.T) {
	r := newUpdateRig(t)
	on := func(stream, topic uint32) *galgo.Permissions {
		return &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: stream, Topics: []galgo.TopicPermissions{{TopicID: topic, ReadTopic: true}}}}}
	}
	for want, p := range map[galgo.Code]*galgo.Permissions{galgo.CodeStreamIDNotFound: on(2, 0), galgo.CodeTopicIDNotFound: on(0, 2)} {
		r.wantCode(want, schema.OperationUpdatePermissions, NewPermissions{User: id(1), Permissions: p, ExistingOnly: true}.Append(nil))
		r.wantCode(want, schema.OperationCreateUser, NewUser{Username: "bob", PasswordHash: "x", Permissions: p, ExistingOnly: true}.Append(nil))
		r.must(schema.OperationUpdatePermissions, NewPermissions{User: id(1), Permissions: p}.Append(nil))
	}
	r.must(schema.OperationUpdatePermissions, NewPermissions{User: id(1), Permissions: on(0, 1), ExistingOnly: true}.Append(nil))
	r.must(schema.OperationCreateUser, NewUser{Username: "bob", PasswordHash: "x", ExistingOnly: true}.Append(nil))
}

func TestMissingUserIsHiddenFromLevel3(t *testing.T) {
	r, nobody := newRig(t), galgo.NamedID("nobody")
	r.login(clientID(2), r.createUser("ann", nil).ID)
	for _, want := range []galgo.Code{galgo.CodeResourceNotFound, galgo.CodeUnauthorized} {
		for op, body := range map[schema.Operation]schema.Body{
			schema.OperationUpdatePermissions: NewPermissions{User: nobody, Refusal: galgo.CodeResourceNotFound},
			schema.OperationChangePassword:    NewPassword{User: nobody, Refusal: galgo.CodeResourceNotFound},
			schema.OperationUpdateUser:        schema.UpdateUserRequest{User: nobody},
			schema.OperationDeleteUser:        schema.UserRequest{User: nobody},
		} {
			r.wantCodeAs(clientID(2), want, op, body.Append(nil))
			r.wantCode(galgo.CodeResourceNotFound, op, body.Append(nil))
		}
		r.raise()
	}
}
