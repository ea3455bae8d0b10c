package broker

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// ResetRoot gives root a name and a password without the current one, on behalf of whoever runs the node. Its logins
// and tokens end, unless it has that password already, so that a repetition ends nothing.
//
// The password changes last, so that a call after a failure or a crash finds that there is work left.
func (b *Broker) ResetRoot(ctx context.Context, name, password string) galgo.Code {
	c, id := b.NewRequestConn(TransportTCP, "GALGO_ROOT_PASSWORD"), galgo.NumericID(metadata.RootUser)
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	root, _ := c.View().User(id)
	if root.Name != name {
		code := c.changeAsRoot(ctx, schema.OperationUpdateUser, schema.UpdateUserRequest{User: id, Username: &name})
		if code != galgo.CodeOK {
			return code
		}
	}
	same, _ := b.options.Hasher.Verify(ctx, root.PasswordHash, []byte(password)) // A hash that cannot be checked is replaced.
	if same {
		return galgo.CodeOK
	}
	hash, err := c.Auth().HashPassword(ctx, password)
	if err != nil {
		return galgo.CodeTransientNotAccepted
	}
	// A reset spares the tokens that an administrator has made for a user. Nobody but root makes those of root, so they
	// stem from the former password too.
	for t := range c.View().Tokens(root) {
		if b.options.IndependentTokens || t.Origin.Maker == metadata.MadeByLogin || t.Origin.Maker == metadata.MadeByToken {
			continue
		}
		code := c.changeAsRoot(ctx, schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: id, Name: t.Name})
		if code != galgo.CodeOK && code != galgo.CodeResourceNotFound {
			return code
		}
	}
	return c.changeAsRoot(ctx, schema.OperationChangePassword,
		metadata.NewPassword{User: id, Verified: root.PasswordOp, PasswordHash: hash, Effect: metadata.PasswordWithdrawn})
}

func (c *Conn) changeAsRoot(ctx context.Context, op schema.Operation, body schema.Body) galgo.Code {
	who, _ := c.Auth().Trust(galgo.NumericID(metadata.RootUser))
	change := ChangeOf(op, body)
	response := c.ChangeOnce(ctx, &who, "", [16]byte{}, func(s *Session, once RequestID) metadata.Response { return c.Change(ctx, s, once, change) })
	_, code := backend.Result(response, galgo.CodeTransientNotAccepted, galgo.CodeTransientNotAccepted)
	return code
}
