package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// Importer proposes the operations of a restore in the partitions of a shard.
type Importer struct{ *Shard }

// CheckSpace returns an error unless the disk can take n more bytes, and still has the room that other partitions need.
// It must not run on the event loop.
func (im Importer) CheckSpace(n uint64) error { return im.cfg.checkSpace(space.Copying, n) }

// Import commits a request, and calls done exactly once, on the event loop. Its error has a code: partition.CodeOutdated
// or a transient one if the caller should look at the partition and try again, and any other if that cannot help.
//
// Import ignores the limit of the queue, so its callers must bound their requests.
func (im Importer) Import(req partition.ImportRequest, done func(error)) {
	refuse := func(code galgo.Code) { done(importError(code)) }
	g, ok := im.ready(vsr.GroupID(req.Group), refuse)
	if !ok {
		return
	}
	operation, body := req.Operation()
	op, err := partition.DecodeImport(operation, body, g.spec.Partition)
	if err != nil {
		done(galgo.Errorf(galgo.CodeInvalidFormat, "%v", err))
		return
	}
	if req.Seal {
		g.queue = append(g.queue, queuedRequest{
			admit: func(ts uint64) (vsr.Request, bool) {
				base, open := g.machine.Frontier().OpenSegment()
				if !open || g.machine.Frontier().CheckImport(req.After, &op) != galgo.CodeOK {
					return vsr.Request{}, false
				}
				return g.seal(base, ts), true
			},
			refuse: func(galgo.Code) {}, // the import follows, and is refused too
		})
	}
	im.groups.push(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			// Direct writes count on every import in the log to add its bytes to the segment.
			if code := g.machine.Frontier().CheckImport(req.After, &op); code != galgo.CodeOK {
				refuse(code)
				return vsr.Request{}, false
			}
			if !im.cfg.admitsBytes(g, len(body)) {
				refuse(galgo.CodeTransientNotAccepted)
				return vsr.Request{}, false
			}
			g.machine.Frontier().NoteImport(&op)
			im.direct.window.proposed += len(body)
			return vsr.Request{Operation: operation, Timestamp: max(ts, op.Time()), Offset: req.After, Body: body}, true
		},
		done:   func(_ *vsr.Prepare, r partition.Result) { done(importError(r.Code)) },
		refuse: refuse, needsRaise: true, kind: bulkRequest,
	})
}

// importsNext reports whether the next request is an import. Compaction has the same kind, but not in an empty partition.
func (g *dataGroup) importsNext() bool {
	return len(g.queue) > 0 && g.queue[0].kind == bulkRequest && (g.machine.Frontier().Importing() || g.machine.NextOffset() == 0)
}

func importError(code galgo.Code) error {
	switch code {
	case galgo.CodeOK:
		return nil
	case partition.CodeOutdated:
		return galgo.Errorf(code, "the import does not continue the partition")
	case partition.CodeNotImportable:
		return galgo.Errorf(code, "the partition already has messages of its own, and a restore overwrites nothing")
	}
	return galgo.Errorf(code, "the partition takes no writes on this node now")
}
