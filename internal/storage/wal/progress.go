package wal

import "sync"

// progress is how far the log has been written, and how far it is known to be durable.
// Write and a Sync that runs at the same time share it.
type progress struct {
	mu      sync.Mutex
	last    written
	durable Position // everything below is on stable storage
	witness Position // up to where a durable record says that the log was synced
}

// written is the end of a write.
type written struct {
	file      *file
	end       int64    // in file
	witnesses Position // up to where its records say that the log was synced
}

func (w written) position() Position { return Position{w.file.sequence, w.end} }

// start sets what recovery found: all before end is durable, and witnessed up to witness.
func (p *progress) start(end, witness Position) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.durable, p.witness, p.last = end, witness, written{}
}

// wrote notes the end of a write.
func (p *progress) wrote(w written) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = w
}

// beginSync returns what a sync that begins now will make durable: all that is written by
// now, and nothing that is written meanwhile. The file is nil if there is nothing to sync;
// otherwise it stays open until release is called.
func (p *progress) beginSync() (to written, release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.file == nil || !p.durable.Less(p.last.position()) {
		return written{}, nil
	}
	p.last.file.readers.RLock() // it is the newest file, so it is not freed before this line
	return p.last, p.last.file.readers.RUnlock
}

// endSync notes that a sync succeeded; to is what beginSync returned.
func (p *progress) endSync(to written) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.durable, p.witness = to.position(), to.witnesses
}

// durableEnd returns the position below which everything is on stable storage.
func (p *progress) durableEnd() Position {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.durable
}

// witnessedEnd returns the position below which a durable record witnesses the log.
func (p *progress) witnessedEnd() Position {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.witness
}
