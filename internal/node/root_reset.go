package node

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// resetRootPassword obeys system.reset_root_password.
func resetRootPassword(ctx context.Context, n *Node) {
	if !n.cfg.System.ResetRootPassword {
		return
	}
	n.log.Info("resetting the password of the root user before serving clients; in a cluster that waits for a majority")
	code := n.broker.ResetRootPassword(ctx, n.cfg.Root.Password)
	for ; code.Retriable(); code = n.broker.ResetRootPassword(ctx, n.cfg.Root.Password) {
		if !clock.Sleep(ctx, clock.System{}, time.Second) {
			return
		}
	}
	if code != galgo.CodeOK {
		n.log.Error("cannot reset the password of the root user; it keeps its password, and the next start tries again", "code", code)
		return
	}
	root, _ := n.engine.View().User(galgo.NumericID(metadata.RootUser))
	n.log.Warn("the root user has the configured password now, and keeps its name and its access tokens; remove system.reset_root_password, or the next start undoes any later change", "username", root.Name)
}
