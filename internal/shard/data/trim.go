package data

import (
	"galgo"
	"galgo/internal/partition"
)

// DeleteRecords deletes the messages below req.Offset through the group's log.
func (d *Shard) DeleteRecords(req partition.OffsetRequest, allowed Allowed, done func(partition.OffsetReply)) {
	check := func(g *dataGroup) galgo.Code {
		if g.purgedSince(&req) {
			return galgo.CodeInvalidOffset
		}
		return galgo.CodeOK
	}
	d.writeOffset(req, allowed, partition.OpDeleteRecords, partition.AppendDeleteRecords(nil, req.Offset), check, done)
}

// Confirm commits an empty op. Who has applied it has all that any replica had shown before.
func (d *Shard) Confirm(req partition.OffsetRequest, allowed Allowed, done func(partition.OffsetReply)) {
	if d.cfg.Replicas == 1 {
		done(partition.OffsetReply{})
		return
	}
	d.writeOffset(req, allowed, partition.OpNone, nil, noCheck, done)
}

func noCheck(*dataGroup) galgo.Code { return galgo.CodeOK }
