package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

const deadLetterHeader = "__dlq.errors."

// deadLetterName is the queue, the partition and the offset that the headers of a copy name.
type deadLetterName [3]string

// sentCopy is the copy of one death of a message.
type sentCopy struct {
	*sendRecord
	death string
	by    *checkedBackend
}

// replaceCopy checks a send of a dead letter, and gives it a batch of the workload, because the other checks know only those.
// The check "once" then finds a death that is stored twice.
func (c *queueCheck) replaceCopy(by *checkedBackend, req *partition.SendRequest) {
	if c == nil || !bytes.Contains(req.Batch, []byte(deadLetterHeader)) {
		return
	}
	var r galgo.Record
	new(record.Decoder).Decode(batch.AppendMessages(nil, req.Batch)[0], &r)
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[strings.TrimPrefix(h.Name, deadLetterHeader)] = string(h.Value)
	}
	name, death := deadLetterName{headers["group"], headers["partition"], headers["offset"]}, headers["message"]
	if len(r.Value) > 0 && !c.isCopy(&r, headers["offset"]) {
		c.fail("Q10", "the copy of the dead letter %v differs from its message", name)
	}
	if !strings.Contains(death, "#") || c.w.plan.faults[faultRestore] { // No reason tells it from other deaths.
		death = fmt.Sprint(req.Client, req.Request)
	}
	i := slices.IndexFunc(c.copies[name], func(s sentCopy) bool { return s.death == death && uint64(s.group) == req.Group })
	if i < 0 {
		s := c.w.clientSet.clients[0].newSend(vsr.GroupID(req.Group))
		s.count, s.number, s.routed, s.exporter = 1, req.Request, true, req.Client
		s.client.record(s)
		s.compress, s.atEntry = false, false
		i, c.copies[name] = len(c.copies[name]), append(c.copies[name], sentCopy{s, death, by})
	}
	s := c.copies[name][i]
	if s.attempts++; len(s.stored) > 0 && s.by != by {
		c.w.cover.QueueCopiedAgain++
	}
	req.Batch = s.batch()
}

// mayHaveForgottenCopy reports whether the copy of a dead letter may be stored again. A partition remembers the last 64 sends of a
// producer, and 8 once it has evicted that. It refuses older ones of other producers, but a refused copy would never be exported.
// A run with a small table of producers is assumed to have evicted it.
func (k *checks) mayHaveForgottenCopy(g *groupModel, at storedSend) bool {
	later := 0
	for _, s := range g.sends[:len(g.sends)-1] { // The last one is being checked.
		isLater := s.op > at.op || s.op == at.op && s.base > at.base // Sends share ops.
		if isLater && s.send.exporter == at.send.exporter {
			later++
		}
	}
	return !at.send.exporter.IsZero() && (later >= 64 || later >= 8 && k.w.plan.work.producers > 0)
}

func (c *queueCheck) isCopy(r *galgo.Record, offset string) bool {
	const epochOffsets = 1e12
	at, _ := strconv.ParseUint(offset, 10, 64)
	serial, i := binary.LittleEndian.Uint64(r.Value), binary.LittleEndian.Uint32(r.Value[8:])
	return slices.ContainsFunc(c.w.model.order, func(g *groupModel) bool {
		return slices.ContainsFunc(g.sends, func(s storedSend) bool {
			return s.send.serial == serial && s.base+uint64(i) == at%epochOffsets && s.send.is(i, r.Value) && bytes.Equal(r.Key, s.send.key(int(i)))
		})
	})
}

// checkCopied fails the run if a dead letter counts as exported before its copy is stored.
func (c *queueChange) checkCopied(offset uint64) {
	q, exists := c.definition(c.g, c.q.id)
	if c.w.cover.QueueExported++; !exists || c.isPurged(c.g, c.op.Generation) {
		return
	}
	p, _ := c.w.model.metadata.View().PartitionOf(uint64(c.g.id))
	copies := c.copies[deadLetterName{q.Name, fmt.Sprint(p.ID), fmt.Sprint(p.EpochBase() + offset)}]
	if !slices.ContainsFunc(copies, func(s sentCopy) bool { return len(s.stored) > 0 }) {
		c.fail("Q10", "offset %d is exported, but no copy is stored", offset)
	}
}

// mustExport reports whether a queue has a dead-letter topic that takes messages.
func (c *queueCheck) mustExport(q *queues.Queue) bool {
	view := c.w.model.metadata.View()
	target, _ := view.ExportTarget(q)
	return target != nil && target.Partitions > 0 && !view.IsRestoring(target)
}
