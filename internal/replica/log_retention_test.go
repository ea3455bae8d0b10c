package replica

import (
	"testing"

	"galgo/internal/vsr"
)

// A peer's request keeps the log, until the peer has moved on, has gone silent, or holds too much.
func TestLogRetention(t *testing.T) {
	const limit = 100
	for name, end := range map[string]func(r *LogRetention) (written int64){
		"the peer moves on": func(r *LogRetention) int64 {
			r.observe(&vsr.Message{Kind: vsr.MessagePrepareOk, From: 1, Op: 25})
			return 50
		},
		"the peer is silent": func(r *LogRetention) int64 {
			r.host.now += retentionTimeouts * uint64(vsr.Timing{}.Repair())
			return 50
		},
		"too much is written": func(*LogRetention) int64 { return limit },
	} {
		r := &LogRetention{host: &Host{}}
		r.observe(&vsr.Message{Kind: vsr.MessageRequestChunk, From: 1, Rest: &vsr.Rest{Offer: vsr.Offer{Op: 10}}})
		if head, ok := r.Release(vsr.Header{Op: 10}, 0, limit); !ok || head.Op != 10 {
			t.Errorf("the log below the offer is released up to op %d", head.Op)
		}
		if head, ok := r.Release(vsr.Header{Op: 20}, 0, limit); ok || !r.Retaining() {
			t.Errorf("the log above the offer is released up to op %d", head.Op)
		}
		if head, ok := r.Release(vsr.Header{Op: 30}, end(r), limit); !ok || head.Op < 20 {
			t.Errorf("%s: the log is released up to op %d", name, head.Op)
		}
		if head, _ := r.Release(vsr.Header{Op: 30}, limit, 0); head.Op != 30 || r.Retaining() {
			t.Errorf("%s: on a full disk the log is released up to op %d", name, head.Op)
		}
	}
}
