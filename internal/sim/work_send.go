package sim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/engine"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// sendRecord tracks one batch of a client across all its attempts.
type sendRecord struct {
	serial   uint64
	client   *client
	group    vsr.GroupID
	number   uint64 // 0: not idempotent, so a retry may be stored again
	count    uint32
	sizes    []int  // of the payloads; 0 for a tombstone
	keys     []int  // nil unless the run compacts
	jobKeys  uint64 // see jobKey
	floor    vsr.Op // acknowledged before the send began, so the batch must get a higher op
	purges   uint64 // of the incarnation that the client has named; 0 if it names none
	attempts int
	refused  int // attempts that certainly stored nothing
	stored   []storedSend
	over     bool
	compress bool
	atEntry  bool      // The node that receives it compresses it, if it has no codec.
	routed   bool      // It was sent through the router.
	sequence *sequence // of a Kafka producer or a strict one; else nil

	transaction *sentTransaction // may be nil
	deliveries  []uint64         // see delivery

	exporter galgo.ClientID // of the copy of a dead letter
}

// payloadHead is the length of the prefix of each payload: the batch's serial number and the
// message's index in the batch.
const payloadHead = 12

// inFlightSpan limits the distance between the request numbers of pending idempotent batches, as
// galgo's client does, so that the server can still deduplicate each retry.
const inFlightSpan = 32

// send starts producing a batch to a random partition that the client's node knows.
func (c *client) send(idempotent bool) {
	if g := c.anyGroup(); g != nil {
		c.sendTo(vsr.GroupID(g.Group), idempotent)
	}
}

func (c *client) sendTo(group vsr.GroupID, idempotent bool) {
	p := &c.w.plan.work
	if len(c.sending) >= p.window {
		return
	}
	s := c.newSend(group)
	if idempotent {
		s.number = s.serial
		for _, other := range c.sending {
			if other.number > 0 && c.numbersAfter(other) >= inFlightSpan {
				return
			}
		}
	}
	c.enter(s)
	s.attempt()
}

func (c *client) newSend(group vsr.GroupID) *sendRecord {
	return &sendRecord{serial: uint64(len(c.clientSet.sends) + 1), client: c, group: group, count: uint32(1 + c.rng.IntN(c.w.plan.work.batchMax))}
}

// enter registers a batch that the client retries until finish is called.
func (c *client) enter(s *sendRecord) {
	c.record(s)
	c.sending = append(c.sending, s)
	c.begun()
}

// record assigns messages to a batch, and makes the batch known to the checks.
func (c *client) record(s *sendRecord) {
	p := &c.w.plan.work
	for range s.count {
		size := payloadHead + c.rng.IntN(p.payloadMax)
		if oneIn(c.rng, p.big) {
			size = c.rng.IntN(300 << 10)
		}
		s.sizes = append(s.sizes, max(c.w.payloadWithinMemory(size), payloadHead))
	}
	s.drawKeys(p.compaction.keys)
	s.drawDeliveries(c.w)
	s.compress, s.atEntry = c.w.compresses(s.serial), c.w.plan.features[featureShrink] && s.serial%4 > 0 && c.w.level().Has(schema.EntryCompression)
	c.clientSet.sends = append(c.clientSet.sends, s)
	c.w.cover.Sends++
	s.floor = c.w.model.group(s.group).acked
}

// numbersAfter counts the idempotent batches that the client has started after s.
func (c *client) numbersAfter(s *sendRecord) (n int) {
	for _, other := range c.clientSet.sends[s.serial:] {
		if other.client == c && other.number > 0 {
			n++
		}
	}
	return n
}

// anyGroup picks a random partition that the client's node knows.
func (c *client) anyGroup() *metadata.Partition {
	if c.node.engine == nil {
		c.move()
		return nil
	}
	all := slices.Collect(c.node.engine.View().AllPartitions())
	if len(all) == 0 {
		return nil
	}
	return all[c.rng.IntN(len(all))]
}

// batch encodes the messages of s as a producer does.
func (s *sendRecord) batch() []byte {
	messages := make([]galgo.Message, s.count)
	capacity := 512 // Include the headers, so that the buffer does not grow.
	for i := range messages {
		payload := make([]byte, s.sizes[i])
		capacity += len(payload) + 128
		if !s.isTombstone(i) {
			binary.LittleEndian.PutUint64(payload, s.serial)
			binary.LittleEndian.PutUint32(payload[8:], uint32(i))
		}
		for j := payloadHead; j < len(payload); j += 97 {
			payload[j] = byte(s.serial) + byte(j)
		}
		messages[i] = galgo.Message{Payload: payload, UserHeaders: s.headers(i), Timestamp: s.serial}
		messages[i].ID[0], messages[i].ID[1] = byte(i+1), 1
	}
	b, err := batch.Append(make([]byte, 0, capacity), messages)
	if err != nil {
		panic(fmt.Sprintf("sim: bug: cannot encode batch %d: %v", s.serial, err))
	}
	if s.compress {
		b = s.compressed(b)
	}
	// Few batches here would be large enough for a node. And a pool that had seen others might leave this one alone.
	if s.atEntry && len(b) <= compression.SmallMax && (!batch.Batch(b).IsCompressed() || batch.Batch(b).Codec() == 0) {
		return compression.NewPool(compression.Limits{Reproducible: true}).CompressAtEntry(b, 0)
	}
	return b
}

// sendOf returns the client's record of a stored batch.
func (c *clientSet) sendOf(b batch.Batch) (*sendRecord, uint32, error) {
	messages := batch.AppendMessages(nil, b)
	if len(messages) == 0 || len(messages[0].Payload) < payloadHead {
		return nil, 0, fmt.Errorf("the stored batch of %d messages was not sent by any client", len(messages))
	}
	serial := binary.LittleEndian.Uint64(messages[0].Payload)
	if serial == 0 || serial > uint64(len(c.sends)) {
		return nil, 0, fmt.Errorf("the stored batch has serial %d, which no client has sent", serial)
	}
	s := c.sends[serial-1]
	if len(messages) != int(s.count) {
		return nil, 0, fmt.Errorf("batch %d is stored with %d messages, but the client sent %d", serial, len(messages), s.count)
	}
	for i, m := range messages {
		if !s.is(uint32(i), m.Payload) {
			return nil, 0, fmt.Errorf("stored message %d of batch %d differs from the one that the client sent", i, serial)
		}
	}
	return s, s.count, nil
}

// is reports whether a payload belongs to message i of the batch.
func (s *sendRecord) is(i uint32, payload []byte) bool {
	return i < s.count && len(payload) == s.sizes[i] && (len(payload) == 0 || binary.LittleEndian.Uint64(payload) == s.serial && binary.LittleEndian.Uint32(payload[8:]) == i)
}

func (s *sendRecord) attempt() {
	s.attempts++
	if s.attempts > 1 {
		s.client.w.cover.SendsRepeated++
	}
	s.client.aimAt(s.group)
	try(s.client, "send", func(e *engine.Engine, done func(partition.SendReply)) {
		e.Send(partition.SendRequest{
			Group: uint64(s.group), Batch: s.batch(), Client: s.client.id, Request: s.number, Idempotent: s.number > 0,
		}, done)
	}, s.ended)
}

// ended handles the result of one attempt.
func (s *sendRecord) ended(r partition.SendReply, f attemptResult) {
	w, c := s.client.w, s.client
	if f != responded {
		if f == unsent {
			s.refuse()
		}
		c.move()
		s.retryLater()
		return
	}
	w.logf("send %d of client %d, number %d, to group %d at n%d: %v", s.serial, c.index, s.number, s.group, c.node.id, r.Code)
	switch r.Code {
	case galgo.CodeOK:
		s.ack(r)
	case galgo.CodeTransientNotAccepted:
		w.cover.NotAccepted++
		s.refuse()
		if s.number == 0 && oneIn(c.rng, 8) || w.model.metadata.View().IsMirroredGroup(uint64(s.group)) {
			s.finish()
			return
		}
		c.move()
		s.retryLater()
	case galgo.CodeTransientNotCommitted:
		w.cover.NotCommitted++
		s.retryLater()
	case galgo.CodeRequestAlreadyApplied: // the outcome stays unknown
		if w.plan.work.producers == 0 {
			w.fail("sends", "batch %d to group %d, request number %d, is refused as too old to be checked for a duplicate", s.serial, s.group, s.number)
		}
		s.finish()
	case galgo.CodeResourceNotFound:
		if w.model.exists(s.group) {
			w.fail("sends", "batch %d: group %d is not found, but the metadata has it", s.serial, s.group)
		}
		s.finish()
	default:
		w.fail("sends", "batch %d to group %d, request number %d, fails with %v", s.serial, s.group, s.number, r.Code)
	}
}

// refuse counts an attempt that has stored nothing and never will.
func (s *sendRecord) refuse() {
	s.refused++
	s.client.w.checks.attempted(s)
}

// retryLater retries every idempotent batch, and some non-idempotent ones.
func (s *sendRecord) retryLater() {
	c := s.client
	gone := !c.w.model.exists(s.group)
	if gone || s.number == 0 && oneIn(c.rng, 3) {
		s.finish()
		return
	}
	c.w.after(c.backoff(), s.attempt)
}

func (s *sendRecord) finish() {
	s.over = true
	c := s.client
	c.sending = slices.DeleteFunc(c.sending, func(other *sendRecord) bool { return other == s })
	c.done()
}

func (s *sendRecord) ack(r partition.SendReply) {
	s.acknowledged(r)
	s.finish()
}

// acknowledged compares a successful response with the log, and returns where the batch is stored.
func (s *sendRecord) acknowledged(r partition.SendReply) (at storedSend, found bool) {
	w := s.client.w
	i := slices.IndexFunc(s.stored, func(at storedSend) bool {
		return at.base == r.Base && (uint64(at.op) == r.Op || s.number > 0 && uint64(at.op) < r.Op)
	})
	if i < 0 && w.model.group(s.group).forgot { // It was stored, and then lost while the response was in transit.
		return at, false
	}
	if i < 0 {
		w.fail("acknowledged", "batch %d to group %d is acknowledged at offset %d, op %d, but is stored at %v", s.serial, s.group, r.Base, r.Op, s.locations())
		return at, false
	}
	if uint64(s.stored[i].op) != r.Op || s.attempts > 1 {
		w.cover.SendsAlreadyStored++
	}
	g := w.model.group(s.group)
	g.acknowledge(s.stored[i].op, w.now)
	w.cover.SendsAcked++
	return s.stored[i], true
}

func (s *sendRecord) locations() string {
	var b []byte
	for _, at := range s.stored {
		b = fmt.Appendf(b, " op %d offset %d generation %d", at.op, at.base, at.generation)
	}
	if len(b) == 0 {
		return "no op"
	}
	return string(b[1:])
}

// stored checks a batch that has just become part of a group's log.
func (k *checks) stored(g *groupModel, op vsr.Op, s *sendRecord, base uint64) {
	generation := g.generation()
	switch {
	case s.group != g.id:
		k.w.fail("sends", "batch %d was sent to group %d, but is stored as op %d of group %d", s.serial, s.group, op, g.id)
	case op <= s.floor:
		k.w.fail("order", "batch %d is op %d of group %d, but op %d was acknowledged before the batch was sent", s.serial, op, g.id, s.floor)
	case generation < s.purges:
		k.w.fail("positions", "batch %d was sent after purge %d of group %d, but is stored before it, as op %d", s.serial, s.purges, g.id, op)
	case s.number > 0 && slices.ContainsFunc(s.stored, func(at storedSend) bool { return !k.mayHaveForgottenCopy(g, at) }):
		k.w.fail("once", "batch %d, request number %d, is stored again as op %d of group %d; the earlier copy: %s", s.serial, s.number, op, g.id, s.locations())
	case s.sequence != nil:
		k.inSequence(g, op, s)
	}
	s.stored = append(s.stored, storedSend{op: op, generation: generation, base: base, send: s})
	k.w.transfers.committed(g.id, op, s)
	k.attempted(s)
}

// attempted checks that a batch is stored at most once for each attempt that was not refused.
func (k *checks) attempted(s *sendRecord) {
	// The router retries an idempotent batch by itself. That can repeat the copy of a dead letter, which "once" allows only if the partition may have forgotten it.
	repeatedCopy := !s.exporter.IsZero() && s.number > 0 && s.refused < s.attempts
	if len(s.stored) > s.attempts-s.refused && !repeatedCopy {
		k.w.fail("refused", "batch %d to group %d was tried %d times and refused %d times, but is stored %d times: %s",
			s.serial, s.group, s.attempts, s.refused, len(s.stored), s.locations())
	}
}
