package wal

// Usage returns the size of the files in use, and Stats.Live. Unlike Stats it leaves out the spare files, whose lock is held
// during syncs: a loop may call it.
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
