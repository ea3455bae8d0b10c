package mirrors

import (
	"encoding/hex"
	"reflect"
	"slices"
	"testing"

	"galgo/internal/metadata/stored"
)

func TestClaimedACLs(t *testing.T) {
	release := ClaimACLs{[]ACLSum{{2}}, true}
	body := Op{7, release}.Append(nil)
	if op, err := DecodeOp(body); err != nil || !reflect.DeepEqual(op.Change, release) ||
		hex.EncodeToString(body) != "01"+"0700000000000000"+"0d"+"01000000"+"02000000000000000000000000000000"+"01" {
		t.Errorf("%x decodes as %v: %v", body, op, err)
	}
	m, table, loaded := Mirror{ID: 7, Name: "m"}, New(), New()
	for _, c := range []ClaimACLs{{Sums: []ACLSum{{3}, {2}, {3}}}, {Sums: []ACLSum{{3}, {1}}}, release, release} {
		c.Apply(&m)
	}
	table.Put(m)
	section := table.AppendSection(nil)
	r := stored.NewReader("mirrors", section)
	if loaded.DecodeSection(r, nil); r.End() != nil || len(section) != table.Size() || !slices.Equal(loaded.ClaimedACLs(7), []ACLSum{{1}, {3}}) {
		t.Errorf("the snapshot has %x in %d bytes, and counts %d: %v", loaded.ClaimedACLs(7), len(section), table.Size(), r.End())
	}
	if (ClaimACLs{Sums: release.Sums}).Apply(&Mirror{ACLs: make([]ACLSum, ACLsMax)}) {
		t.Error("a claim exceeds the limit")
	}
}
