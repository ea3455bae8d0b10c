package segment

import "fmt"

// SyncJob writes all unwritten batches and syncs the segments. Once it has succeeded, a checkpoint
// with the Manifest at the time of BeginSync may be stored.
type SyncJob struct {
	write    *WriteJob
	segments []*segment // to sync, oldest first
	newNames bool       // the directory has to be synced as well
}

// BeginSync returns a job that makes all appended batches durable. It returns nil if a job is in
// flight, a sync has failed, or the store is closed. Batches may be appended while the job runs; it
// does not cover them.
func (st *Store) BeginSync() *SyncJob {
	if st.busy() {
		return nil
	}
	st.write.collect(st, int(^uint(0)>>1))
	j := &SyncJob{write: &st.write, newNames: st.newNames}
	for _, s := range st.unsynced {
		if !s.gone.Load() {
			j.segments = append(j.segments, s)
		}
	}
	for i := range st.write.chunks {
		if s := st.write.chunks[i].seg; !s.dirty {
			j.segments = append(j.segments, s)
		}
	}
	st.job = j
	return j
}

// Run writes the batches, and then syncs the .log files, the indexes and the directory. After an error that wraps
// ErrSync, the caller must stop the process. After any other error, Run may be retried.
func (j *SyncJob) Run() error {
	if err := j.write.Run(); err != nil {
		return err
	}
	cfg := j.write.cfg
	for _, s := range j.segments {
		for _, f := range []*openFile{s.log, s.index} {
			if err := f.Sync(); err != nil {
				return j.fail(f.Name(), err)
			}
		}
	}
	if j.newNames || j.write.madeFile {
		if err := cfg.Disk.SyncDir(cfg.Dir); err != nil {
			return j.fail(cfg.Dir, err)
		}
	}
	return nil
}

func (j *SyncJob) fail(name string, err error) error {
	return fmt.Errorf("%w: group %d: %s: %w", ErrSync, j.write.cfg.Group, name, err)
}

// SyncDone reports the result of a SyncJob's Run. After a failed sync, the store starts no more
// jobs.
func (st *Store) SyncDone(j *SyncJob, err error) {
	if st.job != job(j) {
		panic(fmt.Sprintf("segment: group %d: a sync was reported done, but is not in flight; this is a bug in galgo", st.cfg.Group))
	}
	st.job = nil
	st.written(j.write, err == nil)
	if err == nil {
		st.synced(j)
	}
	st.stopOn(err)
	st.publish()
}

func (st *Store) synced(j *SyncJob) {
	for _, s := range j.segments {
		s.dirty, s.nameDurable = false, true
		s.release()
		s.forgetSynced()
	}
	st.newNames = false
	for _, s := range st.unsynced { // no write ran during the job, and the segments that it skipped are dropped
		s.release()
	}
	clear(st.unsynced)
	st.unsynced = st.unsynced[:0]
}

// Err returns the error of the failed sync that stopped the store, or nil.
func (st *Store) Err() error { return st.failure }
