package partition

import (
	"testing"

	"galgo"
)

func TestAnImportMustContinueThePartition(t *testing.T) {
	target := importTarget{phase: importing, raised: true, next: 10, time: 100}
	for _, c := range []struct {
		name  string
		after uint64
		span  importSpan
		want  galgo.Code
	}{
		{"the next", 10, importSpan{10, 101, 102}, galgo.CodeOK},
		{"a duplicate", 5, importSpan{5, 99, 100}, CodeOutdated},
		{"the first again", 0, importSpan{0, 1, 2}, CodeOutdated},
		{"one after a lost one", 15, importSpan{15, 103, 104}, CodeOutdated},
		{"a gap", 10, importSpan{11, 101, 102}, CodeOutdated},
		{"an older batch", 10, importSpan{10, 100, 102}, CodeOutdated},
	} {
		if got := target.check(c.after, &Import{importSpan: c.span}); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// The metadata opens a topic as soon as any replica has all of it, and then no longer expects an import.
func TestAnUnfinishedImportIsLacking(t *testing.T) {
	for _, expected := range []bool{false, true} {
		if !LacksImport(&Machine{imports: importing}, expected) {
			t.Errorf("expected: %t; the replica would serve a part of its import", expected)
		}
	}
}
