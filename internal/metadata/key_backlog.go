package metadata

import (
	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// A node reads the backlog of an ordered queue before it proposes that. The op says what it has found, and takes effect only if
// no job can have arrived since that disagrees: the topic has checked all of them, or has been fenced.

// ErrBacklogOutdated refuses a queues.Change for its Backlog.
var ErrBacklogOutdated error = galgo.Errorf(galgo.CodeTransientNotAccepted, "the ordered queue is not created, because its topic has changed while the keys of its jobs were checked; try again")

// QueueNeedsFence reports whether a topic must be fenced for a new ordered queue, because it takes misplaced keys until then.
func (v *View) QueueNeedsFence(t *Topic) bool { return v.s.queueNeedsFence(t) }

func (s *state) queueNeedsFence(t *Topic) bool {
	return t.Partitions > 1 && t.Options.KeyHash != galgo.KeyHashCustom && !s.checksKeys(t)
}

// optionsForBacklog returns those of a topic that gets an ordered queue: its fence is lifted, and later keys must agree with the backlog.
func (s *state) optionsForBacklog(t *Topic, b *queues.Backlog) (schema.TopicOptions, error) {
	if b == nil {
		return t.Options, nil
	}
	want := schema.KeyMoves{Fences: b.Fences}
	if s.queueNeedsFence(t) {
		want.Step = schema.MoveFenced
	}
	hashes, _ := t.Options.SettledHashes()
	switch {
	case t.Options.KeyHash == galgo.KeyHashCustom:
		return t.Options, nil
	case t.Partitions != b.Partitions, t.Options.KeyMoves() != want, (hashes & b.Hashes).IsEmpty():
		return t.Options, ErrBacklogOutdated
	}
	options := t.Options.WithKeyMoves(want.At(schema.NotMoving))
	if b.Hashes == schema.AllKeyHashes { // The newest keys of the topic, or the next ones, will settle them.
		return options, nil
	}
	return options.WithSettledHashes(hashes & b.Hashes), nil
}
