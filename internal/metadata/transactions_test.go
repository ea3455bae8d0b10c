package metadata

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

// transact applies an op that is based on the current state, and returns its result.
func (r *rig) transact(op TransactionOp) TransactionResult {
	if id := r.m.View().TransactionalID(op.Name); id != nil {
		op.After, op.Begun = id.Version, id.OpenTransaction()
	}
	op.Spare = int64(r.m.s.applied)
	_, payload, _ := schema.SplitResult(r.apply(Input{Operation: schema.OperationTransaction, Body: op.Encode()}).Body)
	result, err := DecodeTransactionResult(payload)
	if err != nil {
		r.t.Fatal(err)
	}
	return result
}

func TestGoldenTransactionOp(t *testing.T) {
	op := TransactionOp{TransactionAdd, "a", 1, 2, Producer{3, 4}, 5, Actor{6, 7}, 8, true, false, []uint64{9}, []uint64{10}, []IdleID{{"b", 11}}}
	const z = "00000000000000"
	want := "0102" + "0161" + "01" + z + "02" + z + "03" + z + "0400" + "05" + z + "06000000" + "07" + z + "08000000" + "0100" +
		"01000000" + "09" + z + "01000000" + "0a" + z + "01000000" + "0162" + "0b" + z
	if got := hex.EncodeToString(op.Encode()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The end of the last epoch changes the producer id. Its retry, and the end in the partitions, must still work.
func TestEpochsRunOut(t *testing.T) {
	r := coordinatedRig(t).raise()
	r.transact(TransactionOp{Kind: TransactionInit, Name: "a", Producer: NoProducer})
	r.change(func(s *state) {
		id := *s.transactions.TransactionalID("a")
		id.Producer.Epoch = epochMax
		s.transactions.putID(&id)
	})
	last := r.m.View().TransactionalID("a").Producer
	begun := r.transact(TransactionOp{Kind: TransactionAdd, Name: "a", Producer: last, Partitions: []uint64{1}}).Begun
	end := TransactionOp{Kind: TransactionEnd, Name: "a", Producer: last, Commit: true, Raise: true}
	first, retry := r.transact(end), r.transact(end)
	if first.Outcome != TransactionOK || first.Producer.ID == last.ID || first.Producer.Epoch != 0 || retry != first {
		t.Fatalf("after %+v: %+v, and then %+v", last, first, retry)
	}
	if x, ok := restored(t, r.m).View().Unfinished(begun); !ok || !x.Committed {
		t.Fatalf("the transaction is %+v", x)
	}
	r.transact(TransactionOp{Kind: TransactionInit, Name: "a", Producer: NoProducer})
	if got := r.transact(end); got.Outcome == TransactionOK {
		t.Fatalf("a fenced producer is told the new epoch: %+v", got)
	}
}

func TestOneUserCannotFillTheTransactions(t *testing.T) {
	r := coordinatedRig(t).raise()
	greedy, modest := Actor{1, 100}, Actor{2, 200}
	p := r.transact(TransactionOp{Kind: TransactionInit, Name: "open", Producer: NoProducer, By: greedy}).Producer
	r.transact(TransactionOp{Kind: TransactionAdd, Name: "open", Producer: p, Partitions: []uint64{1}})
	r.change(func(s *state) {
		for i := 0; (transactor{s}).hasRoom(greedy, 400); i++ {
			s.transactions.putID(&TransactionalID{Name: fmt.Sprintf("%0255d", i), Owner: greedy, Version: 1})
		}
	})
	create := func(by Actor, name string) TransactionOutcome {
		return r.transact(TransactionOp{Kind: TransactionInit, Name: strings.Repeat(name, 255), Producer: NoProducer, By: by}).Outcome
	}
	create(greedy, "a")
	if create(greedy, "b") != TransactionsFull || create(modest, "c") != TransactionOK {
		t.Fatal("want only the greedy user refused")
	}
	if got := r.transact(TransactionOp{Kind: TransactionEnd, Name: "open", Producer: p, Commit: true}); got.Outcome != TransactionOK {
		t.Fatalf("the end of an open transaction is refused: %+v", got)
	}
}

// What is admitted can be applied, and leaves a state that a snapshot holds.
func FuzzTransactionOp(f *testing.F) {
	for kind := TransactionInit; kind <= TransactionAbort; kind++ {
		f.Add((&TransactionOp{Kind: kind, Name: "a", Commit: true, Partitions: []uint64{2}}).Encode())
	}
	f.Add((&TransactionOp{Kind: TransactionForget, Idle: []IdleID{{"a", 1}}}).Encode())
	f.Fuzz(func(t *testing.T, body []byte) {
		op, err := DecodeTransactionOp(body)
		if err != nil {
			return
		}
		r := coordinatedRig(t).raise()
		op.Producer = r.transact(TransactionOp{Kind: TransactionInit, Name: "a", Producer: NoProducer}).Producer
		commits := commitAt(5)
		commits[0].Transaction = r.transact(TransactionOp{Kind: TransactionAdd, Name: "a", Producer: op.Producer, Partitions: []uint64{1}}).Begun
		r.write(galgo.CodeOK, GroupWrite{Name: "k", Commits: commits})
		r.transact(op)
		if n := len(restored(t, r.m).View().EncodeState()); n > r.m.s.size() {
			t.Fatalf("the state has %d bytes, and counts %d", n, r.m.s.size())
		}
	})
}

func TestDelayedTransactionOpsChangeNothing(t *testing.T) {
	r := coordinatedRig(t).raise()
	p := r.transact(TransactionOp{Kind: TransactionInit, Name: "a", Producer: NoProducer}).Producer
	add, end := TransactionOp{Kind: TransactionAdd, Name: "a", Producer: p}, TransactionOp{Kind: TransactionEnd, Name: "a", Producer: p}
	delayed := func(op TransactionOp) func() {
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
	p := r.transact(TransactionOp{Kind: TransactionInit, Name: "a", Producer: NoProducer}).Producer
	commits := commitAt(5)
	commits[0].Transaction = r.transact(TransactionOp{Kind: TransactionAdd, Name: "a", Producer: p}).Begun
	r.write(galgo.CodeOK, GroupWrite{Name: "k", Commits: commits})
	if !r.m.View().HasPendingOffset(commits[0].Group, "k") {
		t.Fatal("the offset is not pending")
	}
	r.write(galgo.CodeOK, GroupWrite{Name: "k", After: r.op, Delete: true})
	if r.m.View().HasPendingOffset(commits[0].Group, "k") {
		t.Error("the next group of that name would get the offset")
	}
}
