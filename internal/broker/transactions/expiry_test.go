package transactions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
	"galgo/internal/testutil/testenv"
)

type cluster struct {
	*metadata.Machine
	now time.Time
}

func (c *cluster) apply(op txn.TransactionOp) {
	c.Apply(metadata.Input{Op: c.View().Op() + 1, Timestamp: uint64(c.now.UnixMicro()), Operation: schema.OperationTransaction, Body: op.Encode()})
}

func (c *cluster) create(name string) {
	c.apply(txn.TransactionOp{Kind: txn.TransactionInit, Name: name, Producer: txn.NoProducer, Timeout: 1})
}

func (c *cluster) expire(e *expiry) {
	forget, _ := e.due(c.View(), c.now)
	for idle := range slices.Chunk(forget, txn.TransactionListMax) {
		c.apply(txn.TransactionOp{Kind: txn.TransactionForget, Idle: idle})
	}
}

// A job takes a new id ten times a second, for four times as many ids as a user keeps.
func TestAJobLosesOnlyItsOwnHistory(t *testing.T) {
	testenv.Long(t)
	c, e := &cluster{metadata.New(), time.Unix(1e9, 0)}, new(expiry)
	others := []string{"stopped-0-41", "stopped-0-42", "idle", "service-1", "service-2"}
	for _, name := range others {
		c.create(name)
	}
	for i := range 4 * idsKept {
		c.create(fmt.Sprint("flink-", i%100, "-", i/100))
		if c.now = c.now.Add(100 * time.Millisecond); i%8192 == 0 {
			c.expire(e)
		}
		if n := c.View().CountTransactionalIDs(); n > idsKept+2*8192 {
			t.Fatalf("%d ids after %d checkpoints", n, i)
		}
	}
	for _, name := range append(others, fmt.Sprint("flink-0-", 4*idsKept/100)) {
		if c.View().TransactionalID(name) == nil {
			t.Errorf("%s is forgotten", name)
		}
	}

	c.now = c.now.Add(expiryInterval)
	c.expire(e)
	c.create("busy")
	c.now = c.now.Add(idRetention) // The clock may have jumped.
	if c.expire(e); c.View().CountTransactionalIDs() != 1 || c.View().TransactionalID("busy") == nil {
		t.Errorf("%d ids are left after a week, want only the one that was used since the last look", c.View().CountTransactionalIDs())
	}
}
