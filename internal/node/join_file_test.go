package node

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"galgo/internal/cluster/peer"
)

var exampleJoinFile = joinFile{peer.DiskID{2}, peer.Admission{MemberID: 7, Table: peer.Table{
	ClusterID: [16]byte{1}, Applied: 9, Members: []peer.Member{{Node: peer.Node{Name: "b", Address: "h:9"}, ID: 3, Disk: peer.DiskID{2}, Admitted: 8}},
}}}

func TestJoinFile(t *testing.T) {
	asked := joinFile{disk: exampleJoinFile.disk}
	if got, want := hex.EncodeToString(asked.encode()), "47414c474f4a4f49"+"0100"+"02"+strings.Repeat("00", 15)+"1e02478b20459916"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, f := range []joinFile{asked, exampleJoinFile} {
		b := f.encode()
		if got, err := decodeJoinFile(b); err != nil || !reflect.DeepEqual(got, f) {
			t.Errorf("%+v comes back as %+v, %v", f, got, err)
		}
		for i := range b {
			b[i]++
			if _, err := decodeJoinFile(b); err == nil {
				t.Errorf("a change of byte %d is not detected", i)
			}
			b[i]--
		}
	}
}

func FuzzJoinFile(f *testing.F) {
	f.Add(exampleJoinFile.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if file, err := decodeJoinFile(b); err == nil && !bytes.Equal(file.encode(), b) {
			t.Errorf("%x comes back as %x", b, file.encode())
		}
	})
}
