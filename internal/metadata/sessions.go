package metadata

import (
	"fmt"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Login is the result of a Register.
type Login uint8

// The results of a Register. The eviction numbers are the schema.SessionEnd values that the client
// receives.
const (
	// LoginAccepted: there is a new session. It replaces any earlier session of the client id, and
	// inherits its watermark and cached replies.
	LoginAccepted Login = 1 + iota
	// LoginOtherUser: the client id has a session of another user, or with another secret (Iggy's eviction code 12).
	LoginOtherUser
	// LoginNoUser: the user was deleted or made inactive, or has another password by now (Iggy's eviction code 9).
	LoginNoUser
	// LoginNoToken: the token is gone or has expired (Iggy's eviction code 10).
	LoginNoToken
	// LoginInactive: the token is valid, but its user is not active (Iggy's eviction code 11).
	LoginInactive
)

// String names the outcome.
func (l Login) String() string {
	switch l {
	case LoginAccepted:
		return "accepted"
	case LoginOtherUser:
		return "client id of another user"
	case LoginNoUser:
		return "no such active user"
	case LoginNoToken:
		return "no such token"
	case LoginInactive:
		return "user is inactive"
	}
	return fmt.Sprintf("login %d", uint8(l))
}

// checkRegister returns the result of a Register of the user under the client id, at a time in µs.
// It checks that the credential is still current, because it may have changed since the broker
// verified it.
func (s *state) checkRegister(id galgo.ClientID, user uint32, by Credential, now uint64) Login {
	u, ok := cow.Get(s.users.records, user)
	switch {
	case by.Kind == CredentialToken:
		if t, held := s.users.TokenAt(user, by.Op); !held || t.expiredAt(now) {
			return LoginNoToken
		}
		if !u.Active {
			return LoginInactive
		}
	case !ok || !u.Active || u.PasswordOp != by.Op:
		return LoginNoUser
	}
	if c, ok := s.clients.Client(id); ok && (c.User != user || c.Sharing.Secret != by.Secret) {
		return LoginOtherUser
	}
	return LoginAccepted
}

// onRegister creates or renews a session. The session number is the op of the Register, so it is
// above all earlier ones. A shared session is never renewed: a repeated Register changes nothing.
func (m *Machine) onRegister(in *Input) Output {
	if in.Client.IsZero() {
		panic(fmt.Sprintf("metadata: bug: op %d registers client id zero", in.Op))
	}
	by := decoded(in, DecodeCredential)
	login := m.s.checkRegister(in.Client, in.User, by, in.Timestamp)
	if login != LoginAccepted {
		return Output{Login: login}
	}
	if old, ok := m.s.clients.Client(in.Client); ok && old.IsShared() {
		return Output{Login: LoginAccepted, Session: old.Epoch, Born: old.Born, User: in.User}
	}
	reply := Reply{RequestSum: in.RequestSum, Op: in.Op, Timestamp: in.Timestamp, Operation: schema.OperationRegister}
	var ended []galgo.ClientID
	c := Client{ID: in.Client, User: in.User, Born: in.Op, Sharing: by.sharing()}
	if old, ok := m.s.clients.Client(in.Client); ok {
		c = *old
		c.Detached = false
		m.s.leaveAll(c.ID) // memberships end with the former session
	} else {
		ended = m.s.evictDownTo(int(m.s.settings.ClientsMax) - 1)
		c.Slot = cow.LowestFree(m.s.clients.records)
	}
	c.Epoch, c.LatestCommit, c.Home = in.Op, in.Op, by.Home
	c.Replies = withReply(withoutRegister(c.Replies), reply)
	m.s.clients.put(&c)
	return Output{Login: LoginAccepted, Session: in.Op, Born: c.Born, User: in.User, Ended: ended}
}

// onLogout ends the session that the request names. It changes nothing if that session has already
// ended or been replaced.
func (m *Machine) onLogout(in *Input) Output {
	c, ok := m.s.clients.Client(in.Client)
	if !ok || c.Epoch != in.Session {
		return Output{Verdict: m.s.clients.CheckRequest(in.Client, in.Session, in.Request, in.RequestSum)}
	}
	m.s.removeClient(c)
	return Output{Ended: []galgo.ClientID{c.ID}}
}

// onDetach marks a session whose connection was lost, and ends its memberships unless it is shared. It changes nothing if
// the client has signed in again meanwhile: the newer session has a connection.
func (m *Machine) onDetach(in *Input) Output {
	c, ok := m.s.clients.Client(in.Client)
	if !ok || c.Epoch != in.Session {
		return Output{Verdict: m.s.clients.CheckRequest(in.Client, in.Session, in.Request, in.RequestSum)}
	}
	m.s.clients.detach(c, in.Op)
	if !c.IsShared() {
		m.s.leaveAll(c.ID)
	}
	return Output{}
}

// onBootstrap creates the root user and the settings. If two nodes have proposed a Bootstrap, the
// second op is rejected.
func (m *Machine) onBootstrap(in *Input) Output {
	o := decoded(in, DecodeBootstrap)
	if m.s.rooted {
		return Output{Body: schema.AppendResultError(nil, galgo.CodeInvalidCommand)}
	}
	all := galgo.AllPermissions()
	m.s.rooted = true
	if m.s.level == schema.Level6 {
		m.s.firstLevel = m.s.level
	}
	m.s.settings = o.Settings
	m.s.users.put(&User{
		ID: RootUser, Name: o.Username, CreatedAt: rootCreatedAt,
		Born: in.Op, PasswordHash: o.PasswordHash, PasswordOp: in.Op, Active: true, Permissions: &all,
	})
	return Output{Body: schema.AppendResultOK(nil), Changes: []Change{{Kind: SettingsChanged}}}
}

// onConfigure replaces the settings. If the client table has more entries than the new limit, the excess
// is evicted.
func (m *Machine) onConfigure(in *Input) Output {
	o := decoded(in, DecodeConfigure)
	if !m.s.rooted {
		return Output{Body: schema.AppendResultError(nil, galgo.CodeInvalidCommand)}
	}
	if o.Settings == m.s.settings {
		return Output{Body: schema.AppendResultOK(nil)}
	}
	m.s.settings = o.Settings
	ended := m.s.evictDownTo(int(o.Settings.ClientsMax))
	return Output{Body: schema.AppendResultOK(nil), Ended: ended, Changes: []Change{{Kind: SettingsChanged}}}
}
