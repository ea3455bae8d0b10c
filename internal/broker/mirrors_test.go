package broker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata/schema"
)

// fakeMirrors connects to nothing, and panics at a call that no test expects.
type fakeMirrors struct {
	broker.Mirrors
	status  adminapi.Mirror
	created int
}

func (f *fakeMirrors) Local() []adminapi.Mirror                                { return []adminapi.Mirror{f.status} }
func (f *fakeMirrors) List(context.Context) ([]adminapi.Mirror, error)         { return f.Local(), nil }
func (f *fakeMirrors) Status(context.Context, string) (adminapi.Mirror, error) { return f.status, nil }

func (f *fakeMirrors) Create(context.Context, schema.Actor, adminapi.MirrorRequest) (adminapi.MirrorPlan, error) {
	f.created++
	return adminapi.MirrorPlan{}, nil
}

func (f *fakeMirrors) Promote(_ context.Context, r adminapi.PromoteRequest) (adminapi.Promotion, error) {
	if r.Force {
		f.status.Topics[0].State = adminapi.MirrorPromoting
	}
	return adminapi.Promotion{Done: r.Lost}, nil
}

type mirrorRig struct {
	*rig
	fake  fakeMirrors
	log   strings.Builder
	users int
}

func newMirrorRig(t *testing.T) *mirrorRig {
	r := &mirrorRig{rig: newRig(t)}
	r.makeTopic(1)
	r.fake.status = adminapi.Mirror{
		Name: "m", Settings: adminapi.MirrorSettings{Topics: []string{"private"}, Exclude: []string{"private"}}, Delays: []string{"private"},
		Topics:    []adminapi.MirroredTopic{{Name: "s.t", State: adminapi.MirrorFollowing}, {Name: "s.private", State: adminapi.MirrorPromoted}},
		Omissions: []adminapi.MirrorOmission{{Kind: "topic", Name: "private", Reason: "private"}},
	}
	r.options.Mirrors, r.options.Logger = &r.fake, slog.New(slog.NewTextHandler(&r.log, nil))
	return r
}

var fullAdministrator = galgo.GlobalPermissions{ManageServers: true, ManageStreams: true, ManageUsers: true}

// serve makes a call as a new user with these permissions.
func (r *mirrorRig) serve(p galgo.GlobalPermissions, call *adminapi.Call, body string) (string, error) {
	r.broker = broker.New(r.options, r.node)
	defer r.broker.Serve()() // Its end writes the queued audit records.
	r.users++
	name, h := fmt.Sprint("user", r.users), admin.HandlerOf(call)
	r.node.AddUser(r.t, name, "secret", true, &galgo.Permissions{Global: p})
	who, _ := r.conn.Auth().Authenticate(r.t.Context(), authn.Credentials{Password: &authn.Password{Name: name, Password: "secret"}})
	conn, request := r.broker.NewRequestConn(broker.TransportHTTP, ""), h.NewRequest()
	if err := json.Unmarshal([]byte(body), request); err != nil {
		r.t.Fatal(err)
	}
	result, err := h.Serve(admin.Caller{Query: conn.QueryNode(r.t.Context(), conn.Sessionless(&who, "")), Who: &who}, request)
	text, _ := json.Marshal(result)
	return string(text), err
}

func TestOnlyAFullAdministratorManagesMirrors(t *testing.T) {
	r := newMirrorRig(t)
	for _, call := range []*adminapi.Call{
		adminapi.CreateMirror.Call, adminapi.UpdateMirror.Call, adminapi.DeleteMirror.Call,
		adminapi.AcceptMirrorLoss.Call, adminapi.PromoteMirror.Call, adminapi.VerifyMirror.Call,
	} {
		for lacks := range 3 {
			r.log.Reset()
			p := galgo.GlobalPermissions{ManageServers: lacks != 0, ManageStreams: lacks != 1, ManageUsers: lacks != 2}
			_, err := r.serve(p, call, `{"name":"m","brokers":["b"],"dry_run":true,"cursor":"c"}`)
			if code, _ := galgo.CodeOf(err); code != galgo.CodeUnauthorized || !strings.Contains(r.log.String(), "mirror=m") {
				t.Errorf("%s with %+v: got %v and the log %q, want an audited refusal", call.Name, p, err, &r.log)
			}
		}
	}
}

func TestMirrorCredentialsAreNeverShown(t *testing.T) {
	r := newMirrorRig(t)
	for _, members := range []string{
		`"credentials":{"username":"hunter2","password":"hunter2","key":"hunter2","registry_password":"hunter2"}`,
		`"brokers":["u:hunter2@b"]`, `"registry":"https://u:hunter2@r"`, `"security":{"token_url":"https://u:hunter2@r"}`,
		`"security":{"certificate":"-----BEGIN PRIVATE KEY-----hunter2"}`, `"brokers":[]`,
	} {
		r.log.Reset()
		response, err := r.serve(fullAdministrator, adminapi.CreateMirror.Call, `{"name":"m","brokers":["b"],`+members+`}`)
		if shown := fmt.Sprint(response, err, &r.log); r.fake.created != 1 || strings.Contains(shown, "hunter2") || !strings.Contains(shown, "create mirror") {
			t.Errorf("%s: %d created, want only the first, and a record without the secret: %s", members, r.fake.created, shown)
		}
	}
}

func TestMirrorStatusHidesTopics(t *testing.T) {
	r := newMirrorRig(t)
	for _, call := range []*adminapi.Call{adminapi.ListMirrors.Call, adminapi.GetMirror.Call} {
		for i, p := range []galgo.GlobalPermissions{{ReadServers: true}, {ReadServers: true, ReadTopics: true}, fullAdministrator} {
			got, err := r.serve(p, call, `{"name":"m"}`)
			if err != nil || strings.Contains(got, `"s.t"`) != (i > 0) || strings.Contains(got, "private") != (i > 1) {
				t.Errorf("%s with %+v: %s, %v", call.Name, p, got, err)
			}
		}
	}
}

func TestMirrorPromotionIsAuditedIfItHasAnEffect(t *testing.T) {
	r := newMirrorRig(t)
	for members, want := range map[string]bool{`"lost":false`: false, `"lost":true,"dry_run":true`: false, `"lost":true`: true, `"force":true`: true} {
		r.log.Reset()
		_, err := r.serve(fullAdministrator, adminapi.PromoteMirror.Call, `{"name":"m",`+members+`}`)
		if err != nil || strings.Contains(r.log.String(), "promote mirror") != want {
			t.Errorf("%s: got %v and the log %q, want a record: %t", members, err, &r.log, want)
		}
	}
}
