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

func TestBatchThatDoesNotFitIsNotRead(t *testing.T) {
	r := withRecords(t, 2, 3*windowPiece)
	r.must(r.save())
	r.st.Evict(0)
	var p Plan
	r.st.Plan(Query{Count: 99, Bytes: 5 * windowPiece}, &p)
	p.Decompression.PassThrough = compression.All
	log := r.st.segments[0]
	r.must(truncateFile(r.st.cfg.Disk, truncation{log.logName, log.size/2 + batch.HeaderSize})) // A read beyond that header fails.
	var reply Reply
	r.must(p.Read(&reply))
	if reply.Count != 3 {
		t.Errorf("got %d messages, want 3", reply.Count)
	}
}

func TestOneMessageDoesNotKeepItsBatch(t *testing.T) {
	var reply Reply
	window := reply.window(1 << 20)
	reply.append(append(window[:0], "head"...))
	reply.append(append(window[5000:5000], "message"...))
	new(Plan).KeepOnly(&reply)
	clear(window)
	if got := string(bytes.Join(reply.Chunks, []byte(" "))); got != "head message" || reply.Memory() > 100 {
		t.Errorf("the chunks %q keep %d bytes", got, reply.Memory())
	}
}
