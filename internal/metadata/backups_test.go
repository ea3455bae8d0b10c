package metadata

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

func TestBackupsExpireByCount(t *testing.T) {
	var b Backups
	for n := uint64(1); n <= 12; n++ { // three a day
		b.apply(BackupOp{Step: BackupBegin, Number: n}, 0)
		b.apply(BackupOp{Step: BackupFinish, Number: n, Time: (n - 1) * microsPerDay / 3, Expiry: Expiry{KeepLast: 2, KeepDaily: 3}}, 0)
		b.apply(BackupOp{Step: BackupPin, Number: 2}, 0)
	}
	if kept, want := keptNumbers(b), []uint64{2, 6, 9, 11, 12}; !slices.Equal(kept, want) {
		t.Errorf("kept %v, want %v", kept, want)
	}
	if left := (Expiry{}).apply(b.Kept[1:]); len(left) != 1 || left[0].Number() != 12 {
		t.Errorf("the strictest rule keeps %v, want the newest", left)
	}
}

func TestAReplacedAttemptChangesNothing(t *testing.T) {
	var b Backups
	b.apply(BackupOp{Step: BackupBegin, Number: 1}, 0)
	b.apply(BackupOp{Step: BackupBegin, Number: 2}, 0)
	before := b
	for step := BackupBegin; step <= BackupFail; step++ {
		if code := b.apply(BackupOp{Step: step, Number: 1, Index: 5, Done: 5}, 0); code != CodeBackupOutdated || !reflect.DeepEqual(b, before) {
			t.Errorf("step %d: %v, %+v", step, code, b)
		}
	}
}

func TestBackupsSurviveASnapshot(t *testing.T) {
	m := New()
	m.Apply(Input{Op: 1, Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level3, ID: ClusterID{1}}.Encode()})
	for i, o := range []BackupOp{
		{Step: BackupRequest}, {Step: BackupBegin, Number: 1, Token: 2, Series: 3}, {Step: BackupClaim, Number: 1},
		{Step: BackupProgress, Number: 1, Done: 4, Total: 5}, {Step: BackupSave, Number: 1, Index: 6},
		{Step: BackupFinish, Number: 1, Index: 7, Time: 8, Done: 9, Total: 10}, {Step: BackupPin, Number: 1},
		{Step: BackupBegin, Number: 2}, {Step: BackupFail, Number: 2, Reason: "bad \xff byte"}, {Step: BackupInit, Series: 3},
	} {
		out := m.Apply(Input{Op: uint64(i + 2), Timestamp: 11, Operation: schema.OperationBackup, Body: o.Encode()})
		if code, _, _ := schema.SplitResult(out.Body); code != galgo.CodeOK {
			t.Fatalf("%+v: %v", o, code)
		}
		state := m.View().EncodeState()
		again, err := Decode(state, m.View().EncodeClients())
		if err != nil || !reflect.DeepEqual(again.View().Backups(), m.View().Backups()) || !bytes.Equal(again.View().EncodeState(), state) {
			t.Fatalf("after %+v the snapshot does not restore the records: %v", o, err)
		}
	}
}

func FuzzBackupOp(f *testing.F) {
	f.Add(BackupOp{Step: BackupFail, Number: 1, Reason: "away"}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := DecodeBackupOp(b); err == nil && !bytes.Equal(o.Encode(), b) {
			t.Fatalf("%x encodes as %x", b, o.Encode())
		}
	})
}

func TestTheNewestCompleteBackupOutlastsPartialOnes(t *testing.T) {
	var b Backups
	for n, reason := range []string{"", "", "partial", "partial", "partial"} {
		number := uint64(n + 1)
		b.apply(BackupOp{Step: BackupBegin, Number: number}, number)
		b.apply(BackupOp{Step: BackupFinish, Number: number, Time: number, Reason: reason, Expiry: Expiry{KeepLast: 2}}, number)
	}
	if newest, _ := b.Newest(); len(b.Kept) != 3 || newest.Number() != 2 || b.Failure.Number != 5 || b.Failures != 3 || b.Running {
		t.Errorf("the records are %+v", b)
	}
	var decoded state
	r := stored.NewReader("section", (&state{backups: b}).appendBackups(nil))
	if decoded.decodeBackups(r); r.End() != nil || !slices.Equal(decoded.backups.Kept, b.Kept) {
		t.Errorf("decoded as %+v: %v", decoded.backups, r.End())
	}
}

func keptNumbers(b Backups) (numbers []uint64) {
	for _, k := range b.Kept {
		numbers = append(numbers, k.Number())
	}
	return numbers
}

func TestManyRequestsDoNotExpireTheRecentPast(t *testing.T) {
	var b Backups
	expiry := Expiry{KeepLast: 3, Interval: 100}
	for n, time := range []uint64{100, 200, 300, 400, 401, 402, 403, 404, 405} {
		b.apply(BackupOp{Step: BackupBegin, Number: uint64(n + 1)}, time)
		b.apply(BackupOp{Step: BackupFinish, Number: uint64(n + 1), Time: time, Expiry: expiry}, time)
	}
	if got, want := keptNumbers(b), []uint64{2, 3, 4, 7, 8, 9}; !slices.Equal(got, want) {
		t.Errorf("kept %v, want %v", got, want)
	}
	for n, c := range []struct {
		expiry Expiry
		want   []uint64
	}{{expiry, keptNumbers(b)}, {Expiry{}, keptNumbers(b)}, {Expiry{KeepLast: 1}, []uint64{9}}} {
		b.apply(BackupOp{Step: BackupBegin, Number: uint64(10 + n)}, 1e9)
		b.apply(BackupOp{Step: BackupFail, Number: uint64(10 + n), Expiry: c.expiry}, 1e9)
		if got := keptNumbers(b); !slices.Equal(got, c.want) {
			t.Errorf("a failure with %+v keeps %v, want %v", c.expiry, got, c.want)
		}
	}
}
