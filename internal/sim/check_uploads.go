package sim

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/segment"
	"galgo/internal/tier"
	"galgo/internal/vsr"
)

// uploadCheck compares the uploads with the model, and checks that those stay whole to which a partition refers.
type uploadCheck struct {
	w       *world
	direct  directStore
	catalog *archive.Catalog

	// The maps are only looked up.
	contents map[partition.Upload]*uploadContent
	lasts    map[archive.SegmentName]uint64 // the last offsets of the sealed segments that a primary has reported
	proposed map[partition.Upload]bool
	largest  uint64 // segment, in bytes
}

type uploadContent struct {
	objects []string
	batches []decodedBatch
	lost    bool // A fault has taken an object, and no file has been evicted since.
}

// uploadedSegment is a segment of the model that has an upload.
type uploadedSegment struct {
	archive.SegmentName
	last   uint64
	op     vsr.Op // that gave it its first upload
	upload partition.Upload
}

func newUploadCheck(w *world) *uploadCheck {
	return &uploadCheck{
		w: w, direct: directStore{store: w.backups.store},
		contents: map[partition.Upload]*uploadContent{}, lasts: map[archive.SegmentName]uint64{}, proposed: map[partition.Upload]bool{},
	}
}

// directStore reads the objects without delays and faults, and notes their names.
type directStore struct {
	*store
	read []string
}

func (s *directStore) Get(_ context.Context, name string, _ int64) ([]byte, error) {
	data, ok := s.Object(name)
	if s.read = append(s.read, name); !ok {
		return nil, objstore.ErrNotFound
	}
	return data, nil
}

func (s *directStore) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	data, err := s.Get(ctx, name, 0)
	data = data[min(int(offset), len(data)):]
	for _, b := range into {
		data = data[copy(b, data):]
	}
	return err
}

func (s *directStore) List(ctx context.Context, dir string) ([]objstore.Entry, error) {
	return s.Clone().List(ctx, dir)
}

// uploadGroup returns the group after which an object is named, or 0 if that is no part of an upload.
func uploadGroup(name string) vsr.GroupID {
	_, rest, _ := strings.Cut(name, "/segments/")
	group, _ := strconv.ParseUint(path.Dir(rest), 10, 64)
	return vsr.GroupID(group)
}

// read verifies all objects of an upload.
func (c *uploadCheck) read(u partition.Upload) (*uploadContent, error) {
	if c.catalog == nil { // A second cluster has its keys only now.
		c.catalog = archive.NewCatalog(&c.direct, c.w.backups.options.Keys)
	}
	ctx := context.Background()
	series, err := c.catalog.Series(ctx, archive.SeriesID(u.Series))
	if err != nil {
		return nil, err
	}
	c.direct.read = nil
	m, err := series.ReadMap(ctx, u)
	var all, blocks [][]byte
	for n := uint32(0); n < u.Pieces && err == nil; n++ {
		from, to := m.Piece(n)
		blocks, err = series.ReadBlocks(ctx, u, m, from, to, nil)
		all = append(all, blocks...)
	}
	if known := c.contents[u]; err != nil || known != nil {
		return known, err
	}
	content := &uploadContent{objects: slices.Clip(c.direct.read)}
	for b := range batch.All(slices.Concat(all...)) {
		d, err := decodeBatch(b)
		if err != nil {
			return nil, err
		}
		content.batches = append(content.batches, d)
	}
	c.contents[u] = content
	return content, nil
}

// hasSegment reports whether a partition still has messages of a segment.
func (m *model) hasSegment(s *uploadedSegment) bool {
	g := m.group(vsr.GroupID(s.Group))
	return m.exists(g.id) && g.generation() == s.Generation && g.lowAt(g.head()) <= s.last && g.compaction.editionAt(g.head(), s.Generation, s.last) == s.Edition
}

// uploaded returns nil unless a segment has or had an upload.
func (m *model) uploaded(name archive.SegmentName) *uploadedSegment {
	for _, s := range slices.Backward(m.group(vsr.GroupID(name.Group)).uploads) {
		if s.SegmentName == name {
			return s
		}
	}
	return nil
}

// inUse yields the uploaded segments that the partitions have now.
func (c *uploadCheck) inUse(yield func(*uploadedSegment) bool) {
	for _, g := range c.w.model.order {
		for _, s := range g.uploads {
			if c.w.model.hasSegment(s) && !yield(s) {
				return
			}
		}
	}
}

// learn applies an OpUploaded.
func (c *uploadCheck) learn(g *groupModel, p *vsr.Prepare) error {
	op, err := partition.DecodeUploaded(p.Body)
	if err != nil {
		return err
	}
	w, name := c.w, archive.NameOf(op.Upload)
	s := w.model.uploaded(name)
	if s == nil {
		s = &uploadedSegment{SegmentName: name, last: c.lasts[name], op: p.Op}
	}
	switch {
	case g.generation() != name.Generation:
		w.cover.TierLatePurged++
	case g.compaction.editionAt(p.Op, name.Generation, s.last) != name.Edition:
		w.cover.TierLateRewritten++
	case s.upload.Series != op.Replaces:
		w.cover.TierLateRepeated++
	case op.Replaces != 0:
		w.cover.TierCopied++
		s.upload = op.Upload
		c.compare(g, s)
	default:
		w.cover.TierUploaded++
		s.upload, g.uploads = op.Upload, append(g.uploads, s)
		c.compare(g, s)
	}
	return nil
}

// compare checks an upload that has just been recorded.
func (c *uploadCheck) compare(g *groupModel, s *uploadedSegment) {
	content, err := c.read(s.upload)
	if !c.w.model.hasSegment(s) {
		c.w.cover.TierLateDropped++
		return
	}
	if content != nil && content.lost {
		err = nil
	}
	if importing := c.w.model.isRestoring(g.id) && g.imports.ended == 0; err == nil && !importing { // Until then the model has no messages.
		err = g.compareRange(g.head(), content.batches, max(s.Base, g.lowAt(g.head())), s.last+1)
	}
	if err != nil {
		c.w.fail("upload", "op %d records an upload of %+v: %v", g.head(), s.SegmentName, err)
	}
}

// learnAdoption applies an OpAdopt at the end of a partition.
func (c *uploadCheck) learnAdoption(g *groupModel, p *vsr.Prepare) error {
	a, err := partition.DecodeAdoption(p.Body)
	if err != nil || p.Offset > 0 && a.Segments[0].Base != p.Offset || !c.w.model.exists(g.id) {
		return err
	}
	c.w.backups.faults.duringImport(g.id)
	for _, s := range a.Segments {
		content, err := c.read(s.Upload)
		if err != nil || slices.ContainsFunc(content.objects, func(name string) bool { return c.direct.deleted[name] }) {
			c.w.fail("cold", "op %d of group %d adopts %+v, which is being deleted: %v", p.Op, g.id, s.Upload, err)
			return nil
		}
		if c.w.cover.TierAdopted++; s.Upload.Series != c.w.backups.records().Series {
			c.w.cover.TierBorrowed++
		}
		c.largest = max(c.largest, s.Size)
		g.uploads = append(g.uploads, &uploadedSegment{archive.SegmentName{Group: uint64(g.id), Base: s.Base}, s.Last, p.Op, s.Upload})
		for _, d := range content.batches {
			g.imports.batches = append(g.imports.batches, importedBatch{d, p.Op, true})
		}
	}
	return nil
}

// deletes is backupCheck.deletes for the partitions. The deletion may take effect at any later time, so no segment that could still
// get the object may exist either.
func (c *uploadCheck) deletes(n *node, name string) {
	c.w.cover.TierDeleted++
	s := uploadedSegment{SegmentName: segmentOfObject(name)}
	var sealed bool
	if s.last, sealed = c.lasts[s.SegmentName]; sealed && c.w.model.hasSegment(&s) && !c.w.model.group(uploadGroup(name)).forgot {
		c.w.fail("cold", "%v deletes %s, whose segment is not gone", n, name)
	}
	for s := range c.inUse {
		if content := c.contents[s.upload]; content != nil && slices.Contains(content.objects, name) {
			c.w.fail("cold", "%v deletes %s, to which group %d refers", n, name, s.Group)
		}
	}
}

func segmentOfObject(name string) archive.SegmentName {
	s, parts := archive.SegmentName{Group: uint64(uploadGroup(name))}, strings.Split(path.Base(name), "-")
	for i, field := range []*uint64{&s.Generation, &s.Base, &s.Edition} {
		*field, _ = strconv.ParseUint(parts[i], 10, 64)
	}
	return s
}

func segmentOfFile(file string) archive.SegmentName {
	group, _ := strconv.ParseUint(path.Base(path.Dir(file)), 10, 64)
	parsed, _ := segment.ParseName(path.Base(file))
	return archive.SegmentName{Group: group, Generation: parsed.Generation, Base: parsed.Base, Edition: parsed.Edition}
}

// garbage describes an upload or a loan of the current series that no kept backup refers to, or returns "". An abandoned upload
// stays as long as its segment.
func (c *uploadCheck) garbage() string {
	b := c.w.backups
	own, named, lenders := archive.SeriesID(b.records().Series), map[archive.SegmentName]bool{}, map[archive.SeriesID]bool{}
	var newest *checkedBackup
	for _, id := range b.check.keptIDs() {
		newest = b.check.backups[id]
		for _, s := range newest.Uploads() {
			named[archive.NameOf(s.Uploaded.Upload)], lenders[archive.SeriesID(s.Uploaded.Upload.Series)] = true, true
		}
	}
	if newest == nil || slices.ContainsFunc(newest.Partitions, func(p archive.Partition) bool { return p.Partial }) {
		return "" // backups.completes judges that.
	}
	for _, p := range newest.Partitions {
		for _, s := range p.Segments {
			named[archive.SegmentName{Group: p.Group, Generation: p.Generation, Base: s.Base, Edition: s.Edition}] = true
		}
	}
	for _, name := range b.store.Names() {
		if group := uploadGroup(name); group != 0 && strings.HasPrefix(name, own.String()) && !named[segmentOfObject(name)] && !c.w.model.group(group).forgot {
			return fmt.Sprintf("the store has %s, which no kept backup names", name)
		}
	}
	loans, _ := archive.LoansTo(context.Background(), b.store.Clone(), own)
	if i := slices.IndexFunc(loans, func(l archive.Loan) bool { return !lenders[l.Lender] }); i >= 0 {
		return fmt.Sprintf("the store has the loan %+v, which no kept backup needs", loans[i])
	}
	for _, s := range newest.Uploads() {
		if id := archive.SeriesID(s.Uploaded.Upload.Series); id != own && !slices.ContainsFunc(loans, func(l archive.Loan) bool { return l.Lender == id }) {
			return fmt.Sprintf("the newest backup refers to series %v without a loan", id)
		}
	}
	return ""
}

// checkedTier implements tier.Replicas for one process.
type checkedTier struct {
	tier.Replicas
	n *node
	// evicted has the member id of the replica for each file that is about to go. It is only looked up.
	evicted map[archive.SegmentName]uint64
}

func segmentAt(group uint64, at partition.Position) archive.SegmentName {
	return archive.SegmentName{Group: group, Generation: at.Generation, Base: at.Base, Edition: at.Edition}
}

// TierStates implements tier.Replicas.
func (r *checkedTier) TierStates(done func([]partition.TierState)) {
	c := r.n.w.tier.uploads
	r.Replicas.TierStates(func(states []partition.TierState) {
		for _, state := range states {
			for i := range state.Sealed {
				if s := &state.Sealed[i]; state.Leads && !s.Upload.Exists() {
					c.lasts[segmentAt(state.Group, s.Start(state.Generation))], c.largest = s.Last, max(c.largest, s.Size)
				}
			}
		}
		done(states)
	})
}

// RecordUpload implements tier.Replicas.
func (r *checkedTier) RecordUpload(u partition.Uploaded, done func(bool)) {
	w, group := r.n.w, vsr.GroupID(u.Upload.Group)
	if c := w.tier.uploads; !c.proposed[u.Upload] && u.Replaces == 0 {
		c.proposed[u.Upload] = true
		w.tier.faults.loseObject(u.Upload)
	}
	w.tier.faults.stall(r.n, group, 1)
	w.tier.faults.repeat(u)
	r.Replicas.RecordUpload(u, func(ok bool) {
		if w.logf("%v records the upload of %+v: %t", r.n, archive.NameOf(u.Upload), ok); !ok && w.model.exists(group) && !w.checks.lastSeen(r.n, group).Primary {
			w.cover.TierLateDeposed++
		}
		done(ok)
	})
}

// Evict implements tier.Replicas, and checks O4.
func (r *checkedTier) Evict(group uint64, at partition.Position, u partition.Upload, urgent bool, done func(bool)) {
	w, name := r.n.w, segmentAt(group, at)
	r.Replicas.Evict(group, at, u, urgent, func(ok bool) {
		defer done(ok)
		w.logf("%v evicts %+v: %t", r.n, name, ok)
		s := w.model.uploaded(name)
		if ok && s == nil {
			w.fail("evict", "%v evicts %+v, which no op has given an upload", r.n, name)
		}
		if !ok || s == nil || !w.model.hasSegment(s) {
			return
		}
		if content, err := w.tier.uploads.read(u); err != nil {
			w.fail("evict", "%v evicts %+v: %v", r.n, name, err)
		} else if content.lost {
			w.cover.TierRepaired++
			content.lost = false
		}
		if urgent {
			w.cover.TierEvictedEarly++
		}
		status, _ := r.n.status(vsr.GroupID(group))
		if r.evicted[name] = status.MemberID; status.Saved < s.op {
			w.tier.faults.losePower(r.n, &w.cover.TierPowerBefore)
		}
	})
}

// EndRecall implements tier.Replicas.
func (r *checkedTier) EndRecall(group uint64, recall partition.Recall, done func(bool)) {
	w := r.n.w
	w.tier.faults.losePower(r.n, &w.cover.TierPowerInRecall)
	r.Replicas.EndRecall(group, recall, func(ok bool) {
		if w.logf("%v recalls a segment of group %d: %t", r.n, group, ok); ok {
			w.cover.TierRecalled++
		}
		done(ok)
	})
}

// removes checks O3 if a file is that of an evicted segment. r may be nil.
func (r *checkedTier) removes(file string) {
	if r == nil || !isSegment(file) {
		return
	}
	w, name := r.n.w, segmentOfFile(file)
	member, evicted := r.evicted[name]
	delete(r.evicted, name)
	s := w.model.uploaded(name)
	status, has := r.n.status(vsr.GroupID(name.Group))
	if !evicted || !has || status.MemberID != member || status.Transferring || !w.model.hasSegment(s) {
		return
	}
	w.cover.TierEvicted++
	isInLog := func(b storedSend) bool {
		return s.Edition == 0 && b.op > status.Saved && b.generation == s.Generation && b.base <= s.last
	}
	// Without room for a checkpoint, the upload in the log is enough for a file to which the log does not refer.
	if status.Saved < s.op && (!r.n.wasFull || slices.ContainsFunc(w.model.group(vsr.GroupID(name.Group)).sends, isInLog)) {
		w.fail("evict", "%v removes %s with a checkpoint at op %d, before the upload of op %d", r.n, file, status.Saved, s.op)
	}
	if status.Saved < s.op {
		w.cover.TierAbandoned++
	}
	if _, err := w.tier.uploads.read(s.upload); err != nil {
		w.fail("evict", "%v removes %s: %v", r.n, file, err)
	}
	cut := w.backups.cuts.nodes[r.n.id]
	for _, p := range cut.pinned {
		packs := func(info partition.SegmentInfo) bool {
			return segmentAt(uint64(p.group), info.Start(p.Generation)) == name && !info.Upload.Exists()
		}
		if !cut.installs[p.group] && slices.ContainsFunc(p.Segments, packs) {
			w.fail("evict", "%v removes %s, which a backup is packing", r.n, file)
		}
	}
	w.tier.faults.losePower(r.n, &w.cover.TierPowerAfter)
}
