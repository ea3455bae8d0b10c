package metadata

import (
	"encoding/hex"
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func goldenGrant() NewPermissions {
	return NewPermissions{User: id(1), ExistingOnly: true, Revoked: &galgo.Permissions{Global: galgo.GlobalPermissions{ManageServers: true}}}
}

func TestGrantAndRevokeBytes(t *testing.T) {
	const want = "03" + "00000000" + "010401000000" + "00" + "01" + "010b000000" + "0100000000000000000000"
	body := goldenGrant().Append(nil)
	if back, err := DecodeNewPermissions(body); hex.EncodeToString(body) != want || err != nil || !reflect.DeepEqual(back, goldenGrant()) {
		t.Errorf("got %x, which decodes to %+v, %v; want %s", body, back, err, want)
	}
}

func TestGrantAndRevokeKeepTheOtherPermissions(t *testing.T) {
	const op = schema.OperationUpdatePermissions
	r := newUpdateRig(t)
	r.wantCode(galgo.CodeFeatureUnavailable, op, goldenGrant().Append(nil))
	r = auditRig(t)
	onStreams := func(from, to uint32) *galgo.Permissions {
		p := new(galgo.Permissions)
		for ; from < to; from++ {
			p.Streams = append(p.Streams, galgo.StreamPermissions{StreamID: from, PollMessages: true})
		}
		return p
	}
	r.must(schema.OperationCreateUser, NewUser{Username: "app", PasswordHash: "x", Permissions: onStreams(1, 4001)}.Append(nil))
	before, _ := r.m.View().User(name("app"))
	r.must(op, NewPermissions{User: name("app"), Permissions: onStreams(0, 1), Revoked: onStreams(4000, 4002)}.Append(nil))
	r.wantCode(galgo.CodeInvalidSizeBytes, op, NewPermissions{User: name("app"), Permissions: onStreams(4000, 8000), Revoked: onStreams(0, 0)}.Append(nil))
	if u, _ := r.m.View().User(name("app")); !reflect.DeepEqual(u.Permissions, onStreams(0, 4000)) || !reflect.DeepEqual(before.Permissions, onStreams(1, 4001)) {
		t.Errorf("the user has permissions on %d streams, want those from 0 to 3999, and the earlier view unchanged", len(u.Permissions.Streams))
	}
}
