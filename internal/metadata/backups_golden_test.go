package metadata

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// hexOfUint64s returns small numbers as u64 each.
func hexOfUint64s(values ...uint8) (text string) {
	for _, v := range values {
		text += fmt.Sprintf("%02x00000000000000", v)
	}
	return text
}

var (
	goldenSource = RestoreSource{
		URL: "u", Series: 1, Backup: 2, Earlier: 3, Until: 4, Time: 5, Topics: 6, Partitions: 7, Bytes: 8,
		Stream: "s", Topic: "t", AsStream: "a", AsTopic: "b", Encrypted: true,
	}
	goldenSourceHex = "010075" + hexOfUint64s(1, 2, 3, 4, 5, 6, 7, 8) + "0173" + "0174" + "0161" + "0162" + "01"
)

func checkGoldenOp[Op interface{ Encode() []byte }](t *testing.T, op Op, decode func([]byte) (Op, error), want string) {
	t.Helper()
	if got := hex.EncodeToString(op.Encode()); got != want {
		t.Errorf("encodes to\n%s, want\n%s", got, want)
	}
	b, _ := hex.DecodeString(want)
	if got, err := decode(b); err != nil || !reflect.DeepEqual(got, op) {
		t.Errorf("decodes to\n%+v, %v, want\n%+v", got, err, op)
	}
}

func TestGoldenNumbersOfBackupsAndRestores(t *testing.T) {
	got := fmt.Sprintf("%d %d %d %d",
		[]schema.Operation{schema.OperationBackup, schema.OperationRestore},
		[]BackupStep{BackupRequest, BackupInit, BackupPin, BackupUnpin, BackupBegin, BackupClaim, BackupProgress, BackupSave, BackupFinish, BackupFail, BackupSign},
		[]RestoreStep{RestoreBegin, RestoreAdd, RestoreImport, RestoreOpen, RestoreDelay, RestoreAbort, RestoreRemove, RestoreResumeRetention},
		[]RestorePhase{RestoreCreating, RestoreImporting, RestoreDone, RestoreRemoving, RestoreFailed, RestoreCancelled})
	if want := "[103 104] [1 2 3 4 5 6 7 8 9 10 11] [1 2 3 4 5 6 7 8] [1 2 3 4 5 6]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestGoldenBackupOp(t *testing.T) {
	op := BackupOp{Step: BackupFinish, Number: 1, Token: 2, Series: 3, Index: 4, Time: 5, Done: 6, Total: 7, Expiry: Expiry{KeepLast: 8, KeepDaily: 9}, Reason: "r"}
	checkGoldenOp(t, op, DecodeBackupOp, "01"+"09"+hexOfUint64s(1, 2, 3, 4, 5, 6, 7)+"08000000"+"09000000"+"010072")
	op.Expiry.Interval = 10
	checkGoldenOp(t, op, DecodeBackupOp, "01"+"09"+hexOfUint64s(1, 2, 3, 4, 5, 6, 7)+"08000000"+"09000000"+"010072"+hexOfUint64s(10))
}

func TestGoldenRestoreOp(t *testing.T) {
	const one = "01000000"
	op := RestoreOp{Step: RestoreAdd, Number: 1, Token: 2, Index: 3, Node: "n", Reason: "r", Source: goldenSource, Batch: RestoreBatch{
		Streams: []RestoredStream{{ID: 4, Name: "s"}},
		Topics:  []RestoredTopic{{Stream: "s", Name: "t", ID: 5, OffsetEpoch: 6, NextConsumerGroup: 7, Options: schema.DefaultTopicOptions(), First: 8, Epochs: []uint32{9}}},
		Users: []RestoredUser{{
			ID: 10, SpareID: 11, Name: "ann", CreatedAt: 12, PasswordHash: "$h", Active: true, Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ReadStreams: true}},
		}},
		Tokens: []RestoredToken{{User: "ann", Name: "ci", Hash: TokenHash{0xff}, ExpiresAt: 13}},
		Groups: []RestoredGroup{{
			Stream: "s", Topic: "t", Name: "g", ID: 14, Unused: true, Origin: OriginCoordinator, Owner: "o", Creator: "c", Payer: "p",
			Offsets: []schema.CommittedOffset{{Partition: 15, Next: 16, Epoch: NoEpoch, Text: "x"}},
		}},
	}}
	const options = "01010000" + "00040000" + "ffffffffffffffff" + "ffffffffffffffff" + "0000004000000000" + "0000100000000000" + "00000000"
	checkGoldenOp(t, op, DecodeRestoreOp, "01"+"02"+hexOfUint64s(1, 2, 3)+"016e"+"010072"+goldenSourceHex+
		one+"04000000"+"0173"+
		one+"0173"+"0174"+"05000000"+"06000000"+hexOfUint64s(7)+options+"08000000"+one+"09000000"+
		one+"0a000000"+"0b000000"+"03616e6e"+hexOfUint64s(12)+"02002468"+"01"+"01"+"0b000000"+"0000000000010000000000"+
		one+"03616e6e"+"026369"+"ff"+strings.Repeat("00", 31)+hexOfUint64s(13)+
		one+"0173"+"0174"+"0167"+"0e000000"+"01"+"02"+"016f"+"0163"+"0170"+one+"0f000000"+hexOfUint64s(16)+"ffffffff"+"010078")
}

// sectionsRig has the first two sections of a snapshot, with another value in each field.
func sectionsRig(t testing.TB) *rig {
	r := newRig(t).raise()
	r.restore(wholeRestore(t, 1)...)
	s := &r.m.s
	s.backups = Backups{
		Created: true, Running: true, Series: 1, Last: 20, Token: 3, Started: 4, Done: 5, Total: 6, Base: BackupObject{7, 8}, Failures: 9,
		Failure: BackupFailure{10, 11, "r"}, Attempts: []BackupAttempt{{12, 13}},
		Kept: []Backup{{Index: BackupObject{14, 15}, Time: 16, Bytes: 17, Uploaded: 18, Pinned: true}},
	}
	s.restore.last = Restore{
		Phase: RestoreImporting, Number: 1, Token: 2, Started: 3, Ended: 4, Batches: 5, UsersSkipped: 6, DelayedNode: "n", Delay: "d", Failure: "f", RestoreSource: goldenSource,
	}
	cow.Set(&s.restore.paused, keyOfTopic(3, 2), struct{}{})
	return r
}

func TestGoldenSections(t *testing.T) {
	const one, topic = "01000000", "0200060000000000"
	want := "02" +
		"01" + "010001" + hexOfUint64s(1, 20, 3, 4, 5, 6, 7, 8, 9, 10, 11) + "010072" + one + hexOfUint64s(12, 13) + one + hexOfUint64s(14, 15, 16, 17, 18) + "01" +
		"02" + "02" + hexOfUint64s(1, 2, 3, 4, 5, 6) + "016e" + "010064" + "010066" + goldenSourceHex +
		one + hexOfUint64s(3) + one + hexOfUint64s(5) + one + topic + one + topic
	m := sectionsRig(t).m
	if got := hex.EncodeToString(m.s.encodeSections()); got != want {
		t.Errorf("the sections encode to\n%s, want\n%s", got, want)
	}
	state := golden(t, "state.v5.hex")
	if got := newView(&m.s).EncodeState(); !bytes.Equal(got, state) {
		t.Errorf("state encodes to\n%x, want\n%x", got, state)
	}
	decoded := New()
	if err := decoded.s.decodeState(state); err != nil || !reflect.DeepEqual(decoded.s.backups, m.s.backups) || decoded.s.restore.last != m.s.restore.last {
		t.Errorf("decodes to %+v and %+v, %v", decoded.s.backups, decoded.s.restore.last, err)
	}
}

func TestGoldenUnusedCopies(t *testing.T) {
	const topic = "0000000000060002"
	const native, kafka = topic + "00000004", topic + "00000008"
	const section = "03" + "02000000" + native + kafka
	m := copyRig(t).m
	if got := hex.EncodeToString(m.s.encodeSections()); !strings.HasSuffix(got, section) {
		t.Fatalf("the sections encode to\n%s, want them to end with\n%s", got, section)
	}
	before, after, _ := strings.Cut(hex.EncodeToString(m.View().EncodeState()), section)
	for name, c := range map[string]struct {
		rest string
		want error
	}{
		"sound":        {section + after, nil},
		"empty":        {"03" + "00000000" + after, stored.ErrCorrupt},
		"out of order": {"03" + "02000000" + kafka + native + after, stored.ErrCorrupt},
		"twice":        {"03" + "02000000" + kafka + kafka + after, stored.ErrCorrupt},
		"no group":     {"03" + "01000000" + topic + "00000005" + after, stored.ErrCorrupt},
		"huge count":   {"03" + "ffffffff" + native + kafka + after, stored.ErrTruncated},
		"cut short":    {section[:len(section)-2], stored.ErrTruncated},
	} {
		state, _ := hex.DecodeString(before + c.rest)
		if err := New().s.decodeState(state); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
