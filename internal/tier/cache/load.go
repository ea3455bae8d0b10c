package cache

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/storage/objstore"
	memory "galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

const (
	// A request is repeated if it takes timeoutFactor times as long as usual, and each repetition gets that much more time.
	timeoutMin    = 2 * time.Second
	timeoutFactor = 4
	attemptsMax   = 3
	// slowRate, in bytes per second, gives the further time for a large batch.
	slowRate = 4 << 20
	// failurePause follows a load that has failed. It still counts as a request, which bounds their rate during an outage.
	failurePause = 250 * time.Millisecond
	// unreadableAge is how long an object counts as missing or corrupt. A replica may upload it again.
	unreadableAge = time.Second
)

// buffer has room for a stored block of the default layout.
type buffer [bufferBytes]byte

const bufferBytes = 1<<20 + 8<<10

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// bufferSize returns the memory for a block of a size.
func bufferSize(block uint64) uint64 {
	if usual := archive.DefaultLayout.BlockSize(); usual/2 < block && block <= usual {
		return bufferBytes
	}
	return block
}

func (b *buffer) free() {
	if b != nil {
		buffers.Put(b)
	}
}

// load reads a map, or consecutive blocks of one piece, with one request and without the lock.
type load struct {
	key     // of the first entry
	entries []*entry
	cache   *Cache
	blocks  *archive.Map // nil if it is the map that is loaded
	timeout time.Duration
	turn    time.Duration
	memory  []byte // for its only block, if a reader has brought that

	results []content // for each entry
	took    time.Duration
	lost    bool // the error is that of a missing or corrupt object
}

func (c *Cache) timeoutFor(bytes int64) time.Duration {
	return max(timeoutMin, timeoutFactor*c.latency) + time.Duration(bytes/slowRate)*time.Second
}

func (l *load) run() {
	c := l.cache
	if l.turn > 0 {
		clock.Sleep(c.life, c.o.Clock, l.turn)
	}
	err := l.request(attemptsMax)
	if !l.lost || len(l.entries) == 1 {
		l.finish(err, true)
		return
	}
	for i, e := range l.entries { // The neighbours of a corrupt block stay readable.
		single := load{key: e.key, entries: l.entries[i : i+1], cache: c, blocks: l.blocks, timeout: l.timeout}
		single.finish(single.request(attemptsMax), i == len(l.entries)-1)
	}
}

// request repeats an attempt that is slow, and reports one that fails.
func (l *load) request(attempts int) error {
	c := l.cache
	slow, err := l.attempt()
	for n := 1; slow && n < attempts; n++ {
		l.timeout *= timeoutFactor
		slow, err = l.attempt()
	}
	switch {
	case err == nil, slow, c.life.Err() != nil:
	case !l.lost:
		l.report(err)
		clock.Sleep(c.life, c.o.Clock, failurePause)
	case c.o.Unreadable != nil:
		c.o.Unreadable(l.upload, err)
	}
	return err
}

func (l *load) report(err error) {
	l.cache.mu.Lock()
	defer l.cache.mu.Unlock()
	l.cache.noteFailure(err)
}

func (l *load) attempt() (slow bool, err error) {
	clk, timeout := l.cache.o.Clock, l.timeout
	ctx, cancel := context.WithCancel(l.cache.life)
	defer cancel()
	began := clk.Now()
	timer := clk.AfterFunc(timeout, func() {
		l.report(fmt.Errorf("the store has not responded to a read within %v", timeout.Round(time.Second)))
		cancel()
	})
	series, err := l.cache.o.Catalog.Series(ctx, archive.SeriesID(l.upload.Series))
	if err == nil {
		var own error // A corrupt marker says nothing about the upload.
		err = series.ConfirmAbsence(ctx, func() error { own = l.read(ctx, series); return own })
		l.lost = errors.Is(err, objstore.ErrNotFound) || errors.Is(own, archive.ErrCorrupt) || errors.Is(own, objstore.ErrTooLarge)
	}
	l.took = clk.Now().Sub(began)
	return !timer.Stop() && err != nil && !l.lost, err
}

func (l *load) read(ctx context.Context, series *archive.Series) (err error) {
	l.results = make([]content, len(l.entries))
	if l.block == theMap {
		l.results[0].blocks, err = series.ReadMap(ctx, l.upload)
		return err
	}
	into := make([][]byte, len(l.entries))
	for i, e := range l.entries {
		stored := series.StoredBytes(l.blocks, e.block, e.block+1)
		switch {
		case l.memory != nil:
			into[i] = l.memory[:stored]
		case bufferSize(l.blocks.Blocks[e.block].Bytes) == bufferBytes && stored <= bufferBytes:
			l.results[i].buffer = buffers.Get().(*buffer)
			into[i] = l.results[i].buffer[:stored]
		default:
			into[i] = memory.Make(int(stored))
		}
	}
	read, err := series.ReadBlocksInto(ctx, l.upload, l.blocks, l.block, l.block+len(into), into...)
	for i := range l.results {
		result := &l.results[i]
		if err != nil {
			result.buffer.free()
			result.buffer = nil
		} else {
			result.batches = read[i]
		}
	}
	return err
}

// finish gives the entries their results, and wakes their readers. last says that it ends what the pool counts as a request.
func (l *load) finish(err error, last bool) {
	c := l.cache
	var woken []*func()
	c.mu.Lock()
	for i := range l.entries {
		woken = append(woken, l.settle(i, err)...)
	}
	if last {
		l.entries[0].pool.requests--
	}
	c.startQueued()
	c.mu.Unlock()
	for _, wake := range woken {
		(*wake)()
	}
}

// settle gives an entry its result, and returns the watches to wake.
func (l *load) settle(i int, err error) (woken []*func()) {
	c, e := l.cache, l.entries[i]
	woken, e.watches = e.watches, nil
	if err != nil {
		e.pool.used -= e.bytes
	}
	switch {
	case err == nil:
		e.state, e.content, c.failure = loaded, l.results[i], nil
		c.latency += (min(l.took, l.timeout) - c.latency) / 8
		if len(woken) > 0 || e.asked > 1 { // A reader that has asked once and does not wait may never return.
			e.reserve(len(woken) > 0)
		}
	case l.lost:
		e.state, e.err = unreadable, err
		c.o.Clock.AfterFunc(unreadableAge, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.remove(e)
		})
	default:
		c.remove(e)
	}
	e.unpin()
	return woken
}
