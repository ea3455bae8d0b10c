package metadata

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

var goldenGroupBatch = GroupBatch{{5, GroupWrite{Name: "a", After: 3, Commits: commitAt(7)}}, {6, GroupWrite{Name: "b"}}}

func TestGoldenGroupBatch(t *testing.T) {
	want := golden(t, "group_batch.v1.hex")
	if got, err := DecodeGroupBatch(want); err != nil || !reflect.DeepEqual(got, goldenGroupBatch) || !bytes.Equal(got.Encode(), want) {
		t.Errorf("decoded %+v, %v", got, err)
	}
	if AdmitGroupOperation(schema.OperationGroupBatch, GroupBatch{{0, goldenWrite}}.Encode()) {
		t.Error("a batch with a rebalance and an adoption is admitted")
	}
}

// A batch of such writes is logged without a trial, so one that did not decode would stop every replica.
func TestWriteThatFitsABatchDecodes(t *testing.T) {
	rng, fitting := rand.New(rand.NewPCG(1, 2)), 0
	names := []string{"g", "g", "é\x00", strings.Repeat("n", NameMax), "", "\xff", strings.Repeat("n", NameMax+1), strings.Repeat("é", NameMax)}
	texts := []string{"", "", "\xff", strings.Repeat("t", schema.CommitTextMax), strings.Repeat("t", schema.CommitTextMax+1)}
	for range 2000 {
		w := GroupWrite{Name: names[rng.IntN(len(names))], After: rng.Uint64(), Delete: rng.IntN(10) == 0}
		switch rng.IntN(10) {
		case 0:
			w.Rebalance = new(Rebalance)
		case 1:
			w.Adoptions = make([]Adoption, 1)
		}
		for range rng.IntN(4) {
			o := schema.CommittedOffset{Partition: rng.Uint32(), Next: int64(rng.Uint64()), Epoch: int32(rng.Uint32()), Text: texts[rng.IntN(len(texts))]}
			w.Commits = append(w.Commits, Commit{Group: rng.Uint64(), Purges: rng.Uint64(), Forget: rng.IntN(2) == 0, Transaction: rng.Uint64N(2), CommittedOffset: o})
		}
		if !w.FitsBatch() {
			continue
		}
		fitting++
		batch := GroupBatch{{rng.Uint32(), w}, goldenGroupBatch[0]}
		got, err := DecodeGroupBatch(batch.Encode())
		if err != nil || !reflect.DeepEqual(got, batch) {
			t.Fatalf("%+v decodes to %+v, %v", batch, got, err)
		}
	}
	if fitting < 400 {
		t.Errorf("only %d writes fit", fitting)
	}
}

// applyBatch compares the results and the state with those of the single writes in the same op.
func applyBatch(r *rig, batch GroupBatch) (codes []galgo.Code) {
	r.t.Helper()
	alone := &Machine{s: r.m.s.copied()}
	_, payload, _ := schema.SplitResult(r.apply(Input{Operation: schema.OperationGroupBatch, Body: batch.Encode()}).Body)
	results, err := batch.Results(payload)
	if err != nil {
		r.t.Fatal(err)
	}
	alone.s.applied, alone.s.timestamp = r.op, r.now()
	for i, w := range batch {
		code, commits, _ := schema.SplitResult(alone.onGroupWrite(&Input{User: w.User, Body: w.Encode()}).Body)
		if code != results[i].Code || !bytes.Equal(commits, results[i].Commits) {
			r.t.Fatalf("write %d has the result %v, and alone %v %v", i, results[i], code, commits)
		}
		codes = append(codes, code)
	}
	if !bytes.Equal(stateBytes(r.m), stateBytes(alone)) {
		r.t.Fatal("the batch leaves another state than its writes alone")
	}
	return codes
}

func TestEachWriteOfABatchHasItsOwnResult(t *testing.T) {
	r := coordinatedRig(t)
	r.raiseToLevel5()
	ann, bob := r.poller("ann"), r.poller("bob")
	write := func(by schema.Actor, name string, after uint64) UserWrite {
		return UserWrite{by.User, GroupWrite{Name: name, After: after, Commits: append(commitAt(int64(r.op)), Commit{Group: 99})}}
	}
	want := func(batch GroupBatch, want ...galgo.Code) {
		t.Helper()
		if got := applyBatch(r, batch); !reflect.DeepEqual(got, want) {
			t.Fatalf("the codes are %v, want %v", got, want)
		}
	}
	want(GroupBatch{write(ann, "a", 0), write(bob, "a", 0), write(bob, "b", 0)}, galgo.CodeOK, GroupOutdated, galgo.CodeOK)
	r.change(func(s *state) { s.coordinated.quota.total = quotaBytes })
	want(GroupBatch{write(ann, "a", r.op), write(ann, "new", 0), write(bob, "b", r.op)}, galgo.CodeOK, GroupStateFull, galgo.CodeOK)
}

func FuzzGroupBatch(f *testing.F) {
	f.Add(goldenGroupBatch.Encode())
	f.Fuzz(func(t *testing.T, body []byte) {
		batch, err := DecodeGroupBatch(body)
		if err != nil {
			return
		}
		if !bytes.Equal(batch.Encode(), body) {
			t.Fatalf("%+v encodes to other bytes", batch)
		}
		r := coordinatedRig(t)
		r.raiseToLevel5()
		applyBatch(r, batch)
		restored(t, r.m)
	})
}
