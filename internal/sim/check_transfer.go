package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// partTransfer is the random stream of transferCheck.
const partTransfer part = 1 << 43

// missedMin is the number of bytes that a node should miss before it catches up, so that it needs
// many chunks.
const missedMin = 6 * vsr.ChunkMax

// transferCheck takes one node out of a healthy cluster, and checks what it costs to bring the node
// back under load. The node has lost its disk, or has been down until the others released their logs.
// The others take checkpoints all the time, so that any work that starts over is overtaken.
type transferCheck struct {
	w   *world
	rng *rand.Rand

	batches []committedBatch // of the whole run
	stored  int64            // their total size

	away            *node // nil unless the check keeps it down
	n               *node // nil unless it is catching up
	unlimited       bool  // it has suspended its rate limit, because another node was silent
	staged, written int64 // bytes of batches that it has written to staged files, and to those or segments
	continued       int64 // those of the staged bytes that continue a segment which it had begun

	offers map[offerKey]promisedLog   // looked up, never ranged over
	logged [membership.NodesMax]int64 // bytes of the ops that each node has applied

	oldestOffer map[vsr.GroupID]vsr.Op // that n has got while it catches up
	lastOffer   map[vsr.GroupID]vsr.Op
	// withdrawn has the bytes that n may have staged for an offer, and that the next one lacked. Only one source is lost, so
	// only the first such offer of a group counts.
	withdrawn map[vsr.GroupID]int64
	// failingUntil is when each node has retried its last failed write of a segment. Until then it keeps no log for peers (T2).
	failingUntil [membership.NodesMax]int64

	// proposed counts the bytes that n has prepared as a primary. It writes large batches before they are committed.
	proposed     int64
	lastProposed map[vsr.GroupID]vsr.Op
}

type committedBatch struct {
	group vsr.GroupID
	op    vsr.Op
	size  int64
}

type offerKey struct {
	source membership.NodeID
	group  vsr.GroupID
}

// promisedLog is the log that a source must keep for the node that is catching up.
type promisedLog struct {
	above      vsr.Op // the op of the offer; 0 until the source has responded
	at, logged int64  // the time and transferCheck.logged when the offer was requested
}

func newTransferCheck(w *world) *transferCheck {
	return &transferCheck{w: w, rng: stream(w.seed, partTransfer)}
}

func (t *transferCheck) committed(group vsr.GroupID, op vsr.Op, s *sendRecord) {
	size := int64(batch.HeaderSize)
	for i, n := range s.sizes {
		size += int64(batch.FrameHeaderSize + n + len(s.headers(i)))
	}
	t.batches, t.stored = append(t.batches, committedBatch{group, op, size}), t.stored+size
}

// rewritten counts a record of compaction like a batch.
func (t *transferCheck) rewritten(group vsr.GroupID, p *vsr.Prepare) {
	t.batches, t.stored = append(t.batches, committedBatch{group, p.Op, int64(p.Size)}), t.stored+int64(p.Size)
}

func isStagedSegment(name string) bool {
	return strings.HasSuffix(name, ".staged") && strings.Contains(name, ".log.")
}

func (t *transferCheck) writes(node membership.NodeID, name string, size int) {
	if isStagedSegment(name) && t.w.nodes[node].lowOnSpace() {
		t.w.fail("transfer", "n%d writes %s, although its disk is nearly full", node, name)
	}
	switch {
	case t.n == nil || t.n.id != node:
	case isStagedSegment(name):
		t.staged, t.written = t.staged+int64(size), t.written+int64(size)
		if from, _ := stagedRange(name); from > 0 {
			t.continued += int64(size)
		}
	case isSegment(name):
		t.written += int64(size)
	}
}

// renamed checks that the staged files of a group are durable when its installation begins.
func (t *transferCheck) renamed(n *node, to string) {
	var group vsr.GroupID
	if n.engine == nil || !strings.Contains(to, ".install") {
		return
	}
	if _, err := fmt.Sscanf(path.Base(to), "%d.install", &group); err != nil {
		return
	}
	if s, _ := n.status(group); !s.Transferring { // It is a late recovery.
		return
	}
	durable := n.disk.Durable()
	for _, name := range stagedOf(n.disk, group) {
		if size := syncedBytes(name); !bytes.HasPrefix(durable.Bytes(name), n.disk.Bytes(name)[:size]) {
			t.w.fail("transfer", "%v begins an installation, but a power loss would take bytes of %s", n, name)
		}
	}
}

// installed checks that a power loss would not undo the renaming of a group's staged files.
func (t *transferCheck) installed(n *node, group vsr.GroupID) {
	if t.w.plan.faults[faultSyncDir] { // A failed sync may have left names that no longer matter.
		return
	}
	for _, name := range stagedOf(n.disk.Durable(), group) {
		base, _, _ := strings.Cut(name, ".log.")
		if n.disk.Bytes(name) == nil && n.disk.Bytes(base+".log") != nil { // The file of a dropped segment is removed, and not renamed.
			t.w.fail("transfer", "%v has installed a checkpoint, but a power loss would bring back %s", n, name)
		}
	}
}

// stagedOf lists the staged segments of a group.
func stagedOf(d *memdisk.Disk, group vsr.GroupID) []string {
	dir := segment.Dir(uint64(group))
	return slices.DeleteFunc(d.Names(), func(name string) bool { return path.Dir(name) != dir || !isStagedSegment(name) })
}

// syncedBytes returns the number of bytes that the name of a staged segment counts.
func syncedBytes(name string) int {
	from, to := stagedRange(name)
	return to - from
}

// stagedRange returns the positions in its segment that the name of a staged file has.
func stagedRange(name string) (from, to int) {
	_, rest, _ := strings.Cut(name, ".log.")
	_, _ = fmt.Sscanf(rest, "%d-%d", &from, &to)
	return from, to
}

// lowOnSpace reports whether the node's disk has too little room for a transfer. With faultSpace it has
// in one second of three.
func (n *node) lowOnSpace() bool {
	return n.w.plan.faults[faultSpace] && !n.w.plan.faults[faultFull] && !n.w.faultsEnded && (n.w.now/second+int64(n.id))%3 == 0
}

// free implements space.Options.Free.
func (n *node) free() (free, total uint64, err error) {
	if n.w.plan.faults[faultFull] {
		if free, _, err = n.disk.Free(); n.keptFull {
			free = min(free, space.Watermark(diskSize)/4)
		}
		return free, diskSize, err
	}
	if n.lowOnSpace() {
		return 1 << 20, 1 << 30, nil
	}
	return 1 << 40, 1 << 40, nil
}

func (t *transferCheck) noted(n *node, msg string) {
	t.unlimited = t.unlimited || t.w.excused(excuseOwnWord, n == t.n && strings.HasPrefix(msg, "catching up without the rate limit"))
	if strings.HasPrefix(msg, "cannot write a segment") {
		t.failingUntil[n.id] = t.w.now + 2*second
	}
}

// removes notes that a node may be making room for a transfer. Its checkpoint still lists the segment,
// so a restart finds that missing.
func (t *transferCheck) removes(node membership.NodeID, name string) {
	var group vsr.GroupID
	if n := t.w.nodes[node]; n.engine != nil && (n.lowOnSpace() || n.isCramped()) {
		if _, err := fmt.Sscanf(name, "groups/%d/", &group); err == nil && !strings.HasSuffix(name, ".staged") {
			if s, _ := n.status(group); s.Transferring {
				t.w.atlas.givenUp[node] = append(t.w.atlas.givenUp[node], name)
			}
		}
	}
}

// run runs the check in one run of six, and in every run without faults.
func (t *transferCheck) run() {
	w := t.w
	n, replace := pick(t.rng, w.nodes...), oneIn(t.rng, 2)
	replace = replace && !w.plan.spread.keepers.Has(n.id) && !w.plan.grows
	damaged := func(n *node) bool { return n.corrupt || n.replaced || n.holed || w.atlas.mayBeCorrupt(n) }
	if !oneIn(t.rng, 6) && w.plan.hasFaults() || len(w.nodes) < 3 || w.excused(excuseDamaged, slices.ContainsFunc(w.nodes, damaged)) {
		return
	}
	work := w.plan.work
	defer func() { w.plan.work, t.n = work, nil }()
	w.logf("%v goes away under load; its disk is lost: %v", n, replace)
	t.away = n
	w.guard(func() {
		if n.crash(endKill); replace {
			n.replace()
		}
	})
	w.plan.work.payloadMax, w.plan.work.big = 32<<10, 0
	for goal, until := t.stored+missedMin, w.now+2*second; t.stored < goal && w.now < until && w.runFor(10*millisecond); {
	}
	w.plan.work.payloadMax = pick(t.rng, min(work.payloadMax, 256), 2<<10)
	t.checkpointOthers(n)
	admitted := func() string {
		if n.admission.pending {
			return fmt.Sprintf("the new disk of %v is not admitted", n)
		}
		return ""
	}
	if w.runFor(2*progressInterval) && w.awaitUnderLoad(admitted) {
		w.guard(n.start)
	}
	t.away = nil
	if w.failure == nil {
		t.catchUp(n, replace)
	}
}

func (t *transferCheck) checkpointOthers(n *node) {
	for _, other := range t.w.nodes {
		for _, l := range other.loops {
			if other != n {
				l.Post(func() { l.driver.Checkpoint(func(error) {}) })
			}
		}
	}
}

// catchUp waits until a node that has just started has caught up, and bounds the bytes that it writes.
// One node may be killed on the way.
func (t *transferCheck) catchUp(n *node, replaced bool) {
	w := t.w
	missed, replayed := t.notInSegments(n)
	lost, copies := int64(0), int64(1) // The rest of a segment is staged, and then copied to its place.
	t.n, t.unlimited, t.offers = n, false, map[offerKey]promisedLog{}
	t.proposed, t.lastProposed, t.oldestOffer = 0, map[vsr.GroupID]vsr.Op{}, map[vsr.GroupID]vsr.Op{}
	t.lastOffer, t.withdrawn = map[vsr.GroupID]vsr.Op{}, map[vsr.GroupID]int64{}
	old := t.batches
	began, before, rate := w.now, t.stored, pick(t.rng, 0, missed/2+1, missed+1)
	if missed < 1<<10 { // The limit also applies to what is sent before the first offer, which would take minutes at such a rate.
		rate = 0
	}
	n.engine.SetTransferRate(uint64(rate))
	victim, behind := pick(t.rng, nil, n, pick(t.rng, w.nodes...)), w.catchingUp()
	w.awaitUnderLoad(func() string {
		t.checkpointOthers(n)
		fresh := t.stored - before
		if allowed := rate*(w.now-began)/second + rate/5 + 2*vsr.ChunkMax + fresh; rate > 0 && !t.unlimited && t.staged > allowed && t.staged > allowed+t.exemptFromRateLimit(old) {
			w.fail("transfer", "%v has staged %d bytes in %s s with a limit of %d a second; only %d bytes are new", n, t.staged, seconds(w.now-began), rate, fresh)
		}
		if victim != nil && t.staged > 0 {
			inSegments := t.written - t.staged
			if lost, t.offers = t.restart(victim), nil; w.failure != nil {
				return "a node has not started"
			}
			if victim == n { // Its start may also repeat the copying, and its repair the direct writes that were not in its log yet.
				_, again := t.notInSegments(n)
				replayed, copies = replayed+again+inSegments, 2*copies
			}
			n.engine.SetTransferRate(uint64(rate))
			victim = nil
		}
		rests := missed + lost
		if replaced { // An empty disk has only the segments that a log repair or an earlier transfer has begun since.
			rests = t.continued
		}
		again := lost
		for _, size := range t.withdrawn {
			again += size
		}
		if t.staged > missed+again+2*fresh || t.written > missed+again+copies*rests+replayed+4*fresh+t.proposed {
			w.fail("transfer", "%v has staged %d bytes, %d of them to continue segments, and written %d in all, but it had missed %d, has lost %d to a restart or an older offer, and %d are new",
				n, t.staged, t.continued, t.written, missed, again, fresh)
		}
		return behind()
	})
	if n.engine != nil {
		n.engine.SetTransferRate(0)
	}
	w.cover.CaughtUpUnderLoad++
}

// exemptFromRateLimit returns the bytes of the batches that the oldest offer of their group has lacked. The rate limit spares them (T6).
func (t *transferCheck) exemptFromRateLimit(batches []committedBatch) (size int64) {
	for _, b := range batches {
		if op, offered := t.oldestOffer[b.group]; offered && b.op > op {
			size += b.size
		}
	}
	return size
}

// notInSegments returns the bytes of the batches that a node lacks at its start, and of those that it
// has replayed from its log, and so writes to its segments again.
//
// That includes a partition whose deletion or move the node has yet to learn. It replays such a partition if it has it, and may
// fetch it as long as another node has it.
func (t *transferCheck) notInSegments(n *node) (missed, replayed int64) {
	for _, b := range t.batches {
		offers := func(other *node) bool {
			if other == n || other.engine == nil {
				return false
			}
			_, has := other.status(b.group)
			return has
		}
		switch s, has := n.status(b.group); {
		case b.op <= s.Saved, !n.isMember(b.group) && !has:
		case b.op <= s.CommitMin:
			replayed += b.size
		case t.w.model.exists(b.group) || slices.ContainsFunc(t.w.nodes, offers):
			missed += b.size
		case b.op <= s.Head:
			replayed += b.size
		}
	}
	return missed, replayed
}

// restart kills a node and starts it again. It returns the staged bytes that were not synced.
func (t *transferCheck) restart(n *node) (lost int64) {
	n.crash(endKill)
	for _, name := range n.disk.Names() {
		if isStagedSegment(name) {
			lost += int64(len(n.disk.Bytes(name)) - syncedBytes(name))
		}
	}
	t.w.guard(n.start)
	return lost
}

// receives and sends check that a source keeps the log above its offer, at least for half of the time
// and of the bytes that it should.
func (t *transferCheck) receives(source *node, m *membership.Frame) {
	key := offerKey{source.id, m.Group}
	if p, open := t.offers[key]; t.watches(m.From()) && m.Kind == vsr.MessageRequestOffer && (!open || p.above > 0) {
		t.offers[key] = promisedLog{at: t.w.now, logged: t.logged[source.id]}
	}
}

func (t *transferCheck) watches(node membership.NodeID) bool {
	return t.n != nil && t.n.id == node && t.offers != nil
}

func (t *transferCheck) sends(source *node, m *membership.Frame) {
	if source == t.n && m.Kind == vsr.MessagePrepare && m.Op > t.lastProposed[m.Group] {
		t.proposed, t.lastProposed[m.Group] = t.proposed+int64(m.Prepare.Size), m.Op
	}
	if t.n != nil && m.To() == t.n.id && m.Kind == vsr.MessageOffer && m.Offer.Op > 0 {
		t.offered(m.Group, m.Offer.Op)
	}
	if t.n != nil && m.To() == t.n.id && m.Kind == vsr.MessageRepairPrepare && t.offers == nil { // A node has been restarted.
		t.withdraw(m.Group, m.Op-1)
	}
	if !t.watches(m.To()) || m.Kind != vsr.MessageOffer && m.Kind != vsr.MessageGone {
		return
	}
	key, c := offerKey{source.id, m.Group}, &t.w.plan.config
	limit := int64(c.WAL.Limit)
	if m.Group == vsr.MetadataGroup {
		limit = int64(c.Metadata.CheckpointBytes)
	}
	switch p, open := t.offers[key]; {
	case !open || t.w.excused(excuseOwnWord, p.at < t.failingUntil[source.id]) || t.w.now-p.at > 5*int64(t.w.plan.timing.RepairTicks)*10*millisecond || t.logged[source.id]-p.logged > limit:
	case m.Kind == vsr.MessageOffer:
		p.above = m.Offer.Op
		t.offers[key] = p
	case p.above > 0 && m.Op > max(p.above, t.n.commitMin(m.Group)) && m.Op <= m.Low:
		t.w.fail("transfer", "%v has offered op %d of group %d, which %v requested %s s ago, and has already released op %d", source, p.above, m.Group, t.n, seconds(t.w.now-p.at), m.Op)
	}
}

// offered notes an offer to the node that is catching up.
func (t *transferCheck) offered(group vsr.GroupID, op vsr.Op) {
	t.withdraw(group, op)
	t.oldestOffer[group], t.lastOffer[group] = min(cmp.Or(t.oldestOffer[group], op), op), op
}

// withdraw notes that what was staged above an op comes again. After the loss of a source, the next may have an older checkpoint,
// or still the log.
func (t *transferCheck) withdraw(group vsr.GroupID, op vsr.Op) {
	if op < t.lastOffer[group] && t.withdrawn[group] == 0 {
		size := int64(0)
		for _, b := range t.batches {
			if b.group == group && b.op > op && b.op <= t.lastOffer[group] {
				size += b.size
			}
		}
		t.withdrawn[group] = min(size, t.staged)
	}
}

// alterTransfer returns a message of a transfer as it may leave its sender. A chunk of a partition may
// be corrupt.
func (s *nemesis) alterTransfer(m membership.Frame) membership.Frame {
	switch {
	case s.w.faultsEnded || m.Group == vsr.MetadataGroup:
	case m.Kind == vsr.MessageChunk && len(m.Data) > 0 && s.w.plan.faults[faultStray] && oneIn(s.strayRand, 6):
		rest := *m.Rest
		rest.Data, m.Rest = slices.Clone(m.Data), &rest
		rest.Data[s.strayRand.IntN(len(rest.Data))] ^= 1 << s.strayRand.IntN(8)
		s.w.cover.countFault(faultStray)
	}
	return m
}
