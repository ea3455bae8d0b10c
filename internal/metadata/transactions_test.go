package metadata

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
)

// transact applies an op that is based on the current state, and returns its result.
func (r *rig) transact(op txn.TransactionOp) txn.TransactionResult {
	if id := r.m.View().TransactionalID(op.Name); id != nil {
		op.After, op.Begun = id.Version, id.OpenTransaction()
	}
	op.Spare = int64(r.m.s.applied)
	_, payload, _ := schema.SplitResult(r.apply(Input{Operation: schema.OperationTransaction, Body: op.Encode()}).Body)
	result, err := txn.DecodeTransactionResult(payload)
	if err != nil {
		r.t.Fatal(err)
	}
	return result
}

// The end of the last epoch changes the producer id. Its retry, and the end in the partitions, must still work.
func TestEpochsRunOut(t *testing.T) {
	r := coordinatedRig(t).raise()
	r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "a", Producer: txn.NoProducer})
	r.change(func(s *state) {
		for range math.MaxInt16 - 1 {
			s.transactions.Apply(s, &txn.TransactionOp{Kind: txn.TransactionInit, Name: "a", After: s.applied, Producer: txn.NoProducer})
		}
	})
	last := r.m.View().TransactionalID("a").Producer
	begun := r.transact(txn.TransactionOp{Kind: txn.TransactionAdd, Name: "a", Producer: last, Partitions: []uint64{1}}).Begun
	end := txn.TransactionOp{Kind: txn.TransactionEnd, Name: "a", Producer: last, Commit: true, Raise: true}
	first, retry := r.transact(end), r.transact(end)
	if first.Outcome != txn.TransactionOK || first.Producer.ID == last.ID || first.Producer.Epoch != 0 || retry != first {
		t.Fatalf("after %+v: %+v, and then %+v", last, first, retry)
	}
	if x, ok := restored(t, r.m).View().Unfinished(begun); !ok || !x.Committed {
		t.Fatalf("the transaction is %+v", x)
	}
	r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "a", Producer: txn.NoProducer})
	if got := r.transact(end); got.Outcome == txn.TransactionOK {
		t.Fatalf("a fenced producer is told the new epoch: %+v", got)
	}
}

func TestOneUserCannotFillTheTransactions(t *testing.T) {
	r := coordinatedRig(t).raise()
	greedy, modest := schema.Actor{User: 1, Born: 100}, schema.Actor{User: 2, Born: 200}
	p := r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "open", Producer: txn.NoProducer, By: greedy}).Producer
	r.transact(txn.TransactionOp{Kind: txn.TransactionAdd, Name: "open", Producer: p, Partitions: []uint64{1}})
	r.change(func(s *state) {
		for i, outcome := 0, txn.TransactionOK; outcome == txn.TransactionOK && i < 200_000; i++ {
			outcome = s.transactions.Apply(s, &txn.TransactionOp{Kind: txn.TransactionInit, Name: fmt.Sprintf("%0255d", i), Producer: txn.NoProducer, By: greedy}).Outcome
		}
	})
	create := func(by schema.Actor, name string) txn.TransactionOutcome {
		return r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: strings.Repeat(name, 255), Producer: txn.NoProducer, By: by}).Outcome
	}
	if create(greedy, "b") != txn.TransactionsFull || create(modest, "c") != txn.TransactionOK {
		t.Fatal("want only the greedy user refused")
	}
	if got := r.transact(txn.TransactionOp{Kind: txn.TransactionEnd, Name: "open", Producer: p, Commit: true}); got.Outcome != txn.TransactionOK {
		t.Fatalf("the end of an open transaction is refused: %+v", got)
	}
}

// What is admitted can be applied, and leaves a state that a snapshot holds.
func FuzzTransactionOp(f *testing.F) {
	for kind := txn.TransactionInit; kind <= txn.TransactionAbort; kind++ {
		f.Add((&txn.TransactionOp{Kind: kind, Name: "a", Commit: true, Partitions: []uint64{2}}).Encode())
	}
	f.Add((&txn.TransactionOp{Kind: txn.TransactionForget, Idle: []txn.IdleID{{Name: "a", Version: 1}}}).Encode())
	f.Fuzz(func(t *testing.T, body []byte) {
		op, err := txn.DecodeTransactionOp(body)
		if err != nil {
			return
		}
		r := coordinatedRig(t).raise()
		op.Producer = r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "a", Producer: txn.NoProducer}).Producer
		commits := commitAt(5)
		commits[0].Transaction = r.transact(txn.TransactionOp{Kind: txn.TransactionAdd, Name: "a", Producer: op.Producer, Partitions: []uint64{1}}).Begun
		r.write(galgo.CodeOK, GroupWrite{Name: "k", Commits: commits})
		r.transact(op)
		if n := len(restored(t, r.m).View().EncodeState()); n > r.m.s.size() {
			t.Fatalf("the state has %d bytes, and counts %d", n, r.m.s.size())
		}
	})
}

func TestDelayedTransactionOpsChangeNothing(t *testing.T) {
	r := coordinatedRig(t).raise()
	p := r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "a", Producer: txn.NoProducer}).Producer
	add, end := txn.TransactionOp{Kind: txn.TransactionAdd, Name: "a", Producer: p}, txn.TransactionOp{Kind: txn.TransactionEnd, Name: "a", Producer: p}
	delayed := func(op txn.TransactionOp) func() {
		id := r.m.View().TransactionalID("a")
		op.After, op.Begun = id.Version, id.OpenTransaction()
		return func() {
			t.Helper()
			before := *r.m.View().TransactionalID("a")
			r.apply(Input{Operation: schema.OperationTransaction, Body: op.Encode()})
			if after := *r.m.View().TransactionalID("a"); after != before {
				t.Errorf("the delayed %+v has changed the id to %+v", op, after)
			}
		}
	}
	lateEnd, lateAdd := delayed(end), delayed(add)
	r.transact(add)
	lateEnd()
	r.transact(end)
	lateAdd()
}

func TestPendingOffsetEndsWithItsGroup(t *testing.T) {
	r := coordinatedRig(t).raise()
	p := r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "a", Producer: txn.NoProducer}).Producer
	commits := commitAt(5)
	commits[0].Transaction = r.transact(txn.TransactionOp{Kind: txn.TransactionAdd, Name: "a", Producer: p}).Begun
	r.write(galgo.CodeOK, GroupWrite{Name: "k", Commits: commits})
	if !r.m.View().HasPendingOffset(commits[0].Group, "k") {
		t.Fatal("the offset is not pending")
	}
	r.write(galgo.CodeOK, GroupWrite{Name: "k", After: r.op, Delete: true})
	if r.m.View().HasPendingOffset(commits[0].Group, "k") {
		t.Error("the next group of that name would get the offset")
	}
}
