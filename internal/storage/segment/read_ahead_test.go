package segment

import (
	"bytes"
	"testing"
)

// readAhead polls, and reads ahead of the reply. It returns nil if ReadAhead declines.
func (r *rig) readAhead(req Query) (a *ReadAhead, next uint64) {
	var p Plan
	var reply Reply
	r.st.Plan(req, &p)
	r.must(p.Read(&reply))
	if a = new(ReadAhead); !a.Follow(&p, &reply, 3*reply.Bytes/2) {
		return nil, 0
	}
	a.Read()
	return a, reply.Last + 1
}

// Polls end within batches, at the ends of segments, at the tail and at the last message.
func TestReadAheadEqualsPoll(t *testing.T) {
	r, _ := checkpointedRig(t)
	r.send(3, 40) // and something in memory
	served, declined := 0, 0
	for _, limit := range []Query{{Count: 1}, {Count: 2}, {Count: 5}, {Count: 1000, Bytes: 900}, {Count: 1000, Bytes: 3000}} {
		for start := range r.st.Next() {
			limit.From = start
			a, next := r.readAhead(limit)
			var p Plan
			var got, want Reply
			limit.From = next
			if r.st.Plan(limit, &p); a == nil || !a.Serve(&p, &got) {
				declined++
				continue
			}
			served++
			if a.Follow(&p, &got, ReplyMax) { // its memory is used again, and that of the reply is not
				a.Read()
			}
			r.must(p.Read(&want))
			if !bytes.Equal(bytes.Join(got.Chunks, nil), bytes.Join(want.Chunks, nil)) || got.Count != want.Count || got.Last != want.Last {
				t.Fatalf("%+v: read ahead are %d messages up to %d, the poll reads %d up to %d", limit, got.Count, got.Last, want.Count, want.Last)
			}
		}
	}
	if served < declined/2 {
		t.Errorf("%d polls were served, %d were not", served, declined)
	}
}

func TestReadAheadServesNoOtherPoll(t *testing.T) {
	for name, tc := range map[string]struct {
		meanwhile func(r *rig, next *Query)
		served    bool
	}{
		"the same poll":       {func(*rig, *Query) {}, true},
		"another offset":      {func(_ *rig, next *Query) { next.From++ }, false},
		"a time":              {func(_ *rig, next *Query) { next.ByTime = true }, false},
		"more messages":       {func(_ *rig, next *Query) { next.Count++ }, false},
		"fewer bytes":         {func(_ *rig, next *Query) { next.Bytes = 1 }, false},
		"one that is lenient": {func(_ *rig, next *Query) { next.Lenient = true }, false},
		"patched":             {func(r *rig, _ *Query) { r.st.segments[0].patches = []Patch{{}} }, false},
		"truncated":           {func(r *rig, _ *Query) { r.truncate(r.st.segments[0].last) }, false},
		"purged":              {func(r *rig, _ *Query) { r.purge(1) }, false},
		"purged and filled again": {func(r *rig, _ *Query) {
			r.purge(1)
			r.send(5, 100)
			r.must(r.save())
			r.st.Evict(0)
		}, false},
	} {
		r, _ := checkpointedRig(t)
		req := Query{Count: 1}
		a, next := r.readAhead(req)
		req.From = next
		tc.meanwhile(r, &req)
		var p Plan
		r.st.Plan(req, &p)
		if served := a.Serve(&p, new(Reply)); served != tc.served || a.Serve(&p, new(Reply)) {
			t.Errorf("%s: served %t, want %t, and never twice", name, served, tc.served)
		}
	}
}

func TestCorruptionIsNotReadAhead(t *testing.T) {
	r, d := checkpointedRig(t)
	d.FlipBit(r.st.segments[0].logName, int64(len(r.log[0].Body)+len(r.log[1].Body)-1), 0)
	a, next := r.readAhead(Query{Count: 1})
	var p Plan
	r.st.Plan(Query{From: next, Count: 1}, &p)
	if a.Serve(&p, new(Reply)) || p.Read(new(Reply)) == nil {
		t.Error("the damaged batch was served")
	}
}

// An open file would keep its blocks.
func TestLateReadLeavesNoFileOfARemovedGroupOpen(t *testing.T) {
	r, _ := checkpointedRig(t)
	var p Plan
	r.st.Plan(Query{Count: 1}, &p)
	j := r.st.Remove()
	r.must(p.Read(new(Reply)))
	r.must(j.Run())
	if inUse, idle := r.st.cfg.Files.Open(); inUse+idle > 0 {
		t.Errorf("%d files are in use, %d are kept open", inUse, idle)
	}
}
