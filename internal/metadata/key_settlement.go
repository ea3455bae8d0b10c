package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// KeySettlement is the body of schema.OperationSettleKeys. A node proposes it before it stores a batch that rules out a hash,
// or is the first that may hide a key in its way.
// The settled hashes only shrink, so a node with an older view accepts no batch that a newer one would refuse. Repeating it
// does no harm.
//
//	off  size  field
//	  0     1  version     1
//	  1     4  stream
//	  5     4  topic
//	  9     8  created at
//	 17     4  partitions  as seen
//	 21     1  found       the hashes of the keys that the topic has; it counts only if none are settled
//	 22     1  fitting     those of the batch; it counts only if it leaves one
//	 23     1  hiding      a schema.Hiding; it counts unless the topic would refuse the batch
type KeySettlement struct {
	Stream, Topic  uint32
	CreatedAt      uint64
	Partitions     uint32
	Found, Fitting schema.KeyHashes
	Hiding         schema.Hiding
}

func (k KeySettlement) Encode() []byte {
	b := le.AppendUint32(le.AppendUint32([]byte{stored.BodyVersion}, k.Stream), k.Topic)
	return append(le.AppendUint32(le.AppendUint64(b, k.CreatedAt), k.Partitions), uint8(k.Found), uint8(k.Fitting), uint8(k.Hiding))
}

// DecodeKeySettlement reads the body of schema.OperationSettleKeys.
func DecodeKeySettlement(body []byte) (KeySettlement, error) {
	r := stored.NewReader("settle keys body", body)
	r.Version(stored.BodyVersion)
	k := KeySettlement{r.Uint32(), r.Uint32(), r.Uint64(), r.Uint32(), schema.KeyHashes(r.Uint8()), schema.KeyHashes(r.Uint8()), schema.Hiding(r.Uint8())}
	if k.Found.IsEmpty() || (k.Found|k.Fitting)&^schema.AllKeyHashes != 0 {
		r.Fail(stored.ErrCorrupt, "invalid sets of hashes %d and %d", k.Found, k.Fitting)
	}
	if k.Hiding > schema.HiddenInCopies {
		r.Fail(stored.ErrCorrupt, "invalid kind of hiding %d", k.Hiding)
	}
	return k, r.End()
}

// ChecksKeys reports whether a topic refuses the records that would give a key a second partition.
func (v *View) ChecksKeys(t *Topic) bool { return v.s.checksKeys(t) }

func (s *state) checksKeys(t *Topic) bool {
	return s.queues.HasOrdered(t.Stream, t.ID) && t.Options.KeyHash != galgo.KeyHashCustom && s.level.Has(schema.SettledKeys)
}

// StoresKeys reports whether the key by which a batch is partitioned becomes the key of its messages. Only in a topic that
// nothing but Iggy's SDKs seem to use does a message stay as they have sent it.
func (v *View) StoresKeys(t *Topic) bool {
	return t.Options.KeyHash != galgo.KeyHashIggy || t.Options.Configs.Compacted() || v.s.queues.HasOrdered(t.Stream, t.ID)
}

// settleKeys has no result, because the proposer checks its batch again in any case.
func (s *state) settleKeys(k KeySettlement) Output {
	done := Output{Body: schema.AppendResultOK(nil)}
	old, code := s.catalog.topic(galgo.NumericID(k.Stream), galgo.NumericID(k.Topic))
	if code != galgo.CodeOK || old.CreatedAt != k.CreatedAt || old.Partitions != k.Partitions || s.restore.has(old) || s.isMirrored(old) {
		return done
	}
	options, fits := old.Options, true
	if s.checksKeys(old) {
		hashes, settled := options.SettledHashes()
		if !settled {
			hashes = k.Found
		}
		fits = hashes&k.Fitting != 0
		options = options.WithSettledHashes(cmp.Or(hashes&k.Fitting, hashes))
	}
	if fits {
		options = options.WithHiding(k.Hiding)
	}
	if options != old.Options {
		done.Changes = s.replaceOptions(old, options)
	}
	return done
}

// unsettleKeys forgets the hashes of a topic that has lost its last ordered queue, because any keys may follow.
func (s *state) unsettleKeys(t *Topic) []Change {
	if _, settled := t.Options.SettledHashes(); !settled || s.queues.HasOrdered(t.Stream, t.ID) {
		return nil
	}
	return s.replaceOptions(t, t.Options.WithoutSettledHashes())
}

func (s *state) replaceOptions(old *Topic, options schema.TopicOptions) []Change {
	t := *old
	t.Options = options
	s.catalog.putTopic(&t)
	return []Change{{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID}}
}
