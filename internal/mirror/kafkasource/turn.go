package kafkasource

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/sys/buffer"
)

// turnWait is how long a response waits for memory. It counts as silence.
const turnWait = silenceMax / 2

// responseTurn is the buffer.Turn of a link's response. A source sends the first batch whole, whatever size a fetch asks for.
type responseTurn struct {
	mu       sync.Mutex
	expected bool // A cancelled request may end before the goroutine that reads its response.
	turn     *buffer.Turn
	refusal  error
}

func (r *responseTurn) expect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expected, r.refusal = true, nil
}

// take reports whether a response may be read. Its turn is one of buffer.Lead, because it stays until other nodes have its records.
func (r *responseTurn) take(size int) bool {
	turn := buffer.Admit(buffer.Lead, size, turnWait)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bind(nil)
	r.turn = turn
	switch {
	case turn == nil:
		r.refusal = buffer.NoMemory(size)
	case !r.expected:
		r.bind(nil)
	}
	return r.turn != nil
}

// end makes the turn last as long as the records of the response. It returns the error of one that has got no turn.
func (r *responseTurn) end(response kmsg.Response) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expected = false
	r.bind(anyRecords(response))
	return r.refusal
}

func (r *responseTurn) bind(b []byte) {
	if r.turn != nil {
		r.turn.Bind(b)
		r.turn = nil
	}
}

// anyRecords returns a part of the memory into which kgo has read a fetch, or nil.
func anyRecords(response kmsg.Response) []byte {
	fetch, _ := response.(*kmsg.FetchResponse)
	if fetch == nil {
		return nil
	}
	for _, t := range fetch.Topics {
		for i := range t.Partitions {
			records := t.Partitions[i].RecordBatches
			if len(records) > 0 {
				return records
			}
		}
	}
	return nil
}
