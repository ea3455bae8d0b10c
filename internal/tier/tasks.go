package tier

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// kind is what a task does with its segment.
type kind uint8

const (
	check kind = iota
	evict
	upload
	recall
	copyUpload
	compare
	kinds
)

// kindSpecs gives each kind its own places, so that the copy of a long history delays no upload.
var kindSpecs = [kinds]struct {
	verb   string
	places int
}{check: {"verify", 1}, evict: {"evict", 4}, upload: {"upload", 4}, recall: {"recall", 2}, copyUpload: {"copy", 2}, compare: {"compare", 1}}

const (
	// The pause after a failure doubles from pauseMin to pauseMax. For a lost segment it may go on to lostPauseMax.
	pauseMin     = 200 * time.Millisecond
	pauseMax     = 15 * time.Second
	lostPauseMax = 10 * time.Minute
	// reportAfter is how long a task fails before that is worth a report. An election takes less.
	reportAfter = 10 * time.Second
)

// errLost means that the store lacks an object or has corrupted it, and that this node cannot write it again.
var errLost = errors.New("this node has no other copy")

// errPostponed means that the segment has changed since the plan. The next plan sees that, so it is not worth a report.
var errPostponed = errors.New("the segment has changed meanwhile")

// task is a segment that needs some work.
type task struct {
	*replica
	*partition.SealedSegment
}

type segmentID struct {
	group uint64
	at    partition.Position
}

func (t task) id() segmentID { return segmentID{t.Group, t.Start(t.Generation)} }

type taskID struct {
	kind
	segmentID
}

// failure is that of the last try of a task.
type failure struct {
	taskID
	last     uint64 // offset of the segment
	upload   partition.Upload
	err      error
	since    time.Time
	pause    pause
	reported bool
}

// pause spaces out the tries of something that fails.
type pause struct {
	backoff clock.Backoff
	began   time.Time
}

func (p *pause) begin(now time.Time, longest time.Duration) {
	p.backoff.Next(pauseMin, longest)
	p.began = now
}

// lasts also ends a pause if the clock was set back.
func (p *pause) lasts(now time.Time) bool { return now.Sub(p.began).Abs() < p.backoff.Last() }

// taskTable knows which tasks run, and which have failed. A segment has one running task at most.
type taskTable struct {
	running  map[segmentID]bool
	taken    [kinds]int
	refused  [kinds]pause // A store that refuses one task refuses all, and each would first read its whole file.
	failures map[taskID]*failure
}

func newTaskTable() taskTable {
	return taskTable{running: make(map[segmentID]bool), failures: make(map[taskID]*failure)}
}

// start returns the tasks of a kind that may begin now. It forgets the failures of those that are no longer wanted.
func (x *taskTable) start(k kind, wanted []task, now time.Time) (started []task) {
	failing := make(map[*failure]bool)
	var retries []task
	begin := func(t task) {
		if x.taken[k] < kindSpecs[k].places && !x.refused[k].lasts(now) && !x.running[t.id()] {
			x.running[t.id()], x.taken[k], started = true, x.taken[k]+1, append(started, t)
		}
	}
	var fresh []task
	for _, t := range wanted {
		if f := x.failures[taskID{k, t.id()}]; f == nil && len(fresh) < len(x.running)+kindSpecs[k].places {
			fresh = append(fresh, t)
		} else if f != nil {
			if failing[f] = true; !f.pause.lasts(now) {
				retries = append(retries, t)
			}
		}
	}
	// The task that has paused the longest goes first, and new ones before the other retries, so that none starves.
	slices.SortStableFunc(retries, func(a, b task) int {
		return x.failures[taskID{k, a.id()}].pause.began.Compare(x.failures[taskID{k, b.id()}].pause.began)
	})
	if len(retries) > 0 && !x.isRetrying(k) {
		begin(retries[0])
	}
	for _, t := range slices.Concat(fresh, retries) {
		begin(t)
	}
	maps.DeleteFunc(x.failures, func(id taskID, f *failure) bool { return id.kind == k && !failing[f] })
	return started
}

func (x *taskTable) isRetrying(k kind) bool {
	for id := range x.running { // order-free: any one will do
		if x.failures[taskID{k, id}] != nil {
			return true
		}
	}
	return false
}

// end takes the result of a task. It reports whether a failure has just become worth a report.
func (x *taskTable) end(k kind, t task, began, now time.Time, err error) (report bool) {
	id := taskID{k, t.id()}
	delete(x.running, id.segmentID)
	x.taken[k]--
	if err == nil {
		delete(x.failures, id)
		x.refused[k].backoff.Reset()
		for other := range kinds { // The upload may be whole again.
			if f := x.failures[taskID{other, id.segmentID}]; f != nil && errors.Is(f.err, errLost) {
				f.pause = pause{}
			}
		}
		return false
	}
	f := cmp.Or(x.failures[id], &failure{taskID: id, last: t.Last, since: began})
	x.failures[id], f.upload, f.err = f, t.Upload, err
	lost, longest := errors.Is(err, errLost), pauseMax
	if lost {
		longest = x.lostPause(k, t)
	} else if errors.Is(err, objstore.ErrRefused) {
		x.refused[k].begin(now, pauseMax)
	}
	f.pause.begin(now, longest)
	report = !f.reported && !errors.Is(err, errPostponed) && (lost || now.Sub(f.since) >= reportAfter)
	f.reported = f.reported || report
	return report
}

// lostPause is short for the tasks whose next try reads only the block that has failed, unless they are many. The others may read
// the whole segment.
func (x *taskTable) lostPause(k kind, t task) time.Duration {
	if k == recall || k == check && t.Residence == partition.Cold {
		return min(pauseMax+time.Duration(len(x.failures))*time.Second, lostPauseMax)
	}
	return lostPauseMax
}

// reported returns the failures that are worth a report, oldest first.
func (x *taskTable) reported() (all []*failure) {
	for _, f := range x.failures { // order-free: sorted below
		if f.reported {
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b *failure) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.group, b.group), cmp.Compare(a.at.Base, b.at.Base), cmp.Compare(a.kind, b.kind))
	})
	return all
}
