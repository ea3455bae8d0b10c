package dev

import (
	"context"
	"log/slog"
	"slices"

	"galgo/internal/cluster/peer"
	"galgo/internal/node"
	"galgo/internal/replica"
)

// peerWarnings are what the nodes say of each other at every start and stop.
var peerWarnings = []string{peer.UnreachableWarning, node.PeerLostWarning, replica.ViewChangeStarted, replica.ViewChangeCompleted}

// quietPeers logs peerWarnings only if the log also has information. Other warnings pass, such as that of a full disk.
type quietPeers struct{ slog.Handler }

func (q quietPeers) Handle(ctx context.Context, r slog.Record) error {
	if r.Level == slog.LevelWarn && !q.Enabled(ctx, slog.LevelInfo) && slices.Contains(peerWarnings, r.Message) {
		return nil
	}
	return q.Handler.Handle(ctx, r)
}

func (q quietPeers) WithAttrs(attrs []slog.Attr) slog.Handler {
	return quietPeers{q.Handler.WithAttrs(attrs)}
}

func (q quietPeers) WithGroup(name string) slog.Handler { return quietPeers{q.Handler.WithGroup(name)} }
