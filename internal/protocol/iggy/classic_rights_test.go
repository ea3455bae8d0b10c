package iggy

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// Each request that released clients have sent is tried by a user whose rights are on another stream, at the
// moment at which it succeeds for root.
func TestEveryClassicCommandChecksRights(t *testing.T) {
	ownAccount := []wire.Command{
		wire.CommandPing, wire.CommandGetMe, wire.CommandGetClusterMetadata, wire.CommandGetTokens, wire.CommandCreateToken, wire.CommandDeleteToken,
		wire.CommandLogout, classic.CommandLogin, classic.CommandLoginWithToken,
	}
	sessions, logins := map[string][]classicVector{}, map[string]string{}
	for _, v := range classicVectors(t) {
		if v.Code == classic.CommandLogin && v.Status == 0 && logins[v.SDK] == "" {
			logins[v.SDK] = v.Hex
		}
		if !slices.Contains(ownAccount, v.Code) {
			sessions[v.SDK] = append(sessions[v.SDK], v)
		}
	}
	refused := map[wire.Command]bool{}
	for sdk, session := range sessions {
		r := newRig(t)
		r.node.AddUser(t, "elsewhere", "secret", true, &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: 1000, ManageStream: true}}})
		root, user := r.classic(), r.classic()
		root.write(codectest.Unhex(t, logins[sdk]))
		root.receive()
		user.must(classic.CommandLogin, classicLogin("elsewhere", "secret", "0.10.0"))
		for _, v := range session {
			request := codectest.Unhex(t, v.Hex)
			user.write(request)
			status, body := user.receive()
			root.write(request)
			if ofRoot, _ := root.receive(); ofRoot != 0 {
				continue
			}
			if status == 0 && len(body) > 0 || status == 0 && v.Code.Operation() != wire.OperationNonReplicated {
				t.Errorf("%s of %s is served: %x", v.Name, v.SDK, body)
			}
			refused[v.Code] = refused[v.Code] || status == classic.Status(galgo.CodeUnauthorized)
		}
	}
	for command, ever := range refused {
		if !ever {
			t.Errorf("%v was never refused for the lack of a right", command)
		}
	}
	if len(refused) < 30 {
		t.Errorf("only %d commands were tried", len(refused))
	}
}
