package sim

import (
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// rootName is the user of all clients except the guest.
const rootName = "root"

// guestName is the user of the guest client. It has no permissions, so its requests must be
// refused. It is created and deleted like any other user.
const guestName = "guest"

// drawUser draws an operation on users or tokens. It needs only hashes, because the broker never
// passes plaintext passwords or tokens to the backend.
func (c *client) drawUser(in changeInput) (changeInput, schema.Operation, []byte) {
	names := []string{guestName, guestName, "user-0", "user-1"}
	name := names[c.rng.IntN(len(names))]
	in.stream = "user " + name
	if c.w.plan.work.transactions.producers > 0 && c.w.level().IsServed() && oneIn(c.rng, 3) {
		in.kind = unchecked
		return in, schema.OperationAlterPrincipal, c.drawPrincipal().Append(nil)
	}
	switch c.rng.IntN(13) {
	case 0:
		in.kind = deleteUser
		return in, schema.OperationDeleteUser, schema.UserRequest{User: galgo.NamedID(name)}.Append(nil)
	case 1, 2, 3:
		in.kind = createUser
		return in, schema.OperationCreateUser, metadata.NewUser{Username: name, PasswordHash: "x", Active: true}.Append(nil)
	case 4:
		in.kind = unchecked
		if oneIn(c.rng, 2) {
			name = rootName
		}
		u, _ := c.w.model.metadata.View().User(galgo.NamedID(name))
		n := metadata.NewPassword{User: galgo.NamedID(name), PasswordHash: "y"}
		if u != nil {
			n.Verified = u.PasswordOp
		}
		return in, schema.OperationChangePassword, n.Append(nil)
	case 5: // Update a user that no client logs in as.
		in.kind = unchecked
		status := galgo.UserStatus(1 + c.rng.IntN(2))
		return in, schema.OperationUpdateUser, schema.UpdateUserRequest{User: galgo.NamedID(fmt.Sprintf("user-%d", c.rng.IntN(2))), Status: &status}.Append(nil)
	case 6:
		in.kind = unchecked
		n := metadata.NewPermissions{User: galgo.NamedID(fmt.Sprintf("user-%d", c.rng.IntN(2)))}
		if oneIn(c.rng, 2) {
			n.Permissions = &galgo.Permissions{Global: galgo.GlobalPermissions{ReadStreams: oneIn(c.rng, 2), SendMessages: oneIn(c.rng, 2)}}
		}
		return in, schema.OperationUpdatePermissions, n.Append(nil)
	case 7, 8, 9:
		if c.w.level() < schema.Level3 { // That release lacks these operations.
			break
		}
		in.kind = unchecked
		op, body := c.drawCredential(galgo.NamedID(name))
		return in, op, body.Append(nil)
	}
	token := c.drawToken()
	in.stream = "token " + token.Name
	switch c.rng.IntN(3) {
	case 0:
		in.kind = deleteToken
		return in, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: token.Name}.Append(nil)
	case 1:
		in.kind = unchecked // it expires
		token.Name, token.Expiry = "e"+token.Name, uint64(between(c.rng, 1, second))
	default:
		in.kind = createToken
	}
	return in, schema.OperationCreateToken, token.Append(nil)
}

// drawPrincipal draws a change of the ACLs and quotas of a user that no client logs in as.
func (c *client) drawPrincipal() policy.PrincipalChange {
	acl := func() []policy.ACL {
		resource := pick(c.rng, policy.ACLOnTopic, policy.ACLOnGroup, policy.ACLOnTransactionalID)
		return []policy.ACL{{Resource: resource, Prefixed: oneIn(c.rng, 2), Name: pick(c.rng, "id-", countingGroup), Operation: policy.ACLAll}}
	}
	return policy.PrincipalChange{
		Name: fmt.Sprint("user-", c.rng.IntN(2)), SetRate: [2]bool{oneIn(c.rng, 2)}, Rates: policy.Rates{c.rng.Uint64N(2)}, Remove: acl(), Add: acl(),
	}
}

// drawCredential draws a change of the password or the tokens of a user other than root.
func (c *client) drawCredential(user galgo.Identifier) (schema.Operation, schema.Body) {
	token := c.drawToken()
	switch c.rng.IntN(4) {
	case 0:
		return schema.OperationResetPassword, metadata.PasswordReset{User: user, PasswordHash: "z"}
	case 1:
		return schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: user, Name: token.Name}
	}
	return schema.OperationCreateUserToken, metadata.NewUserToken{User: user, Token: token}
}

func (c *client) drawToken() metadata.NewToken {
	token := metadata.NewToken{Name: fmt.Sprintf("k%d", c.rng.IntN(3))}
	token.Hash[0], token.Hash[1] = byte(c.index), 1
	putRequest(&token.Hash, c.session.epoch, c.session.request)
	return token
}

// putRequest writes the session epoch and the request number into a token hash, to make it unique.
func putRequest(h *metadata.TokenHash, epoch, request uint64) {
	for i := range 8 {
		h[8+i], h[16+i] = byte(epoch>>(8*i)), byte(request>>(8*i))
	}
}

// sweep removes expired tokens, as a node's periodic job does.
func (c *client) sweep() {
	if !c.w.model.metadata.View().Bootstrapped() {
		return
	}
	c.begun()
	try(c, "sweep", func(e *engine.Engine, done func(metadata.Response)) {
		e.Metadata(metadata.Request{Operation: schema.OperationSweepTokens}, done)
	}, func(_ metadata.Response, f attemptResult) {
		c.done()
		if f != responded {
			c.move()
		}
	})
}

// identity returns the user and the credential for a login, or false if the user does not exist.
// The credential is sometimes the previous password, which must be refused.
func (c *client) identity() (who schema.Actor, by metadata.Credential, ok bool) {
	id := galgo.NumericID(metadata.RootUser)
	if c.guest {
		id = galgo.NamedID(guestName)
	}
	u, ok := c.w.model.metadata.View().User(id)
	if !ok {
		return who, by, false
	}
	by = metadata.PasswordOf(u)
	if former := c.w.model.users.former[u.ID]; former != 0 && oneIn(c.rng, 4) {
		by.Op = former
	}
	return u.Actor(), by, true
}

// guestIn checks a response to the guest, which may change only its own tokens and password, and
// nothing once its user is deleted.
func (r *changeRecord) guestIn(op uint64, code galgo.Code) {
	w := r.client.w
	own := r.op == schema.OperationCreateToken || r.op == schema.OperationDeleteToken || r.op == schema.OperationChangePassword
	if r.op == schema.OperationCreateUserToken || r.op == schema.OperationDeleteUserToken {
		own = r.input.stream == "user "+guestName
	}
	if gone, ok := w.model.users.gone[r.client.actor.Born]; ok && gone < op {
		w.fail("rights", "%v got a response to request %d, op %d, although op %d deleted its user", r.client, r.request, op, gone)
	}
	switch {
	case code == galgo.CodeOK && !own:
		w.fail("rights", "%v, a user without permissions, was allowed request %d: %v of %s", r.client, r.request, r.input.kind, r.input.stream)
	case code == galgo.CodeUnauthorized:
		w.cover.Denied++
	}
}

// userLedger is an independent model of the users. It takes only the results of ops from the
// production state machine.
type userLedger struct {
	password map[uint32]uint64 // the op that set the password, by user
	former   map[uint32]uint64 // the op that set the previous password
	born     map[uint32]uint64
	gone     map[uint64]uint64 // the op that deleted a user, by the op that created it
	tokens   uint32            // of root, after the last op
}

func newUserLedger() userLedger {
	return userLedger{password: map[uint32]uint64{}, former: map[uint32]uint64{}, born: map[uint32]uint64{}, gone: map[uint64]uint64{}}
}

// learnUsers updates the ledger with an op that the model has just applied. before is the metadata
// before that op.
func (m *model) learnUsers(p *vsr.Prepare, before *metadata.View, out *metadata.Output) {
	l, cover, op := &m.users, &m.w.cover, uint64(p.Op)
	code, payload, err := schema.SplitResult(out.Body)
	done := err == nil && code == galgo.CodeOK && out.Verdict.Kind == metadata.VerdictNew
	root, _ := m.metadata.View().User(galgo.NumericID(metadata.RootUser))
	switch operation := schema.Operation(p.Operation); {
	case operation == schema.OperationRegister && out.Login == metadata.LoginAccepted:
		by, err := metadata.DecodeCredential(p.Body)
		if err != nil || by.Op != l.password[p.User] {
			m.w.fail("rights", "op %d signs user %d in with the password set by op %d (decode error: %v), but the current password was set by op %d", op, p.User, by.Op, err, l.password[p.User])
		}
	case !done:
	case operation == schema.OperationBootstrap:
		l.password[metadata.RootUser], l.born[metadata.RootUser] = op, op
	case operation == schema.OperationCreateUser:
		id := binary.LittleEndian.Uint32(payload)
		l.password[id], l.born[id] = op, op
	case operation == schema.OperationRestore:
		for u := range m.metadata.View().Users() {
			if u.Born == op {
				l.password[u.ID], l.born[u.ID], m.w.history.users = op, op, append(m.w.history.users, "user "+u.Name)
			}
		}
	case operation == schema.OperationChangePassword:
		if n, err := metadata.DecodeNewPassword(p.Body); err == nil {
			u, _ := before.User(n.User)
			l.former[u.ID], l.password[u.ID] = l.password[u.ID], op
		}
	case operation == schema.OperationResetPassword:
		if n, err := metadata.DecodePasswordReset(p.Body); err == nil {
			u, _ := before.User(n.User)
			l.former[u.ID], l.password[u.ID] = l.password[u.ID], op
			cover.CredentialsManaged++
		}
	case operation == schema.OperationCreateUserToken, operation == schema.OperationDeleteUserToken:
		cover.CredentialsManaged++
	case operation == schema.OperationDeleteUser:
		if n, err := schema.DecodeUserRequest(p.Body); err == nil {
			u, _ := before.User(n.User)
			l.gone[l.born[u.ID]] = op
			delete(l.password, u.ID)
			delete(l.former, u.ID)
			cover.UsersGone++
		}
	case operation == schema.OperationCreateToken:
		cover.TokensMade++
	case operation == schema.OperationUpdateUser, operation == schema.OperationUpdatePermissions, operation == schema.OperationAlterPrincipal:
		cover.UsersChanged++
	case operation == schema.OperationSweepTokens:
		cover.TokensSwept += int(l.tokens - root.Tokens)
	}
	if root != nil {
		l.tokens = root.Tokens
	}
}
