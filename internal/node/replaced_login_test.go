package node

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

// The primary refuses only what a login has overtaken after this check.
func TestNodeRefusesTheStoreOfAnEarlierLogin(t *testing.T) {
	watch(t, 1, func(w *watched) {
		w.options.Config.Root.Username, w.options.Config.Root.Password = "iggy", "iggy"
		p := w.start(0, empty())
		p.serves(w.T)
		root, err := w.dial("iggy", "iggy")
		w.must(root, err)
		w.must(root.CreateStream(w.Context(), "shop"))
		w.addTopic(root, "orders")

		c, session := signInAt(w.T, p.node.backend)
		store := func() galgo.Code {
			_, code := c.Consumer().OffsetTarget(session.Caller(1), galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, shop, orders, codec.Partition(0))
			return code
		}
		before := store()
		if signInAt(w.T, p.node.backend); before != galgo.CodeOK || store() != galgo.CodeStaleClient {
			w.Errorf("a store gets %v before the client's next login, and %v after it", before, store())
		}
	})
}
