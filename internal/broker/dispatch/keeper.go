package dispatch

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

// keepInterval is how often the keeper looks at the partitions that this node leads.
const keepInterval = time.Second

// Run is the keeper. Until ctx ends, it starts and scans the queues of the partitions that this node leads, and lets their time
// pass. It then ends the service.
func (s *Service) Run(ctx context.Context) {
	for clock.Sleep(ctx, s.cfg.Clock, keepInterval) {
		view := s.cfg.Backend.View()
		var withDead []Source
		for source := range s.led(view) {
			if s.keep(view, source) {
				withDead = append(withDead, source)
			}
		}
		s.exports.start(s, withDead)
		s.mu.Lock()
		maps.DeleteFunc(s.dispatchers, func(_ key, d *dispatcher) bool {
			_, exists := d.source.in(view)
			return !exists && !d.running
		})
		s.mu.Unlock()
	}
	s.stop()
	s.running.Wait(s.cfg.Clock)
}

// led yields the sources whose primary is on this node.
func (s *Service) led(view *metadata.View) iter.Seq[Source] {
	return func(yield func(Source) bool) {
		for q := range view.Queues().All() {
			t := view.TopicOfQueue(q)
			_, isCopy := view.MirrorOf(t)
			if isCopy || view.IsRestoring(t) {
				continue
			}
			for p := range view.Partitions(t) {
				if s.leads(p) && !yield(Source{q, p}) {
					return
				}
			}
		}
	}
}

func (s *Service) leads(p *metadata.Partition) bool {
	stats, ok := s.cfg.OwnStats(s.cfg.Backend.View(), p)
	return ok && stats.Primary.Known && stats.Primary.Node == s.cfg.Node
}

// keep wakes a dispatcher if its partition has changed, or something is about to be due. An idle queue costs only this look.
func (s *Service) keep(view *metadata.View, source Source) (hasDeadLetters bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.dispatcherOf(source)
	stats := d.stats()
	timed := d.status.WakeIn != queue.End || d.status.Full
	hasDeadLetters = d.status.Messages[queue.Dead] > 0
	if stats.Applied != d.applied || hasDeadLetters && d.deadRules != deadRulesOf(rulesOf(view, source.Queue)) || d.lookahead(&stats) > 0 || timed && d.dueAt.Before(s.cfg.Clock.Now().Add(keepInterval)) {
		d.kept = true
		d.wake()
	}
	return hasDeadLetters
}

// deadRules are the rules that change what dead letters do, even while the queue has no ops.
type deadRules struct {
	order queue.Order
	age   uint64
}

func deadRulesOf(r queue.Rules) deadRules { return deadRules{r.Order, r.DeadAge} }

// Led yields the sources whose primary is on this node, with a status that is about keepInterval old at most.
func (s *Service) Led(yield func(Source, queue.Status) bool) {
	for source := range s.led(s.cfg.Backend.View()) {
		s.mu.Lock()
		status := s.dispatcherOf(source).status
		s.mu.Unlock()
		if status.Epoch != 0 && !yield(source, status) {
			return
		}
	}
}

// reportChanges logs what an operator must know of a new status.
func (r *runner) reportChanges(now *queue.Status) {
	was := &r.status
	if was.Epoch != 0 && now.Removed > was.Removed {
		r.warn("retention or a deletion has removed messages that a queue had not finished; add workers, or keep the topic's messages for longer", slog.Uint64("messages", now.Removed-was.Removed))
	}
	if r.becomesNeglected(now, r.service.leads) {
		r.warn("a queue has had no workers for 6 days or more; after 7 days, retention may delete its new delayed messages before they are delivered; start workers, or delete the queue", slog.Uint64("messages", now.Tracked()))
	}
	if now.IsStopped() && !was.IsStopped() && r.service.leads(r.source.Partition) {
		r.service.cfg.Refused(limitOf(now), slog.String("queue", r.source.Queue.Name))
		r.warn("a queue has reached a limit on its unfinished messages, and begins no new ones; galgo cluster status says what to do", slog.Uint64("messages", now.Tracked()))
	}
}

// becomesNeglected is true once, a day before the queue is no longer scanned ahead. Only the primary's node warns, so on
// another it is not true until that leads the partition. Only a runner calls it.
func (d *dispatcher) becomesNeglected(now *queue.Status, leads func(*metadata.Partition) bool) bool {
	was := d.neglected
	d.neglected = now.Epoch != 0 && d.service.isNeglected(now, neglectedAfter-24*time.Hour) && (was || leads(d.source.Partition))
	return d.neglected && !was
}

// warn logs only on the primary's node, so that a cluster says it once.
func (r *runner) warn(message string, detail slog.Attr) {
	s, p, view := r.service, r.source.Partition, r.service.cfg.Backend.View()
	if t, ok := view.TopicOf(p); ok && s.leads(p) {
		stream, _ := view.Stream(galgo.NumericID(t.Stream))
		s.cfg.Warn(message, slog.String("topic", topicname.Join(stream.Name, t.Name)), slog.String("queue", r.source.Queue.Name), slog.Uint64("partition", uint64(p.ID)), detail)
	}
}
