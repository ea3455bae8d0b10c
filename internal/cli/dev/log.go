package dev

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"galgo/internal/cluster/peer"
	"galgo/internal/node"
)

// peerWarnings begin what the nodes say of each other at every start and stop.
var peerWarnings = []string{peer.UnreachableWarning, node.PeerLostWarning, "view change "}

// quietPeers logs peerWarnings only if the log also has information. Other warnings pass, such as that of a full disk.
type quietPeers struct{ slog.Handler }

func (q quietPeers) Handle(ctx context.Context, r slog.Record) error {
	begins := func(start string) bool { return strings.HasPrefix(r.Message, start) }
	if r.Level == slog.LevelWarn && !q.Enabled(ctx, slog.LevelInfo) && slices.ContainsFunc(peerWarnings, begins) {
		return nil
	}
	return q.Handler.Handle(ctx, r)
}

func (q quietPeers) WithAttrs(attrs []slog.Attr) slog.Handler {
	return quietPeers{q.Handler.WithAttrs(attrs)}
}

func (q quietPeers) WithGroup(name string) slog.Handler { return quietPeers{q.Handler.WithGroup(name)} }
