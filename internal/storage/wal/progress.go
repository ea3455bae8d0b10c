package wal

import "sync"

// progress tracks how far the log is written and how far it is durable. It is shared between Write
// and a concurrent Sync.
type progress struct {
	mu      sync.Mutex
	last    written
	durable Position // everything below is on stable storage
	marker  Position // the highest sync marker in a durable record
}

// written is the position at which a write ended.
type written struct {
	file   *file
	end    int64    // in file
	marker Position // the sync marker in its records
}

func (w written) position() Position { return Position{w.file.sequence, w.end} }

// start sets the result of recovery: the log is durable up to end, and marker is its highest sync
// marker.
func (p *progress) start(end, marker Position) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.durable, p.marker, p.last = end, marker, written{}
}

// wrote notes the end of a write.
func (p *progress) wrote(w written) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = w
}

// beginSync returns the position that an fsync starting now will make durable. Later writes are not
// included. The file is nil if there is nothing to sync; otherwise it stays open until release is
// called.
func (p *progress) beginSync() (to written, release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.file == nil || !p.durable.Less(p.last.position()) {
		return written{}, nil
	}
	p.last.file.readers.RLock() // it is the newest file, so it cannot have been freed
	return p.last, p.last.file.readers.RUnlock
}

// endSync notes that a sync succeeded. The argument to is the position that beginSync returned.
func (p *progress) endSync(to written) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.durable, p.marker = to.position(), to.marker
}

// durableEnd returns the position below which everything is on stable storage.
func (p *progress) durableEnd() Position {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.durable
}

// markedEnd returns the highest sync marker in a durable record.
func (p *progress) markedEnd() Position {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.marker
}
