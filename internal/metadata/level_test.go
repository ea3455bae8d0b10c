package metadata

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// raise brings the machine to level 3.
func (r *rig) raise() *rig {
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level3, ID: ClusterID{7}}.Encode()})
	return r
}

// reopen replaces the machine by one that is decoded from its snapshot, and checks its sizes.
func (r *rig) reopen() {
	r.t.Helper()
	state := r.m.View().EncodeState()
	m, err := Decode(state, r.m.View().EncodeClients())
	if err != nil {
		r.t.Fatal(err)
	}
	if !bytes.Equal(m.View().EncodeState(), state) || m.s.size() != len(state) || r.m.s.size() != len(state) {
		r.t.Fatalf("a snapshot of %d bytes encodes differently after decoding, or is counted as %d and %d", len(state), r.m.s.size(), m.s.size())
	}
	r.m = m
}

func TestRaiseLevel(t *testing.T) {
	r := newRig(t)
	if v := r.m.View(); v.Level() != schema.Level2 || v.ClusterID().String() != "" || v.EncodeState()[0] != stateVersion {
		t.Fatalf("before the raise: level %d, id %q, version %d", v.Level(), v.ClusterID(), v.EncodeState()[0])
	}
	r.raise()
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level3, ID: ClusterID{8}}.Encode()})
	r.reopen()
	if v := r.m.View(); v.Level() != schema.Level3 || v.ClusterID().String() != "BwAAAAAAAAAAAAAAAAAAAA" || v.EncodeState()[0] != stateVersionLevel {
		t.Errorf("after two raises: level %d, id %q, version %d", v.Level(), v.ClusterID(), v.EncodeState()[0])
	}
}

func TestRaiseLevelBeforeBootstrap(t *testing.T) {
	r := &rig{t: t, m: New()}
	r.raise().reopen()
	r.bootstrap(ClientsDefault)
	r.reopen()
	if v := r.m.View(); v.Level() != schema.Level3 || !v.Bootstrapped() {
		t.Errorf("level %d, bootstrapped %v", v.Level(), v.Bootstrapped())
	}
}

func TestRaiseLevelBody(t *testing.T) {
	const id = "0102030405060708090a0b0c0d0e0f10"
	for body, want := range map[string]error{
		"0103" + id:                            nil,
		"0108" + id:                            stored.ErrVersion,
		"0203" + id:                            stored.ErrVersion,
		"0102" + id:                            stored.ErrCorrupt,
		"010300000000000000000000000000000000": stored.ErrCorrupt,
	} {
		b, _ := hex.DecodeString(body)
		o, err := DecodeRaiseLevel(b)
		if !errors.Is(err, want) || err == nil && !bytes.Equal(o.Encode(), b) {
			t.Errorf("%s: %+v, %v; want %v", body, o, err, want)
		}
	}
}

func TestSnapshotOfALaterLevelIsRefused(t *testing.T) {
	v := newRig(t).raise().m.View()
	state := v.EncodeState()
	state[1] = uint8(schema.LevelKnown + 1)
	if _, err := Decode(state, v.EncodeClients()); !errors.Is(err, stored.ErrVersion) {
		t.Error(err)
	}
}

func FuzzRaiseLevel(f *testing.F) {
	f.Add(RaiseLevel{Level: schema.Level3, ID: ClusterID{1}}.Encode())
	f.Add(RaiseLevel{Level: schema.Level4, ID: ClusterID{1}, Founders: testNodes(3)}.Encode())
	f.Fuzz(func(t *testing.T, body []byte) {
		if o, err := DecodeRaiseLevel(body); err == nil && !bytes.Equal(o.Encode(), body) {
			t.Errorf("%x encodes as %x", body, o.Encode())
		}
	})
}

func TestGoldenStateOfLevel3(t *testing.T) {
	r := coordinatedRig(t).raise()
	r.write(galgo.CodeOK, goldenWrite)
	r.mustWriteAs(r.poller("ann"), GroupWrite{Name: "k", Commits: commitAt(1)})
	r.must(schema.OperationPurgeTopic, deleteTopicBody(id(0), id(0)))
	want := golden(t, "state.v3.hex")
	if got := r.m.View().EncodeState(); !bytes.Equal(got, want) {
		t.Errorf("state encodes to\n%x, want\n%x", got, want)
	}
	if _, err := Decode(want, r.m.View().EncodeClients()); err != nil {
		t.Error(err)
	}
}
