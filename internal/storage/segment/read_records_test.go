package segment

import (
	"bytes"
	"testing"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

func TestRecordsAreReadAheadOnlyForTheSameFetch(t *testing.T) {
	r := withRecords(t, 4, 1000)
	r.must(r.save())
	r.st.Evict(0)
	plan := func(first uint64, codecs compression.Codecs) *Plan {
		p := new(Plan)
		r.st.Plan(Query{From: 1, First: first, Count: 99, Bytes: 3000}, p)
		p.Decompression.PassThrough = codecs
		return p
	}
	var a ReadAhead
	var reply Reply
	switch {
	case !a.Expect(plan(0, compression.All)) || !a.Read():
		t.Error("nothing is read ahead")
	case a.Serve(plan(1, compression.All), &reply):
		t.Error("a deleted record is served")
	case a.Serve(plan(0, 0), &reply):
		t.Error("records are served to a reader of frames")
	case !a.Serve(plan(0, compression.All), &reply) || reply.Count != 5:
		t.Errorf("the same fetch gets %d messages, want 5", reply.Count)
	}
}

type gateFunc func(bytes int)

func (f gateFunc) Admit(bytes int) { f(bytes) }

func TestBatchThatDoesNotFitIsNotRead(t *testing.T) {
	r := withRecords(t, 2, 3*windowPiece)
	r.must(r.save())
	r.st.Evict(0)
	var p Plan
	r.st.Plan(Query{Count: 99, Bytes: 5 * windowPiece}, &p)
	p.Decompression.PassThrough = compression.All
	buffer := bytes.Repeat([]byte{1}, windowMax)
	var reply Reply
	reply.Gate = gateFunc(func(int) { reply.buffers = [][]byte{buffer} })
	r.must(p.Read(&reply))
	if read := len(bytes.TrimRight(buffer, "\x01")); reply.Count != 3 || read != reply.Bytes+batch.HeaderSize {
		t.Errorf("%d bytes are read for %d messages in %d bytes", read, reply.Count, reply.Bytes)
	}
}

func TestOneMessageDoesNotKeepItsBatch(t *testing.T) {
	var reply Reply
	window := reply.window(1 << 20)
	reply.append(append(window[:0], "head"...))
	reply.append(append(window[5000:5000], "message"...))
	reply.Shrink()
	clear(window)
	if got := string(bytes.Join(reply.Chunks, []byte(" "))); got != "head message" || reply.Memory() > 100 {
		t.Errorf("the chunks %q keep %d bytes", got, reply.Memory())
	}
}
