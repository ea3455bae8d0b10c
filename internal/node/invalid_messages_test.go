package node

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/config"
	"galgo/internal/vsr"
)

func TestSenderOfInsaneFramesIsNamedNowAndThen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		c := &cluster{node: &Node{log: slog.New(slog.NewTextHandler(&out, nil))}}
		c.node.cfg.Cluster.Nodes = []config.Node{{Name: "b", ReplicaID: 1}}
		for range 11 {
			c.logInvalid(1, vsr.ErrInvalidMessage)
			time.Sleep(invalidLogInterval / 10)
		}
		if text := out.String(); strings.Count(text, "node=b") != 2 || !strings.Contains(text, `"refused so far"=11`) {
			t.Errorf("want two records that name the node:\n%s", text)
		}
	})
}
