package metadata

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// loginShared opens a shared session at a node, and returns its number.
func (r *rig) loginShared(client uint64, at Home) uint64 {
	by := r.password(RootUser)
	by.Home, by.Secret = at, SecretHash{byte(client)}
	return r.loginBy(clientID(client), RootUser, by).Session
}

func sharedRig(t *testing.T) *rig {
	r := newRig(t)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level3, ID: ClusterID{1}}.Encode()})
	return r
}

func TestLifeOfASharedSession(t *testing.T) {
	r, a, b := sharedRig(t), Home{0, 1}, Home{1, 1}
	session, id := r.loginShared(2, a), galgo.NumericID(0)
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	r.must(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: id, Name: "t", Partitions: 1}.Append(nil))
	r.must(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: id, Topic: id, Name: "g"}.Append(nil))
	if _, _, err := r.as(clientID(2), schema.OperationJoinConsumerGroup, schema.GroupRequest{Stream: id, Topic: id, Group: id}.Append(nil)); err != nil {
		t.Fatal(err)
	}
	report := func(o SessionReport) { r.apply(Input{Operation: schema.OperationReportSessions, Body: o.Encode()}) }
	want := func(when string, home Home, detached bool) {
		t.Helper()
		r.m = restored(t, r.m)
		c, ok := r.m.View().Client(clientID(2))
		if !ok || c.Epoch != session || c.Home != home || c.Detached != detached || r.m.s.groups.membershipCount(c.ID) != 1 {
			t.Fatalf("%s: %+v", when, c)
		}
	}
	if again := r.loginShared(2, b); again != session {
		t.Errorf("a repeated login gets session %d, want %d", again, session)
	}
	report(SessionReport{Home: b, Used: []uint64{session}, Unused: []uint64{session}, Expired: r.op})
	want("another node has reported", a, false)
	r.apply(Input{Operation: schema.OperationDepart, Body: Departure{a, r.op}.Encode()})
	detachedAt := r.op
	report(SessionReport{Home: a, Unused: []uint64{session}, Expired: detachedAt - 1})
	want("its node has failed", a, true)
	report(SessionReport{Home: b, Used: []uint64{session}, Expired: detachedAt})
	want("another node uses it", b, false)
	report(SessionReport{Home: b, Unused: []uint64{session}, Expired: detachedAt})
	want("no node uses it", b, true)
	if v := r.m.View(); v.SharedSessionEnded(session) || v.SharedSessionEnded(r.op+1) {
		t.Error("a session that lives, or is newer than the view, has ended")
	}
	report(SessionReport{Home: a, Expired: r.op})
	if !r.m.View().SharedSessionEnded(session) || r.m.s.groups.membershipCount(clientID(2)) != 0 {
		t.Error("the session or its membership outlives the timeout")
	}
}

func TestFullTableEvictsSharedSessionsLast(t *testing.T) {
	r := sharedRig(t)
	session := r.loginShared(2, Home{})
	r.apply(Input{Operation: schema.OperationDetach, Client: clientID(2), Session: session})
	r.apply(Input{Operation: schema.OperationDetach, Client: clientID(3), Session: r.login(clientID(3), RootUser).Session})
	if got := r.m.s.evictDownTo(1); !slices.Equal(got, []galgo.ClientID{clientID(3), clientID(2)}) {
		t.Errorf("evicted %v", got)
	}
}

func TestGoldenBytesOfSharedSessions(t *testing.T) {
	r := sharedRig(t)
	session := r.loginShared(2, Home{})
	r.apply(Input{Operation: schema.OperationDetach, Client: clientID(2), Session: session})
	clients, secret := r.m.View().EncodeClients(), "02"+strings.Repeat("00", 31)
	for name, c := range map[string][2]string{
		"register": {hex.EncodeToString(Credential{CredentialToken, 7, Home{2, 9}, SecretHash{2}, 0}.Append(nil)), "02 02 0700000000000000 02 0900000000000000" + secret},
		"report": {
			hex.EncodeToString(SessionReport{Home{2, 9}, 3, []uint64{4}, []uint64{5, 6}}.Encode()),
			"01 02 0900000000000000 0300000000000000 01000000 0400000000000000 02000000 0500000000000000 0600000000000000",
		},
	} {
		if want := strings.ReplaceAll(c[1], " ", ""); c[0] != want {
			t.Errorf("%s: %s, want %s", name, c[0], want)
		}
	}
	if section := "01000000" + "01000000" + secret + "0000000000000000" + "0500000000000000"; clients[0] != 2 || !strings.Contains(hex.EncodeToString(clients), section) {
		t.Errorf("the client table is %x", clients)
	}
}

// The sweep of expired tokens may commit just after the deletion of their user.
func TestSweepOfTheTokensOfADeletedUser(t *testing.T) {
	r := newRig(t)
	r.must(schema.OperationCreateUser, NewUser{Username: "ann", PasswordHash: "$argon2id$y", Active: true}.Append(nil))
	r.login(clientID(2), 1)
	if _, _, err := r.as(clientID(2), schema.OperationCreateToken, NewToken{Name: "short", Expiry: 1, Hash: TokenHash{1}}.Append(nil)); err != nil {
		t.Fatal(err)
	}
	r.must(schema.OperationCreateToken, NewToken{Name: "long", Hash: TokenHash{2}}.Append(nil))
	r.must(schema.OperationDeleteUser, schema.UserRequest{User: galgo.NamedID("ann")}.Append(nil))
	r.apply(Input{Operation: schema.OperationSweepTokens})
	if m := restored(t, r.m); cow.Len(m.s.users.tokens) != 1 {
		t.Errorf("%d tokens are left, want that of root", cow.Len(m.s.users.tokens))
	}
}

func FuzzSessionReport(f *testing.F) {
	f.Add(SessionReport{Home{2, 9}, 3, []uint64{4}, []uint64{5, 6}}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := DecodeSessionReport(b); err == nil && !bytes.Equal(o.Encode(), b) {
			t.Errorf("%x decodes to %+v", b, o)
		}
	})
}

func TestAbandonedLoginsEvictOnlyTheirOwnUser(t *testing.T) {
	r := sharedRig(t)
	r.must(schema.OperationCreateUser, NewUser{Username: "bad", PasswordHash: "$argon2id$y", Active: true}.Append(nil))
	r.m.s.settings.ClientsMax = 8
	r.apply(Input{Operation: schema.OperationDetach, Client: clientID(2), Session: r.loginShared(2, Home{})})
	for n := range uint64(20) {
		by := r.password(1)
		by.Secret = SecretHash{1}
		r.apply(Input{Operation: schema.OperationDetach, Client: clientID(10 + n), Session: r.loginBy(clientID(10+n), 1, by).Session})
	}
	v := restored(t, r.m).View()
	if _, ok := v.Client(clientID(2)); !ok || !v.LoginEvicts(clientID(3)) || v.LoginEvicts(clientID(2)) {
		t.Errorf("the session of the other user is there: %t; %d are alive", ok, v.s.clients.alive())
	}
}
