package dispatch

import (
	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/partition/queue"
)

// jobsOf returns the jobs that a new one of their key would have to wait for.
func jobsOf(source Source, status *queue.Status) fetch.Jobs {
	jobs := fetch.Jobs{Partition: source.Partition, Epoch: status.Epoch, From: status.Next}
	for state, lowest := range status.Lowest {
		if s := queue.State(state); s != queue.Exported && (s != queue.Dead || source.Queue.Own.DeadLetterStopsKey) {
			jobs.From = min(jobs.From, lowest)
		}
	}
	return jobs
}

// Unfinished asks the primary whether a source has unfinished jobs, which includes those of open transactions. It checks no
// permission, and has the codes of Status.
func (c Caller) Unfinished(source Source) (_ fetch.Jobs, exist bool, _ galgo.Code) {
	_, status, code := c.service.list(c.ctx, c.waiter, source, queue.Step{Action: queue.List, State: queue.Dead, From: queue.End, To: queue.End})
	if code != galgo.CodeOK || status.Epoch == 0 {
		c.service.Post(source)
		return fetch.Jobs{}, false, galgo.CodeTransientNotAccepted
	}
	jobs := jobsOf(source, &status)
	_, span, code := c.fetcher.Peek(c.ctx, source.Partition, galgo.FromLast(), false)
	return jobs, max(jobs.From, span.First) < span.End || span.Beyond.Unstable > 0, code
}

// OrderedJobs yields the jobs of the ordered queues in the partitions that this node leads, as it has last seen them.
func (s *Service) OrderedJobs(yield func(Source, fetch.Jobs) bool) {
	for source := range s.led(s.cfg.Backend.View()) {
		if !source.Queue.Own.Ordered {
			continue
		}
		status, _, _ := s.condition(source, s.cfg.Clock.Now())
		if status.Epoch != 0 && !yield(source, jobsOf(source, &status)) {
			return
		}
	}
}
