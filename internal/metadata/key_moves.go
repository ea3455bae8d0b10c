package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A job can arrive between the check of a change that moves keys and the change itself. So the change only opens a move. While that
// is open, nodes store no job. One of them ends it when it has seen that the partitions have no job that the move harms.

// openKeyMove notes in t, a copy that is not stored yet, that its keys have other partitions than in old.
func (s *state) openKeyMove(old, t *Topic) {
	moves := old.Options.KeyMoves()
	switch {
	case !s.checksKeys(t) || t.Partitions < 2:
		return
	case t.Partitions != old.Partitions:
		moves.Open = schema.MoveByPartitions
	case t.Options.KeyHash != old.Options.KeyHash:
		moves.Open = max(moves.Open, schema.MoveByHash)
	default:
		return
	}
	moves.Count++
	t.Options = t.Options.WithKeyMoves(moves)
}

// KeyMoveEnd is the body of schema.OperationEndKeyMove. It has no effect if another move has followed.
//
//	off  size  field
//	  0     1  version     1
//	  1     4  stream
//	  5     4  topic
//	  9     8  created at
//	 17     4  count       of the topic's moves
type KeyMoveEnd struct {
	Stream, Topic uint32
	CreatedAt     uint64
	Count         uint32
}

func (e KeyMoveEnd) Encode() []byte {
	b := le.AppendUint32(le.AppendUint32([]byte{stored.BodyVersion}, e.Stream), e.Topic)
	return le.AppendUint32(le.AppendUint64(b, e.CreatedAt), e.Count)
}

// DecodeKeyMoveEnd reads the body of schema.OperationEndKeyMove.
func DecodeKeyMoveEnd(body []byte) (KeyMoveEnd, error) {
	r := stored.NewReader("end key move body", body)
	r.Version(stored.BodyVersion)
	e := KeyMoveEnd{r.Uint32(), r.Uint32(), r.Uint64(), r.Uint32()}
	return e, r.End()
}

// endKeyMove has no result, because the proposer looks at the topic again in any case.
func (s *state) endKeyMove(e KeyMoveEnd) Output {
	done := Output{Body: schema.AppendResultOK(nil)}
	t, code := s.catalog.topic(galgo.NumericID(e.Stream), galgo.NumericID(e.Topic))
	if code == galgo.CodeOK && t.CreatedAt == e.CreatedAt && t.Options.KeyMoves().Count == e.Count && !s.restore.has(t) {
		done.Changes = s.replaceOptions(t, t.Options.WithoutOpenMove())
	}
	return done
}
