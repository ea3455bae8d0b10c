package engine

import (
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// Foresee implements backend.Backend.
func (e *Engine) Foresee(group uint64, change *metadata.TopicAlteration, now uint64, done func(partition.Forecast, bool)) {
	if !e.Locator.IsRemote(group) {
		e.read(group, func(d *data.Shard) { limits{e}.foresee(d, group, change, now, done) }, func() { done(partition.Forecast{}, false) })
		return
	}
	read := backend.Read{What: backend.ReadForecast, PollRequest: backend.PollRequest{Group: group}, Value: now, Change: string(change.Append(nil))}
	e.Locator.read(read, func(r backend.ReadResult) { done(r.Forecast, r.Outcome == backend.ReadServed) })
}

// foresee gives the partition the rules that its topic would have. It ignores a pause of retention, which only puts off the loss.
func (l limits) foresee(d *data.Shard, group uint64, change *metadata.TopicAlteration, now uint64, done func(partition.Forecast, bool)) {
	view := l.View()
	p, ok := view.PartitionOf(group)
	if !ok || change.Partitions == 0 {
		done(partition.Forecast{}, false)
		return
	}
	stored, _ := view.TopicOf(p)
	uptime := uint64(0)
	if pass := l.retention.pass.Load(); pass != nil {
		uptime = pass.Uptime()
	}
	rule := func(o schema.TopicOptions, partitions uint32) partition.Retention {
		t := *stored
		t.Options, t.Partitions = o, partitions
		r := l.ruleOf(view, p, &t, true)
		r.Now, r.Uptime = now, uptime
		return r
	}
	from, to := rule(change.From, change.Partitions), rule(change.To, change.Partitions+change.Added)
	d.Foresee(vsr.GroupID(group), from, to, change.To.Configs.CompactsMoreThan(change.From.Configs), done)
}

// serveForecast completes the result of a backend.ReadForecast, which may have to wait for the disk.
func (l *Locator) serveForecast(d *data.Shard, r *backend.Read, done func(backend.ReadResult)) {
	result := l.serve(d, r, false)
	change, err := metadata.DecodeTopicAlteration([]byte(r.Change))
	if err != nil {
		result = backend.ReadResult{}
	}
	if result.Outcome != backend.ReadServed {
		done(result)
		return
	}
	limits{l.engine}.foresee(d, r.Group, &change, r.Value, func(f partition.Forecast, ok bool) {
		result.Forecast = f
		if !ok {
			result.Outcome = backend.ReadBehind
		}
		done(result)
	})
}
