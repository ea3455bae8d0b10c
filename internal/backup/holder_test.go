package backup

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

func TestAMajorityMustConfirmTheViewOfAHead(t *testing.T) {
	const silent, epoch = 0, 1 << 32
	heads := latestHeads([]holdResponse{{heads: []replica.Head{{Group: 1, Term: 9, Members: 1}}}, {heads: []replica.Head{{Group: 1, Term: epoch + 5, Members: 3}}}})
	for terms, want := range map[[3]vsr.Term]bool{
		{epoch + 5, epoch + 5, epoch + 5}: true, {epoch + 4, epoch + 5, epoch + 6}: true, {epoch + 5, epoch + 5, silent}: true,
		{epoch + 5, epoch + 6, epoch + 6}: false, {epoch + 5, epoch + 6, silent}: false, {epoch + 5, silent, silent}: false,
		{epoch + 5, 4, 4}: false, {epoch + 5, 2 * epoch, 2 * epoch}: false,
	} {
		releases := make([]holdResponse, len(terms))
		for i, term := range terms {
			if term != silent {
				releases[i].views = []replica.GroupView{{Group: 1, Term: term}}
			}
		}
		if got := confirmedGroups(heads, releases)[1]; got != want {
			t.Errorf("the terms %x confirm view 5 of epoch 1: %t, want %t", terms, got, want)
		}
	}
}

var someState = remoteState{
	statePresent,
	partition.Manifest{Generation: 1, Next: 3, Time: 4, Segments: []partition.SegmentInfo{{Base: 5, Last: 6, Size: 7, Edition: 8, Removed: 9, Sealed: true}}},
	2, []partition.ConsumerOffset{{Kind: 2, Key: 10, Offset: 11}},
	partition.TransactionState{Decided: 12, Aborted: partition.Ranges{{From: 1, To: 2}}}, 0,
}

func TestAThinnedStateBeginsWithItsOffset(t *testing.T) {
	s := someState
	s.thinned = 3
	encoded := s.append(nil)
	got, err := decodeStates(encoded)
	if err != nil || len(got) != 1 || got[0].thinned != 3 || string(encoded) != "\x04\x03\x00\x00\x00\x00\x00\x00\x00"+string(someState.append(nil)) {
		t.Errorf("%x decodes to %+v, %v", encoded, got, err)
	}
}

func TestGoldenMessages(t *testing.T) {
	const zeros = "00000000000000"
	response := holdResponse{true, []replica.Head{{Group: 1, Term: vsr.TermOf(1, 2), Op: 3, Identity: vsr.Identity{4}, Members: 3}}, []replica.GroupView{{Group: 5, Term: vsr.TermOf(1, 6)}}}
	sums := sumRequest{{1, partition.Position{Generation: 2, Base: 3, Edition: 4, Pos: 5, Offset: 6}, 7}}
	block := hex.EncodeToString(sums.encode()[1:])
	for want, got := range map[string][]byte{
		"23":                             {peer.SubjectBackup},
		"01" + "07" + zeros + "fa000000": holdRequest{7, 250 * time.Millisecond}.encode(),
		"01" + "01000000" + "01" + zeros + "02000000" + "01000000" + "03" + zeros + "04" + zeros + "00" + zeros + "03" + "05" + zeros + "06000000" + "01000000": response.encode(),
		"02" + "01" + zeros + "02" + zeros + "03" + zeros + "04" + zeros + "05" + zeros + "06" + zeros + "07" + zeros:                                           sums.encode(),

		"03" + "07" + zeros + "01" + zeros + "02000000" + "01000000" + "03" + zeros + "04" + zeros + "00" + zeros + "03": markRequest{7, response.heads}.encode(),
		"04" + "07" + zeros + "01" + zeros: stateRequest{7, []uint64{1}}.encode(),
		"05" + "08" + zeros + block:        readRequest{8, sums[0]}.encode(),
		"06" + block:                       contestRequest(sums[0]).encode(),
		"02" + "01" + zeros + "02" + zeros + "03" + zeros + "04" + zeros + "01000000" + "01000000" +
			"05" + zeros + "06" + zeros + "07" + zeros + "08" + zeros + "09" + zeros + "01" + "02" + "0a000000" + "0b" + zeros +
			"0c" + zeros + "01000000" + "01" + zeros + "02" + zeros + "00" + zeros: someState.append(nil),
	} {
		if hex.EncodeToString(got) != want {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func FuzzDecodeHoldRequest(f *testing.F) {
	f.Add(holdRequest{7, time.Second}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeHoldRequest(b); err == nil && !bytes.Equal(r.encode(), b) {
			t.Fatalf("%x encodes as %x", b, r.encode())
		}
	})
}

func FuzzDecodeHoldResponse(f *testing.F) {
	f.Add(holdResponse{true, []replica.Head{{Group: 1, Term: vsr.TermOf(1, 2), Op: 3, Identity: vsr.Identity{4}, Members: 3}}, []replica.GroupView{{Group: 5, Term: vsr.TermOf(1, 6)}}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeHoldResponse(b); err == nil && !bytes.Equal(r.encode(), b) {
			t.Fatalf("%x encodes as %x", b, r.encode())
		}
	})
}

func FuzzDecodeSumRequest(f *testing.F) {
	f.Add(sumRequest{{1, partition.Position{Generation: 2, Base: 3, Edition: 4, Pos: 5, Offset: 6}, 7}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeSumRequest(b); err == nil && !bytes.Equal(r.encode(), b) {
			t.Fatalf("%x encodes as %x", b, r.encode())
		}
	})
}

func FuzzDecodeRemoteRequests(f *testing.F) {
	f.Add(markRequest{7, []replica.Head{{Group: 1}}}.encode())
	f.Add(stateRequest{7, []uint64{1}}.encode())
	f.Add(readRequest{token: 7}.encode())
	f.Add(contestRequest{group: 1}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		check := func(r interface{ encode() []byte }, err error) {
			if err == nil && !bytes.Equal(r.encode(), b) {
				t.Fatalf("%x encodes as %x", b, r.encode())
			}
		}
		check(decodeMarkRequest(b))
		check(decodeStateRequest(b))
		check(decodeReadRequest(b))
		check(decodeContestRequest(b))
	})
}

func FuzzDecodeStates(f *testing.F) {
	f.Add(someState.append([]byte{stateMissing, statePending}))
	f.Add(uploadedState.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		states, err := decodeStates(b)
		var again []byte
		for i := range states {
			again = states[i].append(again)
		}
		if err == nil && !bytes.Equal(again, b) {
			t.Fatalf("%x encodes as %x", b, again)
		}
	})
}
