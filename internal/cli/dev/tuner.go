package dev

import (
	"context"
	"sync"

	"galgo/internal/node"
	"galgo/internal/node/runtimetune"
)

// tuner keeps the process within its memory, as galgo server does.
type tuner struct {
	options  *Options
	once     sync.Once
	stopping func()
}

// tune must return before a node opens its data. The first call decides, because all nodes have the same sizes.
func (t *tuner) tune(n *node.Options) {
	t.once.Do(func() {
		t.stopping = runtimetune.Start(context.Background(), n.Config, t.options.Nodes, t.options.Environ, n.Log)
	})
}

func (t *tuner) stop() {
	if t.stopping != nil {
		t.stopping()
	}
}
