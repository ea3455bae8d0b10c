package metadata

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func wantAdmit(t *testing.T, v *View, want galgo.Code, op schema.Operation, body []byte) {
	t.Helper()
	_, logBody, err := Admit(v, op, body)
	got, _ := galgo.CodeOf(err)
	if got != want || (err != nil) != (want != galgo.CodeOK) {
		t.Errorf("%v with body %x is admitted with %v, want %v", op, body, err, want)
	}
	if err != nil && logBody != nil {
		t.Errorf("%v is refused with %v, and a body for the log comes with it", op, err)
	}
}

func TestAdmitRefusesWhatDoesNotDecode(t *testing.T) {
	v := New().View()
	ops := []schema.Operation{schema.OperationJoinConsumerGroup, schema.OperationLeaveConsumerGroup}
	for op := schema.Operation(128); op <= 147; op++ {
		ops = append(ops, op)
	}
	for _, op := range ops {
		for _, body := range [][]byte{nil, {0}, {9, 9, 9}, {1, 4, 0, 0, 0}, bytes.Repeat([]byte{0xff}, 40)} {
			if op == schema.OperationDeleteToken && len(body) == 5 {
				continue // a name, and more behind it
			}
			wantAdmit(t, v, galgo.CodeInvalidCommand, op, body)
		}
	}
}

func TestAdmitTakesOnlyALogoutWithoutABody(t *testing.T) {
	v := New().View()
	for op := range 256 {
		op := schema.Operation(op)
		_, _, err := Admit(v, op, nil)
		code, _ := galgo.CodeOf(err)
		want := galgo.CodeInvalidCommand
		if op == schema.OperationLogout {
			want = galgo.CodeOK
		}
		if code != want {
			t.Errorf("operation %d is admitted with %v, want %v", op, err, want)
		}
	}
}

// A client may write bytes behind a body of fixed shape. They are no part of the
// request, so they are no part of the log.
func TestAdmitDropsWhatFollowsTheBody(t *testing.T) {
	v := New().View()
	for op, body := range map[schema.Operation][]byte{
		schema.OperationDeleteStream:        deleteStreamBody(id(7)),
		schema.OperationPurgeStream:         deleteStreamBody(name("s")),
		schema.OperationDeleteTopic:         deleteTopicBody(id(7), id(3)),
		schema.OperationPurgeTopic:          deleteTopicBody(id(7), id(3)),
		schema.OperationCreatePartitions:    partitionsBody(id(7), id(3), 2),
		schema.OperationDeletePartitions:    partitionsBody(id(7), id(3), 2),
		schema.OperationCreateConsumerGroup: createGroupBody(id(7), id(3), "g"),
		schema.OperationDeleteConsumerGroup: deleteGroupBody(id(7), id(3), name("g")),
	} {
		logOp, logBody, err := Admit(v, op, append(slices.Clone(body), 1, 2, 3, 4))
		if err != nil || logOp != schema.Logged(op) || !bytes.Equal(logBody, body) {
			t.Errorf("%v enters the log as %v, %x, %v, want %x", op, logOp, logBody, err, body)
		}
	}
}

func TestAdmitBoundsAndOptions(t *testing.T) {
	r := newRig(t)
	r.createStream("s")
	r.createTopic(0, "small", 1, option(galgo.OptionSegmentSize, galgo.Uint64Value(1<<20)))
	r.createTopic(0, "big", 1)
	v := r.m.View()
	unknown := option("nonsense", galgo.StringValue("1"))
	expiry := option(galgo.OptionMessageExpiry, galgo.Uint64Value(5))
	size := func(n uint64) galgo.Header { return option(galgo.OptionMaxTopicSize, galgo.Uint64Value(n)) }
	withOptions := func(o ...galgo.Header) []byte {
		return schema.CreateStreamRequest{Name: "s", Options: block(o)}.Append(nil)
	}
	updateWith := func(o ...galgo.Header) []byte {
		return schema.UpdateStreamRequest{Stream: id(0), Name: "s", Options: block(o)}.Append(nil)
	}
	tests := []struct {
		name string
		op   schema.Operation
		body []byte
		want galgo.Code
	}{
		{"stream options", schema.OperationCreateStream, withOptions(expiry), galgo.CodeUnsupportedOptionKey},
		{"stream options", schema.OperationUpdateStream, updateWith(expiry), galgo.CodeUnsupportedOptionKey},
		{"1000 partitions", schema.OperationCreateTopic, createTopicBody(id(9), "t", 1000), galgo.CodeOK},
		{"1001 partitions", schema.OperationCreateTopic, createTopicBody(id(9), "t", 1001), galgo.CodeTooManyPartitions},
		{"no partitions", schema.OperationCreateTopic, createTopicBody(id(9), "t", 0), galgo.CodeOK},
		{"unknown key", schema.OperationCreateTopic, createTopicBody(id(9), "t", 1, unknown), galgo.CodeUnsupportedOptionKey},
		{"bad value", schema.OperationCreateTopic, createTopicBody(id(9), "t", 1, option(galgo.OptionEnforceFsync, galgo.Uint8Value(1))), galgo.CodeInvalidOptionValue},
		{"size below segment", schema.OperationCreateTopic, createTopicBody(id(9), "t", 1, size(1<<20)), galgo.CodeInvalidTopicSize},
		{"unknown key", schema.OperationUpdateTopic, updateTopicBody(id(9), id(9), "t", unknown), galgo.CodeUnsupportedOptionKey},
		{"key for creates", schema.OperationUpdateTopic, updateTopicBody(id(9), id(9), "t", option(galgo.OptionSegmentSize, galgo.Uint64Value(1<<20))), galgo.CodeUnsupportedOptionKey},
		{"bad value", schema.OperationUpdateTopic, updateTopicBody(id(0), id(0), "t", option(galgo.OptionMessageExpiry, galgo.StringValue("soon"))), galgo.CodeInvalidOptionValue},
		{"size below segment", schema.OperationUpdateTopic, updateTopicBody(id(0), name("big"), "big", size(1<<21)), galgo.CodeInvalidTopicSize},
		{"size of two segments", schema.OperationUpdateTopic, updateTopicBody(id(0), name("small"), "small", size(1<<21)), galgo.CodeOK},
		{"topic not there", schema.OperationUpdateTopic, updateTopicBody(id(0), id(9), "t", size(1<<21)), galgo.CodeOK},
		{"no count", schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 0), galgo.CodeTooManyPartitions},
		{"count too high", schema.OperationDeletePartitions, partitionsBody(id(0), id(0), 1001), galgo.CodeTooManyPartitions},
		{"highest count", schema.OperationDeletePartitions, partitionsBody(id(0), id(0), 1000), galgo.CodeOK},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.op, " ", tt.name), func(t *testing.T) { wantAdmit(t, v, tt.want, tt.op, tt.body) })
	}
}

// Apply checks the size limit of a topic again: Admit may have compared it with an older state.
func TestSizeIsCheckedAgainWhenApplied(t *testing.T) {
	r := newRig(t)
	r.createStream("s")
	body := updateTopicBody(id(0), id(0), "t", option(galgo.OptionMaxTopicSize, galgo.Uint64Value(1<<21)))
	if _, _, err := Admit(r.m.View(), schema.OperationUpdateTopic, body); err != nil {
		t.Fatal(err)
	}
	r.createTopic(0, "t", 1)
	s := r.sessions[clientID(1)]
	out := r.apply(Input{Operation: schema.OperationUpdateTopic, Client: clientID(1), Session: s.epoch, Request: s.next, Body: body})
	if want := schema.AppendResultError(nil, galgo.CodeInvalidTopicSize); !bytes.Equal(out.Body, want) {
		t.Errorf("answer %x, want %x", out.Body, want)
	}
	if got := r.topic(id(0), id(0)).Options.Limits(1, true).TopicBytes; got != galgo.Never {
		t.Errorf("the refused size is in force: %d", got)
	}
}

// The options of a new topic hold, and so do those of an update. Clients are told which of them were set,
// also after a restart.
func TestTopicOptionsLive(t *testing.T) {
	r := newRig(t)
	r.createStream("s")
	r.createTopic(0, "t", 1,
		option(galgo.OptionMessageExpiry, galgo.StringValue("1 s")),
		option(galgo.OptionMaxTopicSize, galgo.Uint64Value(0)),
		option(galgo.OptionEnforceFsync, galgo.BoolValue(false)))
	o := r.topic(id(0), id(0)).Options.Expanded(1)
	if o.Limits(1, true).Age != 1_000_000 || !o.Explicit(galgo.OptionMessageExpiry) {
		t.Errorf("expiry %d, explicit %t", o.Limits(1, true).Age, o.Explicit(galgo.OptionMessageExpiry))
	}
	if o.Info(schema.TopicInfo{PartitionsCount: 2}).MaxTopicSize != galgo.Never || o.Explicit(galgo.OptionMaxTopicSize) {
		t.Errorf("size %d, explicit %t: 0 counts as not sent", o.Info(schema.TopicInfo{PartitionsCount: 2}).MaxTopicSize, o.Explicit(galgo.OptionMaxTopicSize))
	}
	if o.Durability() != schema.DurabilityMemory {
		t.Errorf("durability %v, want what was asked for", o.Durability())
	}
	_, out := r.must(schema.OperationUpdateTopic, updateTopicBody(id(0), id(0), "t",
		option(galgo.OptionMessageExpiry, galgo.Uint64Value(0)),
		option(galgo.OptionMaxTopicSize, galgo.StringValue("2 GiB"))))
	if want := []Change{{Kind: TopicUpdated}}; !slices.Equal(out.Changes, want) {
		t.Errorf("changes %v, want %v", out.Changes, want)
	}
	for _, m := range []*Machine{r.m, restored(t, r.m)} {
		topic, _ := m.View().Topic(id(0), id(0))
		info := TopicInfo(topic)
		if info.MessageExpiry != 1_000_000 || info.MaxTopicSize != 2<<30 {
			t.Errorf("expiry %d and size %d, want an expiry that stayed and 2 GiB", info.MessageExpiry, info.MaxTopicSize)
		}
		want := block([]galgo.Header{
			option(galgo.OptionEnforceFsync, galgo.BoolValue(false)),
			option(galgo.OptionMaxTopicSize, galgo.StringValue("2 GiB")),
			option(galgo.OptionMessageExpiry, galgo.Uint64Value(0)),
		})
		if !bytes.Equal(info.Options, want) {
			t.Errorf("explicit options %x, want %x", info.Options, want)
		}
		derived, err := info.DerivedOptions.Entries()
		if err != nil || len(derived) != 5 {
			t.Errorf("%d derived options, %v, want 5", len(derived), err)
		}
	}
}

// Whatever bytes a client sends: Admit refuses them with a code, or Apply can run
// what Admit made of them.
func FuzzAdmitThenApply(f *testing.F) {
	for _, r := range []struct {
		op   schema.Operation
		body []byte
	}{
		{schema.OperationCreateStream, createStreamBody("s")},
		{schema.OperationUpdateStream, updateStreamBody(id(0), "t")},
		{schema.OperationDeleteStream, deleteStreamBody(id(0))},
		{schema.OperationCreateTopic, createTopicBody(id(0), "t", 2, option(galgo.OptionMessageExpiry, galgo.StringValue("7 days")))},
		{schema.OperationUpdateTopic, updateTopicBody(id(0), id(0), "t", option(galgo.OptionMaxTopicSize, galgo.Uint64Value(1<<40)))},
		{schema.OperationPurgeTopic, deleteTopicBody(id(0), name("t"))},
		{schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 3)},
		{schema.OperationDeletePartitions, partitionsBody(id(0), id(0), 1)},
		{schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), "g")},
		{schema.OperationDeleteConsumerGroup, deleteGroupBody(id(0), id(0), id(0))},
		{schema.OperationCreateUser, NewUser{Username: "ann", PasswordHash: "$h", Permissions: scoped()}.Append(nil)},
		{schema.OperationUpdateUser, schema.UpdateUserRequest{User: id(0)}.Append(nil)},
		{schema.OperationDeleteUser, schema.UserRequest{User: name("ann")}.Append(nil)},
		{schema.OperationChangePassword, NewPassword{Verified: 1, User: id(0), PasswordHash: "$h"}.Append(nil)},
		{schema.OperationUpdatePermissions, NewPermissions{User: id(0), Permissions: scoped()}.Append(nil)},
		{schema.OperationCreateToken, NewToken{Name: "ci", Expiry: 5}.Append(nil)},
		{schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "ci"}.Append(nil)},
		{schema.OperationResetPassword, PasswordReset{User: id(0), PasswordHash: "$h"}.Append(nil)},
		{schema.OperationCreateUserToken, NewUserToken{id(0), NewToken{Name: "ci"}}.Append(nil)},
		{schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: id(0), Name: "ci"}.Append(nil)},
	} {
		f.Add(uint8(r.op), r.body)
	}
	f.Fuzz(func(t *testing.T, op uint8, body []byte) {
		r := newRig(t)
		r.createStream("s")
		r.createTopic(0, "t", 2)
		r.createGroup(0, 0, "g")
		logOp, logBody, err := Admit(r.m.View(), schema.Operation(op), body)
		if err != nil {
			if code, ok := galgo.CodeOf(err); !ok || code == galgo.CodeOK {
				t.Fatalf("operation %d is refused without a code: %v", op, err)
			}
			return
		}
		if len(logBody) > 2*len(body)+1024 {
			t.Fatalf("a body of %d bytes enters the log with %d", len(body), len(logBody))
		}
		s := r.sessions[clientID(1)]
		in := Input{Operation: logOp, Client: clientID(1), Session: s.epoch, Request: s.next, Body: logBody}
		if logOp == schema.OperationRegister {
			in.Session, in.Request = 0, 0
		}
		r.apply(in)
		restored(t, r.m)
	})
}
