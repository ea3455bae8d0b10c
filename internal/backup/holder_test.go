package backup

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

func TestAMajorityMustConfirmTheViewOfAHead(t *testing.T) {
	heads := latestHeads([]holdResponse{{heads: []replica.Head{{Group: 1, View: 4}}}, {heads: []replica.Head{{Group: 1, View: 5}}}})
	const silent = 0
	for _, c := range []struct {
		views [3]vsr.View
		want  bool
	}{{[3]vsr.View{5, 5, 5}, true}, {[3]vsr.View{4, 5, 6}, true}, {[3]vsr.View{5, 5, silent}, true}, {[3]vsr.View{5, 6, 6}, false}, {[3]vsr.View{5, 6, silent}, false}, {[3]vsr.View{5, silent, silent}, false}} {
		releases := make([]holdResponse, len(c.views))
		for i, view := range c.views {
			if view != silent {
				releases[i].views = []replica.GroupView{{Group: 1, View: view}}
			}
		}
		if got := confirmedGroups(heads, releases)[1]; got != c.want {
			t.Errorf("views %v confirm view 5: %t, want %t", c.views, got, c.want)
		}
	}
}

func TestGoldenMessages(t *testing.T) {
	const zeros = "00000000000000"
	response := holdResponse{true, []replica.Head{{Group: 1, View: 2, Op: 3, Identity: vsr.Identity{4}}}, []replica.GroupView{{Group: 5, View: 6}}}
	sums := sumRequest{{1, partition.Position{Generation: 2, Base: 3, Edition: 4, Pos: 5, Offset: 6}, 7}}
	for want, got := range map[string][]byte{
		"23":                             {Subject},
		"01" + "07" + zeros + "fa000000": holdRequest{7, 250 * time.Millisecond}.encode(),
		"01" + "01000000" + "01" + zeros + "02000000" + "03" + zeros + "04" + zeros + "00" + zeros + "05" + zeros + "06000000": response.encode(),
		"02" + "01" + zeros + "02" + zeros + "03" + zeros + "04" + zeros + "05" + zeros + "06" + zeros + "07" + zeros:          sums.encode(),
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
	f.Add(holdResponse{true, []replica.Head{{Group: 1, View: 2, Op: 3, Identity: vsr.Identity{4}}}, []replica.GroupView{{Group: 5, View: 6}}}.encode())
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
