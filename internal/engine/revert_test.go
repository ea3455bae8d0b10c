package engine

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
)

func TestOnlyTheLastWriteOfAnOffsetIsReverted(t *testing.T) {
	c, _, g := topicOf(t)
	c.sendMany(g, nil, 5)
	// write has all bodies in flight together, and returns the reply to the last.
	write := func(bodies ...partition.WriteBody) partition.OffsetReply {
		primary, replies, left := c.nodes[c.leader(g)].engine, make([]partition.OffsetReply, len(bodies)), len(bodies)
		for i, body := range bodies {
			primary.Write(partition.WriteHeader{Group: g}, body, func(r partition.OffsetReply) { replies[i], left = r, left-1 })
		}
		c.until("the writes have ended", func() bool { return left == 0 })
		return replies[len(bodies)-1]
	}
	store := func(key uint32, offset uint64, automatic bool) partition.WriteBody {
		return partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: key, Offset: offset, Monotone: automatic}
	}
	for _, tc := range []struct {
		between partition.WriteBody
		code    galgo.Code
	}{
		{store(2, 3, true), galgo.CodeOK}, {store(1, 3, true), galgo.CodeInvalidOffset}, {store(1, 3, false), galgo.CodeInvalidOffset},
		{partition.DeleteOffset{Kind: galgo.ConsumerSingle, Key: 1}, galgo.CodeInvalidOffset},
	} {
		for _, applied := range []bool{false, true} {
			write(store(1, 1, false))
			rest := []partition.WriteBody{tc.between, partition.RevertOffset{Kind: galgo.ConsumerSingle, Key: 1, Op: write(store(1, 3, true)).Op}}
			if applied {
				write(tc.between)
				rest = rest[1:]
			}
			if got := write(rest...).Code; got != tc.code {
				t.Fatalf("after %+v, applied %v: %v, want %v", tc.between, applied, got, tc.code)
			}
			for i := range c.nodes {
				if tc.code == galgo.CodeOK {
					c.storedIs(i, g, 1, 1)
				}
			}
		}
	}
}
