package segment

import "testing"

func TestPollsOfSingleMessagesReadLittleMoreThanThose(t *testing.T) {
	const messages, size = 2000, 300
	cfg := speedConfig()
	cfg.TailBytes = 1500
	r := newRig(t, cfg)
	for range messages {
		r.send(1, size)
	}
	r.must(r.write(true))

	windows := 0
	for offset := range uint64(messages - 10) {
		var p Plan
		var reply Reply
		r.st.Plan(Query{From: offset, Count: 1}, &p)
		r.must(p.Read(&reply))
		if !p.OnDisk() || reply.Count != 1 || reply.First != offset {
			t.Fatalf("a poll at offset %d has got %d messages from offset %d, on disk: %t", offset, reply.Count, reply.First, p.OnDisk())
		}
		windows += reply.buffered
	}
	if mean := windows / messages; mean > 16*size {
		t.Errorf("a poll of %d bytes reads %d", size, mean)
	}
}

func TestPollsDoNotDependOnEarlierOnes(t *testing.T) {
	r, random := newRig(t, smallConfig(newDisk())), seeded(1)
	r.must(sendAndWrite(r, 200, 40))
	all := r.poll(0, uint32(r.sent))
	for from := uint64(0); from+5 < r.sent; from++ {
		for range 4 { // before, at and after the bookmark
			offset, count := from+random.Uint64N(3), 1+random.Uint32N(3)
			got := r.poll(offset, count)
			if len(got) != int(count) || got[0] != all[offset] || got[count-1] != all[offset+uint64(count)-1] {
				t.Fatalf("a poll of %d from offset %d has got %v", count, offset, got)
			}
		}
	}
}
