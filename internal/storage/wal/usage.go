package wal

// Usage returns the size of the files in use, and Stats.Live. Unlike Stats it ignores the spare
// files, whose lock is held during fsyncs, so an event loop can call it without blocking.
func (l *Log) Usage() (files, live int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.usage()
}

func (l *Log) usage() (files, live int64) {
	for _, f := range l.files {
		files += f.size
	}
	for _, g := range l.groups {
		live += g.live
	}
	return files, live
}
