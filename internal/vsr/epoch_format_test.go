package vsr

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"testing"
)

// goldenMembership has a value of its own in each field, and members that are not in the order of their nodes.
var goldenMembership = &Membership{
	Epoch: 0x14131211, Op: 0x2827262524232221, View: 0x04333231,
	Members: []Member{{Node: 4, ID: 0x4847464544434241}, {Node: 0}, {Node: 2, ID: 9}},
}

// Golden bytes: logs, state records and checkpoints keep these.
func TestMembershipBytes(t *testing.T) {
	const op = "2122232425262728"
	const body = "11121314" + "31323304" + "04" + "4142434445464748" + "00" + "0000000000000000" + "02" + "0900000000000000"
	m := goldenMembership
	p := &Prepare{Header: Header{Op: m.Op, View: m.View - 1, Operation: OperationReconfigure}, Body: m.appendReconfiguration(nil)}
	if got := hex.EncodeToString(p.Body); got != body || p.Operation != 250 {
		t.Errorf("a reconfiguration has operation %d and the body\n%s, want 250 and\n%s", p.Operation, got, body)
	}
	if got, err := DecodeReconfiguration(p); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("the reconfiguration decodes to %+v, %v", got, err)
	}
	if got := hex.EncodeToString(m.Append([]byte{0xff})); got != "ff"+op+body {
		t.Errorf("a membership after the byte ff is\n%s, want\n%s", got, "ff"+op+body)
	}
	if got, err := DecodeMembership(m.Append(nil)); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("the membership decodes to %+v, %v", got, err)
	}
}

// The records of a group that has never changed its members stay readable for a release without epochs.
func TestMembershipOfEpoch0HasNoBytes(t *testing.T) {
	for _, m := range []*Membership{nil, FirstMembership(0, 1, 2)} {
		if b := m.Append(nil); len(b) > 0 {
			t.Errorf("%+v encodes to %x", m, b)
		}
	}
	if m, err := DecodeMembership(nil); m != nil || err != nil {
		t.Errorf("no bytes decode to %+v, %v", m, err)
	}
}

func invalidMemberships() map[string][]byte {
	good := goldenMembership.Append(nil)
	with := func(change func(m *Membership)) []byte {
		m := *goldenMembership
		change(&m)
		return m.Append(nil)
	}
	tooMany := make([]Member, ReplicasMax+1)
	for i := range tooMany {
		tooMany[i].Node = uint8(i)
	}
	return map[string][]byte{
		"a part of the op":   good[:7],
		"only the op":        good[:8],
		"a part of a member": good[:len(good)-1],
		"a byte too many":    slices.Concat(good, []byte{0}),
		"epoch 0":            slices.Concat(good[:8], make([]byte, 4), good[12:]),
		"op 0":               with(func(m *Membership) { m.Op = 0 }),
		"a view too high":    with(func(m *Membership) { m.View = viewMax + 1 }),
		"no members":         with(func(m *Membership) { m.Members = nil }),
		"too many members":   with(func(m *Membership) { m.Members = tooMany }),
		"a node twice":       with(func(m *Membership) { m.Members = []Member{{1, 5}, {2, 6}, {1, 7}} }),
	}
}

func TestMembershipRefusals(t *testing.T) {
	for name, b := range invalidMemberships() {
		if m, err := DecodeMembership(b); m != nil || !errors.Is(err, ErrMembership) {
			t.Errorf("%s: %+v, %v", name, m, err)
		}
	}
	p := &Prepare{Header: Header{Op: 1, View: goldenMembership.View}, Body: goldenMembership.appendReconfiguration(nil)}
	if m, err := DecodeReconfiguration(p); m != nil || !errors.Is(err, ErrMembership) {
		t.Errorf("a first view that is not above the view of its op: %+v, %v", m, err)
	}
}

func FuzzDecodeMembership(f *testing.F) {
	f.Add(goldenMembership.Append(nil), uint32(0))
	f.Add(goldenMembership.Append(nil), uint32(goldenMembership.View))
	f.Add([]byte{}, uint32(0))
	for _, b := range invalidMemberships() {
		f.Add(b, uint32(0))
	}
	f.Fuzz(func(t *testing.T, b []byte, view uint32) {
		m, err := DecodeMembership(b)
		if err != nil {
			return
		}
		if got := m.Append(nil); !bytes.Equal(got, b) {
			t.Fatalf("accepted %x, encodes to %x", b, got)
		}
		if m == nil {
			return
		}
		got, err := DecodeReconfiguration(&Prepare{Header: Header{Op: m.Op, View: View(view)}, Body: b[8:]})
		if ok := m.View > View(view); ok != (err == nil) || ok && !reflect.DeepEqual(got, m) {
			t.Fatalf("in view %d the reconfiguration of %+v decodes to %+v, %v", view, m, got, err)
		}
	})
}

// Golden bytes: the frame of TestFrameBytes with an epoch, which the size and the checksum cover.
func TestFrameBytesWithEpoch(t *testing.T) {
	m := enveloped(Message{Kind: MessageCommit, Epoch: 0x14131211, Op: 12, Identity: Identity{0xaa, 0xbb}, Beat: 77})
	const want = "10ffefe5cb5ce8b6ce70e8ae3e9b44ed" +
		"67767372" + "01" + "09" + "04" + "02" + "01" + "00" + "0000" + "24000000" +
		"0700000000000000" + "0300000000000000" + "e803000000000000" + "05000000" + "04000000" + "0b00000000000000" +
		"11121314" + "0c00000000000000" + "aabb0000000000000000000000000000" + "4d00000000000000"
	if got := hex.EncodeToString(encode(&m)); got != want {
		t.Errorf("commit is\n%s, want\n%s", got, want)
	}
}

// A frame of any kind carries any epoch, also from a learner. FuzzDecodeFrame rarely gets there, because the flag, the size and
// the fields must change together.
func FuzzFrameWithEpoch(f *testing.F) {
	all := samples()
	for i := range uint(len(all)) {
		f.Add(i, uint32(0), true)
		f.Add(i, uint32(1), false)
		f.Add(i, ^uint32(0), true)
	}
	f.Fuzz(func(t *testing.T, i uint, epoch uint32, learner bool) {
		m := enveloped(all[i%uint(len(all))])
		m.Epoch, m.Learner = 0, false
		size := len(encode(&m))
		if m.Epoch, m.Learner = Epoch(epoch), learner; epoch > 0 {
			size += 4
		}
		b := encode(&m)
		if got, err := DecodeFrame(b); err != nil || len(b) != size || !reflect.DeepEqual(got, m) {
			t.Fatalf("%v of %d bytes, want %d: %v\n got %+v\nwant %+v", m.Kind, len(b), size, err, got, m)
		}
		if epoch > 0 {
			b[EnvelopeSize]++
			if got, err := DecodeFrame(b); !errors.Is(err, ErrFrameChecksum) {
				t.Fatalf("%v with a corrupt epoch decodes to epoch %d, %v", m.Kind, got.Epoch, err)
			}
		}
	})
}
