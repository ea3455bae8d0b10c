package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// Importer proposes the operations of restores and mirrors in the partitions of a shard.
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
	kind := importRequest
	if req.IsOfCopy() && len(body) < smallCopyBelow {
		kind = copyRequest
	}
	// Another primary may have given the version of the request to another Source.
	if req.IsOfCopy() && !g.copyRead {
		refuse(partition.CodeOutdated)
		return
	}
	continues := func() bool {
		return g.machine.Frontier().CheckImport(req.After, &op) == galgo.CodeOK && req.SourceVersion == g.machine.Frontier().SourceVersion()
	}
	if req.Seal {
		g.queue = append(g.queue, queuedRequest{
			admit: func(ts uint64) (vsr.Request, bool) {
				base, open := g.machine.Frontier().OpenSegment()
				if !open || !continues() {
					return vsr.Request{}, false
				}
				return g.seal(base, ts), true
			},
			refuse: func(galgo.Code) {}, // the import follows, and is refused too
		})
	}
	if req.DeleteBelow > 0 {
		g.queue = append(g.queue, queuedRequest{
			admit: func(ts uint64) (vsr.Request, bool) {
				return vsr.Request{Operation: partition.OpDeleteRecords, Timestamp: ts, Body: partition.AppendDeleteRecords(nil, req.DeleteBelow)}, continues()
			},
			refuse: func(galgo.Code) {},
		})
	}
	im.groups.push(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			// Direct writes count on every import in the log to add its bytes to the segment.
			if code := g.machine.Frontier().CheckImport(req.After, &op); code != galgo.CodeOK {
				refuse(code)
				return vsr.Request{}, false
			}
			if req.SourceVersion != g.machine.Frontier().SourceVersion() {
				refuse(partition.CodeOutdated)
				return vsr.Request{}, false
			}
			// A full disk must not prevent a promotion, after which the topic can be purged. Adopted segments take no space.
			if (req.Batches != nil || !req.IsOfCopy()) && req.Adopt == nil && !im.cfg.admitsBytes(g, len(body)) {
				refuse(galgo.CodeTransientNotAccepted)
				return vsr.Request{}, false
			}
			g.machine.Frontier().NoteImport(&op)
			if kind == importRequest {
				im.direct.window.proposed += len(body)
			}
			return vsr.Request{Operation: operation, Timestamp: max(ts, op.Time()), Offset: req.After, Body: body}, true
		},
		done:   func(_ *vsr.Prepare, r partition.Result) { done(importError(r.Code)) },
		refuse: refuse, kind: kind,
	})
}

// CopyOf returns what the next request of a mirror has to continue, or false unless this replica takes writes. After each
// change of the primary, Import refuses such requests until it is called.
func (im Importer) CopyOf(id vsr.GroupID) (partition.Copy, bool) {
	g, ok := im.ready(id, func(galgo.Code) {})
	if !ok {
		return partition.Copy{}, false
	}
	g.copyRead = true
	r := *im.retention.limitsOf(g)
	r.Now = max(r.Now, im.clock.Now()) // Retention may not trust the clock yet, but soon will.
	c := partition.CopyOf(g.machine, r)
	// In doubt messages are kept. The rule is empty while the metadata may be corrupt, and it has not seen the imports in flight.
	c.Held = c.Held || !r.Mirrored && g.spec.Mirrored && !c.Ended || r.Expiry|r.Bytes != 0 && c.Next > g.machine.NextOffset()
	return c, true
}

// smallCopyBelow is the size in bytes below which the import of a mirror is a copyRequest.
const smallCopyBelow = 64 << 10

// belongsToCopy asks the spec too, because a backup logs the first imports before it applies the OpSource in front of them.
func (g *dataGroup) belongsToCopy(p *vsr.Prepare) bool {
	return p.Operation == partition.OpSource || p.Operation == partition.OpImport && (g.spec.Mirrored || g.machine.Frontier().SourceVersion() > 0)
}

func (g *dataGroup) isSmallCopy(p *vsr.Prepare) bool {
	return g.belongsToCopy(p) && len(p.Body) < smallCopyBelow
}

func (g *dataGroup) importsNext() bool {
	return len(g.queue) > 0 && g.queue[0].kind == importRequest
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
