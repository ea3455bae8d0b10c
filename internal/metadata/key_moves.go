package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A change that moves keys must not pass an unfinished job, and only the partitions know those. So that none arrives between the
// question and the change, the topic is fenced first, and the change takes effect only while it is; see schema.MoveStep.
// Nor must a resize pass a batch with copies of hidden keys, which would then count as placed for the new number of partitions.

// NeedsFence reports whether a change to a number of partitions and a hash does.
func (v *View) NeedsFence(t *Topic, partitions uint32, hash galgo.KeyHash) bool {
	return v.s.needsFence(t, partitions, hash)
}

func (s *state) needsFence(t *Topic, partitions uint32, hash galgo.KeyHash) bool {
	if partitions != t.Partitions {
		return s.checksKeys(t) || t.Options.Configs.Hiding() == schema.HiddenInCopies
	}
	return s.checksKeys(t) && hash != t.Options.KeyHash && hash != galgo.KeyHashCustom
}

func (s *state) lacksFence(t *Topic, partitions uint32, hash galgo.KeyHash) bool {
	return s.needsFence(t, partitions, hash) && t.Options.KeyMoves().Step != schema.MoveFenced
}

// endKeyMove lifts the fence in t, a changed copy of old that is not stored yet, if the change has used it. It also notes when
// hidden keys have moved. If the new number of partitions divides the old, the keys of those that are left stay there.
func (s *state) endKeyMove(old, t *Topic) {
	if t.Partitions > 0 && old.Partitions%t.Partitions != 0 {
		t.Options = t.Options.MovingHiddenKeys(s.timestamp)
	}
	if s.needsFence(old, t.Partitions, t.Options.KeyHash) {
		t.Options = t.Options.WithKeyMoves(old.Options.KeyMoves().At(schema.NotMoving))
	}
}

// notePastGrowth is for the raise, and changes t, a copy that is not stored yet. Below Level7, only added partitions leave a trace.
func (s *state) notePastGrowth(t *Topic) {
	var first, last uint64
	for p := range s.catalog.Partitions(t) {
		if !p.WasEmptied() {
			first, last = cmp.Or(first, p.CreatedAt), p.CreatedAt
		}
	}
	restore := &s.restore.last
	if last > first && (first < restore.Started || last > restore.Ended) { // A restore may take several ops for one topic.
		t.Options = t.Options.MovingHiddenKeys(last)
	}
}

// isClosed reports whether nodes hold the batches of a topic back. t may be nil.
func (t *Topic) isClosed() bool { return t != nil && t.Options.KeyMoves().Step != schema.NotMoving }

// countClosed follows the replacement of a topic. Either may be nil.
func (c *catalog) countClosed(old, t *Topic) {
	if old.isClosed() {
		c.closed--
	}
	if t.isClosed() {
		c.closed++
	}
}

// GuardsAnyKeys reports whether GuardsKeys may hold for some topic. Every send asks, so it looks nothing up.
func (v *View) GuardsAnyKeys() bool { return v.s.catalog.closed > 0 || v.s.queues.AnyOrdered() }

// GuardsKeys reports whether a topic checks keys, or is closed for a change.
func (v *View) GuardsKeys(t *Topic) bool {
	return v.s.checksKeys(t) || v.s.catalog.closed > 0 && t.isClosed()
}

// KeyMoveStep is the body of schema.OperationStepKeyMove. It has an effect only in a topic with the state From.
//
//	off  size  field
//	  0     1  version     1
//	  1     4  stream
//	  5     4  topic
//	  9     8  created at
//	 17     4  fences      of From
//	 21     1  step        of From
//	 22     1  to
type KeyMoveStep struct {
	Stream, Topic uint32
	CreatedAt     uint64
	From          schema.KeyMoves
	To            schema.MoveStep
}

func (k KeyMoveStep) Encode() []byte {
	b := le.AppendUint32(le.AppendUint32([]byte{stored.BodyVersion}, k.Stream), k.Topic)
	return append(le.AppendUint32(le.AppendUint64(b, k.CreatedAt), k.From.Fences), uint8(k.From.Step), uint8(k.To))
}

// DecodeKeyMoveStep reads the body of schema.OperationStepKeyMove.
func DecodeKeyMoveStep(body []byte) (KeyMoveStep, error) {
	r := stored.NewReader("step key move body", body)
	r.Version(stored.BodyVersion)
	k := KeyMoveStep{r.Uint32(), r.Uint32(), r.Uint64(), schema.KeyMoves{Fences: r.Uint32(), Step: schema.MoveStep(r.Uint8())}, schema.MoveStep(r.Uint8())}
	if max(k.From.Step, k.To) > schema.MoveFenced {
		r.Fail(stored.ErrCorrupt, "invalid steps %d and %d", k.From.Step, k.To)
	}
	return k, r.End()
}

// stepKeyMove has no result, because the proposer looks at the topic again in any case.
func (s *state) stepKeyMove(k KeyMoveStep) Output {
	done := Output{Body: schema.AppendResultOK(nil)}
	t, code := s.catalog.topic(galgo.NumericID(k.Stream), galgo.NumericID(k.Topic))
	if code == galgo.CodeOK && t.CreatedAt == k.CreatedAt && t.Options.KeyMoves() == k.From && !s.restore.has(t) {
		done.Changes = s.replaceOptions(t, t.Options.WithKeyMoves(k.From.At(k.To)))
	}
	return done
}
