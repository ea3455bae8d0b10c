package metadata

import (
	"bytes"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

// wholeRestore returns the ops of a whole restore up to its import.
func wholeRestore(t testing.TB, number uint64) []RestoreOp {
	options, err := schema.ParseTopicOptions(nil, 3)
	if err != nil {
		t.Fatal(err)
	}
	state := options.AppendState(nil)
	le.PutUint64(state[8:], 60e6) // an expiry that no client has sent
	options, _, _ = schema.DecodeTopicOptionsState(state)
	orders := RestoredTopic{Stream: "shop", Name: "orders", ID: 2, OffsetEpoch: 1, NextConsumerGroup: 9, Options: options, Epochs: []uint32{4, 5}}
	rest := orders
	rest.First, rest.Epochs = 2, []uint32{6}
	return []RestoreOp{
		{Step: RestoreBegin, Number: number, Token: 7, Source: RestoreSource{URL: "file:///backups", Series: 1, Backup: 2}},
		{Step: RestoreAdd, Number: number, Batch: RestoreBatch{
			Streams: []RestoredStream{{3, "shop"}}, Topics: []RestoredTopic{orders},
			Users: []RestoredUser{{ID: 5, SpareID: 6, Name: "alice", PasswordHash: "$argon2id$x", Active: true}},
		}},
		{Step: RestoreAdd, Number: number, Index: 1, Batch: RestoreBatch{
			Topics: []RestoredTopic{rest}, Tokens: []RestoredToken{{User: "alice", Name: "ci", Hash: TokenHash{1}}},
			Groups: []RestoredGroup{
				{Stream: "shop", Topic: "orders", Name: "native", ID: 4},
				{Stream: "shop", Topic: "orders", Name: "kafka", ID: 8, Origin: OriginCoordinator, Owner: "alice", Offsets: []schema.CommittedOffset{{Partition: 1, Next: 42}}},
			},
		}},
		{Step: RestoreImport, Number: number, Index: 2},
	}
}

// restore applies each op twice, as a proposer does that has lost the response, and restarts from a snapshot after it.
func (r *rig) restore(ops ...RestoreOp) {
	r.t.Helper()
	for _, o := range ops {
		in := Input{Operation: schema.OperationRestore, Body: r.placed(schema.OperationRestore, o.Encode())}
		if code, _, _ := schema.SplitResult(r.apply(in).Body); code != galgo.CodeOK {
			r.t.Fatalf("step %d: %v", o.Step, code)
		}
		before := stateBytes(r.m)
		if out := r.apply(in); len(out.Changes) > 0 || !bytes.Equal(before, stateBytes(r.m)) {
			r.t.Fatalf("the retry of step %d has changed the state", o.Step)
		}
		r.m = restored(r.t, r.m)
	}
}

var restoredOrders = schema.TopicRequest{Stream: galgo.NumericID(3), Topic: galgo.NumericID(2)}

func TestRestoreKeepsIDsEpochsAndCommits(t *testing.T) {
	r := newRig(t).raise()
	r.restore(wholeRestore(t, 1)...)
	v := r.m.View()
	topic, err := v.Topic(restoredOrders.Stream, restoredOrders.Topic)
	if err != nil || topic.Partitions != 3 || topic.OffsetEpoch != 1 {
		t.Fatalf("topic %+v: %v", topic, err)
	}
	for p := range v.Partitions(topic) {
		if p.OffsetEpoch != 4+p.ID || !v.IsRestoringGroup(p.Group) {
			t.Errorf("partition %+v has lost its epoch, or is open", p)
		}
	}
	alice, _ := v.User(galgo.NumericID(5))
	g, _ := v.ConsumerGroupAt(3, 2, 8)
	if o, _ := g.Subscription.Offset(1); o.Next != 42 || g.Subscription.Owner != alice.Actor() || alice.Tokens != 1 {
		t.Errorf("subscription %+v of user %+v", g.Subscription, alice)
	}

	r.wantCode(CodeRestoring, schema.OperationPurgeTopic, restoredOrders.Append(nil))
	r.wantCode(CodeRestoring, schema.OperationPurgeStream, schema.StreamRequest{Stream: restoredOrders.Stream}.Append(nil))
	r.restore(RestoreOp{Step: RestoreOpen, Number: 1})
	if v = r.m.View(); v.IsRestoring(topic) || !v.IsRetentionPaused(topic) {
		t.Error("want an open topic whose retention is paused")
	}
	r.restore(RestoreOp{Step: RestoreResumeRetention, Number: 1, Index: v.Restore().Ended})
	if r.m.View().IsRetentionPaused(topic) {
		t.Error("retention is still paused")
	}
	r.must(schema.OperationPurgeTopic, restoredOrders.Append(nil))
}

func TestCancelledRestoreLeavesNothing(t *testing.T) {
	r := newRig(t).raise()
	empty := r.m.View().Counts()
	for steps := range uint64(4) {
		number := steps + 1
		r.restore(wholeRestore(t, number)[:number]...)
		r.restore(RestoreOp{Step: RestoreAbort, Number: number}, RestoreOp{Step: RestoreRemove, Number: number})
		if v := r.m.View(); v.Counts() != empty || v.Restore().Phase != RestoreCancelled {
			t.Fatalf("after %d steps: %+v, phase %v", number, v.Counts(), v.Restore().Phase)
		}
	}
}

func TestDeletionDuringRestore(t *testing.T) {
	for op, request := range map[schema.Operation]schema.Body{
		schema.OperationDeleteTopic: restoredOrders, schema.OperationDeleteStream: schema.StreamRequest{Stream: restoredOrders.Stream},
	} {
		r, ops := newRig(t).raise(), wholeRestore(t, 1)
		r.restore(ops[:2]...)
		r.must(op, request.Append(nil))
		r.restore(append(ops[2:], RestoreOp{Step: RestoreOpen, Number: 1})...)
		if n := r.m.View().Counts(); n.Topics+n.Partitions+n.ConsumerGroups > 0 {
			t.Errorf("after %v: %+v", op, n)
		}
	}
}

func TestATopicIsNotRestoredWithoutItsStream(t *testing.T) {
	shop := galgo.NamedID("shop")
	for op, request := range map[schema.Operation]schema.Body{
		schema.OperationDeleteStream: schema.StreamRequest{Stream: shop}, schema.OperationUpdateStream: schema.UpdateStreamRequest{Stream: shop, Name: "other"},
	} {
		r := newRig(t).raise()
		r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "shop"}.Append(nil))
		r.restore(RestoreOp{Step: RestoreBegin, Number: 1, Source: RestoreSource{Stream: "shop", Topic: "orders"}},
			RestoreOp{Step: RestoreAdd, Number: 1, Batch: RestoreBatch{Streams: []RestoredStream{{Name: "shop"}}}})
		r.must(op, request.Append(nil))
		err := r.m.View().TryRestore(RestoreOp{Step: RestoreAdd, Number: 1, Index: 1, Batch: RestoreBatch{Topics: wholeRestore(t, 1)[1].Batch.Topics}})
		if err == nil || !strings.Contains(err.Error(), `stream "shop" was deleted or renamed`) {
			t.Errorf("after %v: %v", op, err)
		}
	}
}

func TestTryRestoreNamesTheConflict(t *testing.T) {
	r := newRig(t).raise()
	if err := r.m.View().TryRestore(wholeRestore(t, 1)...); err != nil {
		t.Fatal(err)
	}
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "live"}.Append(nil))
	if err := r.m.View().TryRestore(wholeRestore(t, 1)...); err == nil || !strings.Contains(err.Error(), `"live"`) {
		t.Errorf("got %v, want a refusal that names the stream", err)
	}
}

var beginWithSchemas = RestoreOp{Step: RestoreBegin, Number: 2, Source: RestoreSource{Stream: "s", SchemaContext: "c", OtherSchemas: true, Encrypted: true}}

func TestTheChoicesOfSchemasHaveTheirBytes(t *testing.T) {
	if got := appendRestoreSource(nil, &beginWithSchemas.Source); !bytes.HasSuffix(got, []byte("\x01s\x00\x00\x00\x02\x01c\x03\x01")) {
		t.Errorf("got %x", got)
	}
}

func FuzzRestoreOp(f *testing.F) {
	f.Add(beginWithSchemas.Encode())
	for _, o := range wholeRestore(f, 1) {
		f.Add(o.Encode())
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		o, err := DecodeRestoreOp(body)
		if err != nil {
			return
		}
		if again := o.Encode(); !bytes.Equal(again, body) {
			t.Fatalf("%x encodes to %x", body, again)
		}
		r := newRig(t).raise()
		r.restore(wholeRestore(t, 1)[:2]...)
		r.apply(Input{Operation: schema.OperationRestore, Body: body})
		restored(t, r.m)
	})
}

func TestABackupDoesNotExpireWhileItIsRestored(t *testing.T) {
	r := newRig(t).raise()
	backUp := func(number uint64) (kept int) {
		for _, step := range []BackupStep{BackupBegin, BackupClaim, BackupFinish} {
			r.apply(Input{Operation: schema.OperationBackup, Body: BackupOp{Step: step, Number: number, Series: 1}.Encode()})
		}
		return len(r.m.View().Backups().Kept)
	}
	backUp(1)
	backUp(2)
	r.restore(wholeRestore(t, 1)...)
	if kept := backUp(3); kept != 2 {
		t.Errorf("%d backups are kept during the restore, want its own and the newest", kept)
	}
	r.restore(RestoreOp{Step: RestoreOpen, Number: 1})
	if kept := backUp(4); kept != 1 {
		t.Errorf("%d backups are kept afterwards", kept)
	}
}

// copyRig has the unused groups native and kafka.
func copyRig(t testing.TB) *rig {
	r, ops := newRig(t).raise(), wholeRestore(t, 1)
	for i := range ops[2].Batch.Groups {
		ops[2].Batch.Groups[i].Unused = true
	}
	r.restore(append(ops, RestoreOp{Step: RestoreOpen, Number: 1})...)
	return r
}

func TestGroupOfACopyIsUnusedUntilItJoinsOrCommits(t *testing.T) {
	for want, use := range map[string]func(*rig){
		"native kafka": func(*rig) {},
		"native": func(r *rig) {
			k, _ := r.m.View().CoordinatedGroup("kafka")
			p, _ := r.m.View().PartitionAt(3, 2, 1)
			w := GroupWrite{Name: k.Name, After: k.Version, Commits: []Commit{CommitIn(p, 43, NoEpoch, "")}}
			r.apply(Input{Operation: schema.OperationGroupWrite, Body: w.Encode()})
		},
		"kafka": func(r *rig) {
			r.must(schema.OperationJoinConsumerGroup, schema.GroupRequest{Stream: restoredOrders.Stream, Topic: restoredOrders.Topic, Group: galgo.NamedID("native")}.Append(nil))
		},
		"": func(r *rig) { r.must(schema.OperationDeleteTopic, restoredOrders.Append(nil)) },
	} {
		r := copyRig(t)
		use(r)
		var unused []string
		v := restored(t, r.m).View() // It refuses a mark without a group.
		for g := range v.AllConsumerGroups() {
			if v.IsUnusedCopy(g) {
				unused = append(unused, g.Name)
			}
		}
		if got := strings.Join(unused, " "); got != want {
			t.Errorf("%q are unused, want %q", got, want)
		}
	}
}

func TestLostUploadsHaveTheirBytes(t *testing.T) {
	op := RestoreOp{Step: RestoreBegin, Source: RestoreSource{LostUploads: 7}}
	got, err := DecodeRestoreOp(op.Encode())
	if b := appendRestoreSource(nil, &op.Source); err != nil || got.Source != op.Source || !bytes.HasSuffix(b, []byte{4, 7, 0, 0, 0, 0}) {
		t.Errorf("got %x, %v", b, err)
	}
}
