package mirrors

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

var (
	ref      = TopicRef{"t", 9}
	end      = End{1, 2, 5, []Range{{3, 4}}}
	defaults = schema.DefaultTopicOptions()
)

const goldenRef = "0174" + "0900000000000000"
const goldenStop = "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000" + "05" + "0100000064"
const goldenEnds = "01000000" + "0100000000000000" + "0200000000000000" + "0500000000000000" + "01000000" + "0300000000000000" + "0400000000000000"
const goldenCreate = "016d" + "0163" + "01" + "020000000300000000000000" + "0100000073" + "0100000078"

var goldenChanges = map[string]Change{
	"0d" + "00000000" + "01": ClaimACLs{Release: true},
	"01" + goldenCreate:      Create{"m", "c", true, schema.Actor{User: 2, Born: 3}, "s", "x"},
	"02" + "0100000061" + "0100000062" + "0100000063" + "00000000": Update{"a", "b", "c", ""},
	"03" + "01": Delete{true},
	"04" + goldenRef + "05000000000000000000000000000000" + "02000000" + hex.EncodeToString(defaults.AppendState(defaults.AppendState(nil))) + "0100000003000000": PutTopic{
		ref, [16]byte{5}, 2, defaults, defaults, []uint32{3},
	},
	"05" + goldenRef + "02":        SetGone{ref, Recreated},
	"06" + "01000000" + goldenStop: PutStops{[]Stop{{1, Expired, 2, 3, "d", 4}}},
	"07" + "0600000000000000" + "01000000" + "0167" + "0100000000000000" + "0200000000000000" + "0100000078" + "01" + goldenEnds + "0900000000000000": PutCommits{
		6, []Commit{{"g", 1, 2, "x", true}}, []End{end}, 9,
	},
	"08" + "0600000000000000" + "01000000" + "0100000000000000" + "0200000000000000":   Trim{6, []First{{1, 2}}},
	"09" + "0200000000000000" + "0100000000000000":                                     Complete{2, 1},
	"0a" + "0100000000000000" + "01000000" + goldenRef + "0200000000000000" + "010001": Close{1, []Closed{{ref, 2}}, true, false, true},
	"0e" + "0100000000000000" + "0200000000000000" + "0100000064":                      Verdict{1, 2, "d"},
	"0f" + "0600000000000000" + "01000000" + "0100000000000000" + "0171" + "0100000064" + "04000000613d620a" + "0100000073": PutQueues{
		6, []Queue{{1, "q", "d", "a=b\n", "s"}},
	},
	"0b" + goldenRef: PauseRetention{ref},
	"0c" + "01000000" + goldenRef + "0600000000000000": OpenTopics{[]Closed{{ref, 6}}},
}

func TestGoldenOps(t *testing.T) {
	for want, c := range goldenChanges {
		b := Op{7, c}.Append(nil)
		if o, err := DecodeOp(b); err != nil || !reflect.DeepEqual(o, Op{7, c}) || hex.EncodeToString(b) != "010700000000000000"+want {
			t.Errorf("%T is %x, which decodes to %+v, %v; want the end %s", c, b, o, err, want)
		}
	}
}

func FuzzOp(f *testing.F) {
	for _, c := range goldenChanges {
		f.Add(Op{7, c}.Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := DecodeOp(b); err == nil && !bytes.Equal(o.Append(nil), b) {
			t.Fatalf("%x encodes to %x", b, o.Append(nil))
		}
	})
}

func sampleSection() []byte {
	t := New()
	t.Put(Mirror{"m", 7, 8, 1, 2, "c", true, false, schema.Actor{User: 2, Born: 3}, "s", "x", []ACLSum{{4}}, 3, 0})
	t.PutTopic(Topic{7, "t", [16]byte{5}, 1, 2, 9, Closing, Recreated, false, 6, true})
	t.PutEnd(end)
	t.PutStop(Stop{1, Expired, 2, 3, "d", 4})
	return t.AppendSection(nil)
}

func TestGoldenSection(t *testing.T) {
	const want = "01000000" + "0700000000000000" + "0800000000000000" + "0100000000000000" + "0200000000000000" + "0300000000000000" + "00" + goldenCreate +
		"01000000" + "04000000000000000000000000000000" +
		"01000000" + "0174" + "05000000000000000000000000000000" + "0100000002000000" + "0900000000000000" + "0600000000000000" + "01020001" +
		"01000000" + goldenStop + goldenEnds
	if got := hex.EncodeToString(sampleSection()); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
}

func TestASnapshotKeepsWhatAnUnreadableBatchCovers(t *testing.T) {
	b := sectionWith(Stop{Group: 2, Reason: Unreadable}, Stop{1, Expired, 2, 3, "d", 4}, Stop{Group: 1, Reason: Unreadable})
	const zeros = "0000000000000000"
	const unreadable = zeros + zeros + zeros + "07" + "00000000"
	if got, want := hex.EncodeToString(b), "00000000"+"03000000"+goldenStop+"0100000000000000"+unreadable+"0200000000000000"+unreadable+"00000000"; got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	table, r := New(), stored.NewReader("section", b)
	table.DecodeSection(r, func(uint64) bool { return true })
	covering, _ := table.StopOf(1)
	table.PutStop(Stop{Group: 1})
	if covered, _ := table.StopOf(1); r.End() != nil || covering.Reason != Unreadable || covered.Reason != Expired {
		t.Errorf("%+v covers %+v: %v", covering, covered, r.End())
	}
}

func sectionWith(stops ...Stop) []byte {
	t := New()
	for _, s := range stops {
		t.PutStop(s)
	}
	return t.AppendSection(nil)
}

func FuzzSection(f *testing.F) {
	f.Add(sampleSection())
	f.Add(sectionWith(Stop{Group: 1, Reason: Promoted}, Stop{Group: 1, Reason: Unreadable}))
	f.Fuzz(func(t *testing.T, b []byte) {
		table, r := New(), stored.NewReader("section", b)
		table.DecodeSection(r, func(uint64) bool { return true })
		if r.End() == nil && (!bytes.Equal(table.AppendSection(nil), b) || table.Size() != len(b)) {
			t.Fatalf("%x encodes to %x, with the size %d", b, table.AppendSection(nil), table.Size())
		}
	})
}

func TestGoldenMirrorThatWasComplete(t *testing.T) {
	const want = "01000000" + "0700000000000000" + "0800000000000000" + "0100000000000000" + "0000000000000000" + "0000000000000000" + "02" + "0200000000000000"
	table := New()
	table.Put(Mirror{Name: "m", ID: 7, CreatedAt: 1, CompleteAt: 9})
	table.MarkIncomplete(7, 8, 2)
	got := table.AppendSection(nil)
	if hex.EncodeToString(got[:len(want)/2]) != want || table.Size() != len(got) {
		t.Errorf("got %x, counted as %d bytes; want it to begin with %s", got, table.Size(), want)
	}
}
