package fetch

import (
	"container/list"
	"slices"
	"sort"
	"sync"
	"time"

	"galgo"
	"galgo/internal/message/batch"
)

const (
	// All excerpts may hold 1/excerptsFraction of the memory budget, and those of one reader half of that.
	excerptsFraction = 8
	excerptBytesMax  = 256 << 10
	// excerptTTL is how long an excerpt serves the next pages of a read. Use does not extend it, because a compaction removes messages
	// before its pass ends.
	excerptTTL = 30 * time.Second
	// excerptCheckInterval is the longest that a request waits for the memory of excerpts.
	excerptCheckInterval = 200 * time.Millisecond
	// messageBytes is about the memory of a galgo.Message.
	messageBytes = 128
)

// excerpts keeps the next messages of the partitions for which a merge had to wait. The cache of cold reads may not have room
// for a whole block of each, and then every round and every page would load them all again.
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

	madeAt time.Time
}

func (x *excerpts) size() int64 { return x.cfg.Memory.Size() / excerptsFraction }

// share returns the bytes for each partition of a merge.
func (x *excerpts) share(partitions int) int {
	return int(min(x.size()/2/int64(partitions), excerptBytesMax))
}

// add copies a window that was read from a mark, if there is memory to spare.
func (x *excerpts) add(log excerptLog, mark uint64, w *window) {
	n := len(w.messages)
	if n < 2 {
		return
	}
	e := &excerpt{log: log, from: min(mark, w.messages[0].Offset), to: max(mark, w.messages[n-1].Offset+1), bytes: int64(len(w.records) + n*messageBytes)}
	e.messages = make([]galgo.Message, 0, n)
	for b := range batch.All(slices.Clone(w.records)) {
		e.messages = batch.AppendMessages(e.messages, b)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.removeWhile(func(*excerpt) bool { return x.bytes+e.bytes > x.size() })
	if e.bytes > x.size() || !x.cfg.Memory.TryAcquire(e.bytes) {
		return
	}
	e.madeAt = x.cfg.Clock.Now()
	x.byAge.PushBack(e)
	x.byLog[log], x.bytes = append(x.byLog[log], e), x.bytes+e.bytes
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
		e := x.byAge.Remove(x.byAge.Front()).(*excerpt)
		if x.byLog[e.log] = slices.DeleteFunc(x.byLog[e.log], func(other *excerpt) bool { return other == e }); len(x.byLog[e.log]) == 0 {
			delete(x.byLog, e.log)
		}
		x.bytes -= e.bytes
		x.cfg.Memory.Release(e.bytes)
	}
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
