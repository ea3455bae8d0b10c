package fetch

import (
	"container/list"
	"slices"
	"sort"
	"sync"
	"time"

	"galgo"
)

const (
	// All excerpts may hold 1/excerptsFraction of the memory budget, and those of one reader half of that.
	excerptsFraction = 8
	excerptBytesMax  = 256 << 10
	// excerptsPerLog is how many readers of one partition can have an excerpt.
	excerptsPerLog = 16
	// excerptTTL is how long an excerpt serves the next pages of a read. Use does not extend it, because a compaction removes messages
	// before its pass ends.
	excerptTTL = 30 * time.Second
	// excerptCheckInterval is the longest that a request waits for the memory of excerpts.
	excerptCheckInterval = 200 * time.Millisecond
	// messageBytes is about the memory of a galgo.Message.
	messageBytes = 128
)

// excerpts keeps the messages that a round has loaded but not visited. Otherwise every round and every page would read a whole
// batch of each partition again, or even a block from the object store.
type excerpts struct {
	cfg *Config

	mu       sync.Mutex
	byLog    map[excerptLog][]*excerpt
	byAge    list.List // oldest first
	bytes    int64
	checking bool
}

// excerptLog changes whenever a partition loses other messages than its first ones.
type excerptLog struct{ group, generation, cleanedAt uint64 }

// excerpt has all committed messages at the offsets [from, to). They never change, and stay valid after its removal.
type excerpt struct {
	log      excerptLog
	from, to uint64
	messages []galgo.Message
	bytes    int64

	madeAt  time.Time
	element *list.Element
}

func (x *excerpts) size() int64 { return x.cfg.Memory.Size() / excerptsFraction }

// share returns the bytes for each partition of a merge.
func (x *excerpts) share(partitions int) int {
	return int(min(max(x.size()/2/int64(partitions), windowMin), excerptBytesMax))
}

// newExcerpt copies about bytes of the messages that follow a mark, which are given in reading order.
func newExcerpt(log excerptLog, mark uint64, messages []galgo.Message, bytes int) *excerpt {
	n, size := 0, 0
	for n < len(messages) && size+n*messageBytes < bytes {
		n, size = n+1, size+len(messages[n].Payload)+len(messages[n].UserHeaders)
	}
	e := &excerpt{log: log, messages: slices.Clone(messages[:n]), bytes: int64(size + n*messageBytes)}
	copies := make([]byte, 0, size)
	keep := func(b []byte) []byte {
		copies = append(copies, b...)
		return slices.Clip(copies[len(copies)-len(b):])
	}
	for i := range e.messages {
		m := &e.messages[i]
		m.Payload, m.UserHeaders = keep(m.Payload), keep(m.UserHeaders)
	}
	if e.messages[0].Offset < mark {
		slices.Reverse(e.messages)
	}
	e.from, e.to = min(mark, e.messages[0].Offset), max(mark, e.messages[n-1].Offset+1)
	return e
}

// add keeps an excerpt if there is memory to spare.
func (x *excerpts) add(e *excerpt) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.byLog[e.log]) == excerptsPerLog {
		x.remove(x.byLog[e.log][0])
	}
	x.removeWhile(func(*excerpt) bool { return x.bytes+e.bytes > x.size() })
	if e.bytes > x.size() || !x.cfg.Memory.TryAcquire(e.bytes) {
		return
	}
	e.madeAt, e.element = x.cfg.Clock.Now(), x.byAge.PushBack(e)
	x.byLog[e.log], x.bytes = append(x.byLog[e.log], e), x.bytes+e.bytes
	if !x.checking {
		x.checking = true
		x.cfg.Clock.AfterFunc(excerptCheckInterval, x.check)
	}
}

// find returns an excerpt with the message that follows a mark in reading order, or nil.
func (x *excerpts) find(log excerptLog, mark uint64, backward bool) *excerpt {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.byLog[log] {
		if e.from <= mark && mark <= e.to && (backward && e.index(mark) > 0 || !backward && e.index(mark) < len(e.messages)) {
			return e
		}
	}
	return nil
}

// check removes the old excerpts, and all while requests wait for memory.
func (x *excerpts) check() {
	x.mu.Lock()
	defer x.mu.Unlock()
	spare := x.cfg.Memory.TryAcquire(1)
	if spare {
		x.cfg.Memory.Release(1)
	}
	x.removeWhile(func(e *excerpt) bool { return !spare || x.cfg.Clock.Now().Sub(e.madeAt).Abs() >= excerptTTL })
	if x.checking = x.bytes > 0; x.checking {
		x.cfg.Clock.AfterFunc(excerptCheckInterval, x.check)
	}
}

func (x *excerpts) removeWhile(unwanted func(oldest *excerpt) bool) {
	for x.byAge.Len() > 0 && unwanted(x.byAge.Front().Value.(*excerpt)) {
		x.remove(x.byAge.Front().Value.(*excerpt))
	}
}

func (x *excerpts) remove(e *excerpt) {
	x.byAge.Remove(e.element)
	x.byLog[e.log] = slices.DeleteFunc(x.byLog[e.log], func(other *excerpt) bool { return other == e })
	if len(x.byLog[e.log]) == 0 {
		delete(x.byLog, e.log)
	}
	x.bytes -= e.bytes
	x.cfg.Memory.Release(e.bytes)
}

// index returns the number of messages below an offset.
func (e *excerpt) index(offset uint64) int {
	return sort.Search(len(e.messages), func(i int) bool { return e.messages[i].Offset >= offset })
}

// next returns up to count messages of a span that follow a mark in reading order. Their offsets ascend.
func (e *excerpt) next(of Span, mark uint64, count int, backward bool) []galgo.Message {
	first, end := e.index(of.First), e.index(max(of.First, of.End))
	at := min(max(e.index(mark), first), end)
	if backward {
		return e.messages[max(at-count, first):at]
	}
	return e.messages[at:min(at+count, end)]
}
