package client

import (
	"strings"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/client/compress"
	"galgo/internal/protocol/iggy/wire"
)

func TestCompressionIsRefusedAtAServerWithoutIt(t *testing.T) {
	for _, answer := range []clienttest.Answer{clienttest.Deny(galgo.CodeInvalidCommand), clienttest.OK(wire.AbilityBundles.Append(nil))} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			hasPartitions(s, 1)
			s.Script(wire.CommandGetAbilities, answer)
			w := NewWriter(c, WriterConfig{Topic: "orders.events", Compression: compress.Zstd})
			if err := w.Write(t.Context(), valued("a")); err == nil || !strings.Contains(err.Error(), "leave out Compression") || OutcomeOf(err) != NotApplied {
				t.Errorf("got %v", err)
			}
			noError(t, w.Close(t.Context()))
		})
	}
}
