package groups

import (
	"cmp"
	"log/slog"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/limits"
)

// The names of the limits on waiting polls.
const (
	LimitWaitingPolls           = "waiting_polls"
	LimitWaitingPollsPerSession = "waiting_polls_per_session"
)

// targetsPerPoll is the number of partitions for which a fetch counts once more against PollLimits.Waiting.
const targetsPerPoll = 32

// PollLimits limits Consumer.Fetch. Every field has a default.
type PollLimits struct {
	// WaitMax shortens longer waits. 0: 30 s.
	WaitMax time.Duration
	// Waiting limits the polls that wait at this node, and WaitingPerSession those of one session. The sessionless
	// requests of a user count as one session. 0: 8192 and 64.
	Waiting, WaitingPerSession int
	// BytesMax limits the batches of one response, except for its first message. 0: 16 MiB.
	BytesMax int
}

func (l PollLimits) withDefaults() PollLimits {
	return PollLimits{cmp.Or(l.WaitMax, 30*time.Second), cmp.Or(l.Waiting, 8192), cmp.Or(l.WaitingPerSession, 64), cmp.Or(l.BytesMax, 16<<20)}
}

// waitingPolls counts the polls that wait. A user gets no more once it has three times as many as are still free, so that
// some are left for the other users.
type waitingPolls struct {
	max      PollLimits
	registry *limits.Registry

	mu        sync.Mutex
	total     int
	byUser    map[uint32]int
	bySession map[pollOwner]int
}

type pollOwner struct {
	user   uint32
	client galgo.ClientID // zero without a session
}

func newWaitingPolls(l PollLimits, registry *limits.Registry) *waitingPolls {
	w := &waitingPolls{max: l, registry: registry, byUser: map[uint32]int{}, bySession: map[pollOwner]int{}}
	registry.Watch(w.sample)
	return w
}

// begin counts a poll until end is called. It returns nil if a limit refuses the poll.
func (w *waitingPolls) begin(who *Caller, targets int) (end func()) {
	owner := pollOwner{user: who.Actor.User}
	if who.Login.IsBound() {
		owner.client = who.Client
	}
	return w.count(owner, targets, 1)
}

// workerTargetsMax limits the weight of a worker, which cannot choose its partitions.
const workerTargetsMax = 3 * targetsPerPoll

// CountWaitingWorker counts a worker of a queue as a waiting poll until end is called, or returns nil at the limit. The limit
// of a session does not apply, because all workers of a user over HTTP would share it.
func CountWaitingWorker(c *Consumer, user uint32, partitions int) (end func()) {
	return c.waiting.count(pollOwner{user: user}, min(partitions, workerTargetsMax), 0)
}

func (w *waitingPolls) count(owner pollOwner, targets, inSession int) (end func()) {
	weight := min(1+targets/targetsPerPoll, w.max.Waiting)
	if limit := w.take(owner, weight, inSession); limit != "" {
		w.registry.Refused(limit, slog.Uint64("user", uint64(owner.user)))
		return nil
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.total -= weight
		decrease(w.byUser, owner.user, weight)
		decrease(w.bySession, owner, inSession)
	}
}

// take returns the name of the limit that refuses a poll, or counts the poll and returns "".
func (w *waitingPolls) take(owner pollOwner, weight, inSession int) (limit string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch free := w.max.Waiting - w.total; {
	case w.bySession[owner]+inSession > w.max.WaitingPerSession:
		return LimitWaitingPollsPerSession
	case weight > free, w.byUser[owner.user] > 3*free:
		return LimitWaitingPolls
	}
	w.total += weight
	w.byUser[owner.user] += weight
	w.bySession[owner] += inSession
	return ""
}

func decrease[K comparable](counts map[K]int, key K, n int) {
	counts[key] -= n
	if counts[key] == 0 {
		delete(counts, key)
	}
}

// sample reports the usage of the user and the session that are nearest to a refusal.
func (w *waitingPolls) sample() []limits.Limit {
	w.mu.Lock()
	defer w.mu.Unlock()
	var user, session int
	for _, n := range w.byUser { // order-free: only the maximum is kept
		user = max(user, n)
	}
	for _, n := range w.bySession { // order-free: only the maximum is kept
		session = max(session, n)
	}
	return []limits.Limit{
		{Name: LimitWaitingPolls, Used: uint64(w.total), Max: uint64(w.max.Waiting - user/3)},
		{Name: LimitWaitingPollsPerSession, Used: uint64(session), Max: uint64(w.max.WaitingPerSession)},
	}
}
