package broker

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// Damage is told also by a node that hears nobody.
func (c *Conn) Damage(ctx context.Context, s *Session) (backend.Damage, galgo.Code) {
	if !c.broker.backend.View().Allows(s.Actor, metadata.RuleServerInfo, 0, 0) {
		return backend.Damage{}, galgo.CodeUnauthorized
	}
	damage, ok := Await(ctx, c, func(done func(backend.Damage)) { c.broker.backend.Damage(done) }, nil)
	if !ok {
		return backend.Damage{}, galgo.CodeTransientNotAccepted
	}
	return damage, galgo.CodeOK
}
