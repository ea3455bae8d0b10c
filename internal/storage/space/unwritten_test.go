package space

import "testing"

func TestUnwrittenMessagesCountAsWritten(t *testing.T) {
	r := newRig(t)
	free, spendable := r.free.Load(), r.spendable()
	for _, c := range []struct {
		left int64
		want Level
	}{{3 * mark, Ample}, {mark + 1, Low}, {mark - 1, Full}, {mark/2 - 1, Critical}, {1 - spendable, Critical}, {-spendable, Exhausted}, {free, Ample}} {
		owed := free - c.left
		r.SetUnwritten(0, owed/2)
		r.SetUnwritten(1, owed-owed/2)
		if got := r.Level(); got != c.want {
			t.Errorf("with %d bytes left: level %d, want %d", c.left, got, c.want)
		}
	}
	r.must(r.Check(Copying, mark))
	r.SetUnwritten(0, free-mark)
	if r.Check(Copying, mark) == nil {
		t.Error("a transfer may take the space of the unwritten messages")
	}
}
