package broker

import (
	"context"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/position"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
)

// Question asks for an offset of a partition, and for the number of messages from there up to CountTo.
type Question struct {
	Partition uint32
	From      galgo.PollingStrategy // a time goes by position.ProducerClock
	Skip      int64                 // messages from there, backwards if it is negative
	CountTo   uint64
}

// Measure answers questions about the offsets of a topic. It needs the permission to poll.
func (q *Query) Measure(stream, topic galgo.Identifier, questions []Question) ([]position.Answer, galgo.Code) {
	t, code := fetch.FindServedTopic(q.view, stream, topic)
	switch {
	case code != galgo.CodeOK:
		return nil, code
	case !q.view.Allows(q.by.Actor, metadata.RulePoll, t.Stream, t.ID):
		return nil, galgo.CodeUnauthorized
	}
	answers := make([]position.Answer, len(questions))
	code = q.conn.fetcher.Overlap(q.ctx, len(questions), func(i int) (code galgo.Code) {
		p, ok := q.view.Partition(t, questions[i].Partition)
		if !ok {
			return galgo.CodePartitionNotFound
		}
		code = galgo.CodeTransientNotAccepted
		q.conn.fetcher.Paced(q.ctx, q.by.Actor.User, func() {
			if !q.conn.waiter.Expired() {
				answers[i], code = answer(q.ctx, &q.conn.fetcher, p, &questions[i])
			}
		})
		return code
	})
	return answers, code
}

func answer(ctx context.Context, f *fetch.Fetcher, p *metadata.Partition, q *Question) (a position.Answer, _ galgo.Code) {
	spot, span, code := f.Locate(ctx, p, q.From, position.ProducerClock)
	a.Offset = spot.Offset
	switch {
	case code != galgo.CodeOK:
		return a, code
	case q.Skip < 0:
		a.Offset, _, code = f.CountBack(ctx, p, span, a.Offset, -uint64(q.Skip))
	case q.Skip > 0:
		a.Offset, code = f.CountForward(ctx, p, span, a.Offset, uint64(q.Skip))
	}
	stats, _ := f.Stats(ctx, p.Group)
	a.Count = f.Count(ctx, p, &stats, a.Offset, min(q.CountTo, span.End))
	return a, code
}

// hiddenIn returns nil if readers get all messages.
func (q *Query) hiddenIn(t *metadata.Topic) *adminapi.HiddenMessages {
	var h adminapi.HiddenMessages
	for p := range q.view.Partitions(t) {
		stats := q.StatsOf(p)
		pending := min(stats.Beyond.Unstable, stats.Messages)
		readable := stats.Messages - pending
		if stats.Ranges > 0 {
			n := q.conn.fetcher.Count(q.ctx, p, &stats, stats.FirstOffset, stats.EndOffset)
			readable, h.AtMost = min(readable, n.Messages), h.AtMost || n.AtMost
		}
		h.Readable, h.Aborted, h.Pending = h.Readable+readable, h.Aborted+stats.Messages-pending-readable, h.Pending+pending
	}
	if h.Aborted+h.Pending == 0 {
		return nil
	}
	return &h
}

// keyCheckTimeout keeps a partition that cannot be read from delaying a send to the others for long.
const keyCheckTimeout = time.Second

// CheckKeys checks the placement of the keys of a topic on which the session has any permission.
func (q *Query) CheckKeys(stream, topic galgo.Identifier) (fetch.KeyCheck, galgo.Code) {
	e, code := FindTopic(q.view, q.by, stream, topic)
	if code != galgo.CodeOK {
		return fetch.KeyCheck{}, code
	}
	return q.checkKeys(e.Topic, fetch.KeySearch{}), code
}

func (q *Query) checkKeys(t *metadata.Topic, search fetch.KeySearch) (check fetch.KeyCheck) {
	q.conn.fetcher.Paced(q.ctx, q.by.Actor.User, func() {
		ctx, cancel := context.WithTimeout(q.ctx, keyCheckTimeout)
		defer cancel()
		q.conn.waiter.Begin()
		check = q.conn.fetcher.CheckKeys(ctx, q.view, t, search)
	})
	return check
}

// FindSuspects is CheckKeys for tombstones: it covers what any node has acknowledged, or fails. It searches for the wanted
// keys only with the permission to poll, because the result tells which exist.
func (q *Query) FindSuspects(stream, topic galgo.Identifier, search fetch.KeySearch) (check fetch.KeyCheck, _ galgo.Code) {
	fresh := q.conn.Refresh(q.ctx) // Partitions may have been added.
	q = q.conn.QueryNode(q.ctx, q.by)
	e, code := FindTopic(q.view, q.by, stream, topic)
	switch {
	case code == galgo.CodeOK && !e.Topic.Options.Configs.Compacted():
		return fetch.KeyCheck{Partitions: e.Topic.Partitions, KeyHash: q.KeyHash(e.Topic)}, code
	case !fresh:
		return check, galgo.CodeTransientNotAccepted
	case code != galgo.CodeOK:
		return check, code
	}
	if behind := q.awaitBarriers(e.Topic, search.Ends); len(behind) > 0 { // Any producer may have put any key there.
		q.conn.Warn("tombstones are refused while a partition cannot be searched for their keys; those that name their partition need no search",
			slog.String("topic", e.FullName()), slog.Uint64("partition", uint64(behind[0])))
		return check, galgo.CodeTransientNotAccepted
	}
	continues := search.Wanted == nil
	if !q.view.Allows(q.by.Actor, metadata.RulePoll, e.Topic.Stream, e.Topic.ID) {
		search.Wanted = nil
	}
	if check = q.checkKeys(e.Topic, search); check.More && continues {
		check.Ends = search.NextEnds(q.ctx, &q.conn.fetcher, q.view, e.Topic, check.Suspects)
	}
	return check, code
}
