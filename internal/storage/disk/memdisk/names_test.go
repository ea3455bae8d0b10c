package memdisk

import (
	"errors"
	"slices"
	"testing"
)

func TestSyncedRenameLeavesNothingUnderTheOldName(t *testing.T) {
	d := New(Options{})
	d.Put("a", []byte("old"))
	d.Put("b", []byte("new"))
	d.Inject(Fault{Class: SyncFailure, Ops: OpSyncDir})
	if d.Rename("b", "a") != nil || d.SyncDir(".") == nil {
		t.Fatal("want a rename whose sync fails")
	}
	if err := errors.Join(d.Rename("a", "c"), d.SyncDir(".")); err != nil {
		t.Fatal(err)
	}
	if names := d.PowerLoss(nil).Names(); !slices.Equal(names, []string{"c"}) {
		t.Errorf("after a power loss there are %v, want c alone", names)
	}
}
