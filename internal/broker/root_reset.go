package broker

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// ResetRootPassword gives root a password without the current one, on behalf of whoever runs the node. It changes nothing
// if root has that password, so that a repetition ends no logins.
func (b *Broker) ResetRootPassword(ctx context.Context, password string) galgo.Code {
	c, id := b.NewRequestConn(TransportTCP, "system.reset_root_password"), galgo.NumericID(metadata.RootUser)
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	root, _ := c.View().User(id)
	if same, _ := b.options.Hasher.Verify(ctx, root.PasswordHash, []byte(password)); same { // A hash that cannot be checked is replaced.
		return galgo.CodeOK
	}
	hash, err := c.Auth().HashPassword(ctx, password)
	if err != nil {
		return galgo.CodeTransientNotAccepted
	}
	who, _ := c.Auth().Trust(id)
	change := ChangeOf(schema.OperationChangePassword, metadata.NewPassword{User: id, Verified: root.PasswordOp, PasswordHash: hash})
	response := c.ChangeOnce(ctx, &who, "", [16]byte{}, func(s *Session, once RequestID) metadata.Response { return c.Change(ctx, s, once, change) })
	_, code := backend.Result(response, galgo.CodeTransientNotAccepted, galgo.CodeTransientNotAccepted)
	return code
}
