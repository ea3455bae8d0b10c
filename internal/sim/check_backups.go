package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/vsr"
)

// backupCheck compares every backup that gets a manifest with the model, and checks that the kept ones stay whole.
type backupCheck struct {
	w     *world
	store *store
	keys  *cipher.Ring

	// The maps are only looked up.
	ops     map[vsr.GroupID][]opTimes // by op - 1
	hashes  map[vsr.Op]uint64         // of the metadata without its mirrors, if it has any
	backups map[archive.ID]*checkedBackup
	extents map[archive.Extent][]decodedBatch // No object ever changes, so each extent is read once.
}

// opTimes says when an op was proposed at the earliest, and when it was first applied, in µs since the Unix epoch.
type opTimes struct{ proposed, applied uint64 }

// checkedBackup is a backup that equals the model.
type checkedBackup struct {
	*archive.Index
	view    *metadata.View
	objects []string
	sends   map[uint64][]storedSend // of each group, as the model had them
}

// decodedBatch is a stored batch, or a block of compaction.
type decodedBatch struct {
	archive.BatchID
	end      uint64 // offset
	messages []galgo.Message
	gap      bool
}

func decodeBatch(b batch.Batch) (decodedBatch, error) {
	d := decodedBatch{BatchID: archive.IDOf(b), end: b.BaseOffset() + uint64(b.MessageCount()), gap: b.IsGap()}
	plain, err := new(compression.Expander).Expand(b)
	for one := range batch.All(plain) {
		d.messages = batch.AppendMessages(d.messages, one)
	}
	return d, err
}

func newBackupCheck(w *world, s *store, keys *cipher.Ring) *backupCheck {
	return &backupCheck{
		w: w, store: s, keys: keys, hashes: map[vsr.Op]uint64{},
		ops: map[vsr.GroupID][]opTimes{}, backups: map[archive.ID]*checkedBackup{}, extents: map[archive.Extent][]decodedBatch{},
	}
}

// learn is called after the model has learned an op. before is the metadata before it.
func (c *backupCheck) learn(p *vsr.Prepare, before *metadata.View) {
	w := c.w
	times := opTimes{applied: uint64(epoch + w.now)}
	if !w.plan.faults[faultClock] {
		const ahead = 200                                      // Ops that are proposed within one µs get later timestamps, so that those ascend.
		times.proposed = p.Timestamp - min(p.Timestamp, ahead) // A reconfiguration in an empty log has the timestamp 1.
	}
	c.ops[p.Group] = append(c.ops[p.Group][:p.Op-1], times)
	if v := w.model.metadata.View(); p.Group == vsr.MetadataGroup && v.Mirrors().Len() > 0 {
		c.hashes[p.Op] = sum64(v.EncodeBackup()) ^ sum64(v.EncodeClients())<<1
	} else if p.Group == vsr.MetadataGroup {
		delete(c.hashes, p.Op) // A recovery gives the numbers of lost ops to others.
	}
	if p.Group != vsr.MetadataGroup || schema.Operation(p.Operation) != schema.OperationBackup {
		return
	}
	was, is := before.Backups(), w.backups.records()
	if was.Running && is.Running && is.Last > was.Last {
		w.cover.BackupsResumed++
	}
	if i, ok := is.Find(is.Last); ok && was.Running {
		w.cover.Backups++
		if is.Kept[i].Partial {
			w.cover.BackupsPartial++
		}
		_, had := was.Newest()
		if _, has := is.Newest(); had && !has {
			w.fail("kept", "the last complete backup has expired with backup %d", is.Last)
		}
		c.kept()
	}
}

// keptIDs returns the backups that have not expired.
func (c *backupCheck) keptIDs() (ids []archive.ID) {
	r := c.w.backups.records()
	for _, kept := range r.Kept {
		ids = append(ids, archive.ID{Series: archive.SeriesID(r.Series), Number: kept.Number()})
	}
	return ids
}

// kept checks that the store has all objects of the backups that have not expired.
func (c *backupCheck) kept() {
	names, r := c.store.Names(), c.w.backups.records()
	for _, id := range c.keptIDs() {
		b := c.backups[id]
		if b == nil {
			c.w.fail("kept", "backup %v is recorded, but the store did not have all its objects when its manifest was written", id)
			return
		}
		if i, _ := r.Find(id.Number); r.Kept[i].Partial != slices.ContainsFunc(b.Partitions, func(p archive.Partition) bool { return p.Partial }) {
			c.w.fail("kept", "backup %v is recorded as partial: %v, and its index says otherwise", id, r.Kept[i].Partial)
		}
		for _, name := range b.objects {
			if _, ok := slices.BinarySearch(names, name); !ok {
				c.w.fail("kept", "backup %v is kept, but the store lacks %s", id, name)
			}
		}
	}
}

// needs reports whether a backup that has not expired names an object.
func (c *backupCheck) needs(name string) bool {
	return slices.ContainsFunc(c.keptIDs(), func(id archive.ID) bool { return slices.Contains(c.backups[id].objects, name) })
}

func (c *backupCheck) deletes(n *node, name string) {
	c.w.cover.ObjectsDeleted++
	id, _ := parseName(name)
	switch r := c.w.backups.records(); {
	case c.w.failure != nil:
	case c.needs(name):
		c.w.fail("kept", "%v deletes %s, which a kept backup needs", n, name)
	case uploadGroup(name) != 0:
		c.w.tier.uploads.deletes(n, name)
	case r.Running && id.Number == r.Last:
		c.w.fail("kept", "%v deletes %s, whose attempt is running", n, name)
	}
}

// garbage describes an object of the current series that nothing needs, or returns "".
func (c *backupCheck) garbage() string {
	r := c.w.backups.records()
	for _, name := range c.store.Names() {
		id, kind := parseName(name)
		if uint64(id.Series) == r.Series && !c.needs(name) && (kind != archive.Owners || id.Number < r.Attempts[0].Number) {
			return fmt.Sprintf("the store has %s, which no kept backup needs", name)
		}
	}
	if c.w.tier != nil {
		return c.w.tier.uploads.garbage()
	}
	return ""
}

// written checks a backup whose manifest is about to be stored. It can be restored from then on, even if the cluster
// never records it. If its attempt has been replaced, its objects may be gone.
func (c *backupCheck) written(id archive.ID, manifest []byte) {
	if c.backups[id] != nil {
		return
	}
	b, err := c.read(id, manifest)
	if errors.Is(err, objstore.ErrNotFound) {
		return
	}
	if err == nil {
		err = c.compare(b)
	}
	if err != nil {
		c.w.fail("backup", "backup %v: %v", id, err)
	}
	c.backups[id] = b
}

// read reads a backup from a copy of the store that has no faults.
func (c *backupCheck) read(id archive.ID, manifest []byte) (*checkedBackup, error) {
	ctx, store := context.Background(), c.store.Clone()
	b := &checkedBackup{sends: map[uint64][]storedSend{}, objects: []string{objectName(uint64(id.Series), archive.Manifests, archive.Object{Number: id.Number})}}
	store.SetObject(b.objects[0], manifest)
	m, err := archive.ReadManifest(ctx, store, id)
	if err != nil {
		return nil, err
	}
	series, err := archive.Open(ctx, store, id.Series, c.keys)
	if err != nil {
		return nil, err
	}
	if b.Index, err = series.ReadIndex(ctx, m.IndexObject()); err != nil {
		return nil, err
	}
	b.objects = append(b.objects, objectName(uint64(id.Series), archive.Indexes, m.IndexObject()))
	for _, pack := range b.Packs() {
		b.objects = append(b.objects, objectName(uint64(id.Series), archive.Packs, pack.Object))
	}
	for i := range b.Partitions {
		for e := range b.Partitions[i].Extents() {
			if err := c.readExtent(series, &b.Partitions[i], e); err != nil {
				return nil, err
			}
		}
	}
	for _, s := range b.Uploads() {
		if s.Lost {
			c.w.cover.TierLostInBackup++
			continue
		}
		content := c.w.tier.uploads.contents[s.Uploaded.Upload]
		if content == nil {
			return nil, objstore.ErrNotFound
		}
		c.w.cover.TierBackedUp++
		b.objects = append(b.objects, content.objects...)
	}
	machine, err := metadata.Decode(b.State, b.Clients)
	if err != nil {
		return nil, err
	}
	b.view = machine.View()
	return b, nil
}

func (c *backupCheck) readExtent(series *archive.Series, p *archive.Partition, e *archive.Extent) error {
	if c.extents[*e] != nil {
		return nil
	}
	blocks, err := series.ReadExtent(context.Background(), p, e)
	for b := range batch.All(slices.Concat(blocks...)) {
		d, err := decodeBatch(b)
		if err != nil {
			return err
		}
		c.extents[*e] = append(c.extents[*e], d)
	}
	return err
}

// batches returns those of a partition in a backup that has been read.
func (c *backupCheck) batches(p *archive.Partition) (all []decodedBatch) {
	if p.Partial {
		p = p.Prefix()
	}
	for _, s := range p.Segments {
		if s.InUpload() {
			all = append(all, c.w.tier.uploads.contents[s.Uploaded.Upload].batches...)
		}
		for _, e := range s.Extents {
			all = append(all, c.extents[e]...)
		}
	}
	return all
}

// compare returns an error unless a backup equals the model at its instant.
func (c *backupCheck) compare(b *checkedBackup) error {
	op := vsr.Op(b.view.Op())
	if first, last := c.opsAt(vsr.MetadataGroup, b.Time); op < first || op > last {
		return fmt.Errorf("its metadata is at op %d, and was at one of the ops %d to %d at its instant", op, first, last)
	}
	// A corrupt state may leave before the replicas have compared it.
	if hashOf(b.view) != cmp.Or(c.hashes[op], c.w.model.results[op-1].hash) && c.w.memoryFaults.group(vsr.MetadataGroup) == nil {
		return fmt.Errorf("its metadata is not that of op %d", op)
	}
	if want := b.view.Counts().Partitions; len(b.Partitions) != int(want) {
		return fmt.Errorf("it has %d partitions, and its metadata %d", len(b.Partitions), want)
	}
	for i := range b.Partitions {
		p := &b.Partitions[i]
		if b.view.IsRestoringGroup(p.Group) || p.Partial { // No restore takes it for complete.
			continue
		}
		if err := cmp.Or(c.checkCommit(b, p), c.comparePartition(b, p)); err != nil {
			return fmt.Errorf("group %d: %w", p.Group, err)
		}
	}
	return nil
}

// opsAt returns the ops at which a group may be in a backup of an instant: it has all that were applied anywhere before,
// and none that was proposed later.
func (c *backupCheck) opsAt(group vsr.GroupID, instant uint64) (first, last vsr.Op) {
	ops := c.ops[group][:c.w.model.group(group).head()]
	first = vsr.Op(sort.Search(len(ops), func(i int) bool { return ops[i].applied >= instant }))
	return first, vsr.Op(sort.Search(len(ops), func(i int) bool { return ops[i].proposed > instant }))
}

// checkCommit returns an error if a partition has a commit of the copier, and the backup lacks what it wrote before.
// Unlike the instant, this needs no clock.
func (c *backupCheck) checkCommit(b *checkedBackup, p *archive.Partition) error {
	for _, o := range p.Offsets {
		at, copied := c.w.clientSet.copier.written[copiedMessage{vsr.GroupID(p.Group), messageID{p.Generation, o.Offset}}]
		if (consumerKey{o.Kind, o.Key}) != copierConsumer || !copied || c.w.model.group(at.send.group).forgot {
			continue
		}
		c.w.cover.CommitsBackedUp++
		to, exists := b.Partition(uint64(at.send.group))
		if exists && !to.Partial && (to.Generation < at.generation || to.Generation == at.generation && to.Next <= at.base) || uint64(at.send.group) > b.view.GroupsIssued() {
			return fmt.Errorf("it has the commit of offset %d without batch %d, which op %d of group %d had stored before", o.Offset, at.send.serial, at.op, at.send.group)
		}
	}
	return nil
}

func (c *backupCheck) comparePartition(b *checkedBackup, p *archive.Partition) error {
	g := c.w.model.group(vsr.GroupID(p.Group))
	first, last := c.opsAt(g.id, b.Time)
	err := fmt.Errorf("generation %d with the offsets %d to %d, its queues and the stored offsets %v is not the state at any of the ops %d to %d",
		p.Generation, p.First, p.Next, p.Offsets, first, last)
	for op := first; op <= last && err != nil; op++ {
		if _, next := g.at(op); next == p.Next && g.lowAt(op) == p.First && g.generationAt(op) == p.Generation && g.hasOffsetsAt(op, p.Offsets) && g.queues.areBackedUp(op, b, p) {
			b.sends[p.Group] = c.w.model.transactions.backedUp(g, op, vsr.Op(b.view.Op()))
			err = cmp.Or(g.compareBatches(op, c.batches(p)), g.compareAborted(op, b.sends[p.Group], p))
		}
	}
	return err
}

// compareAborted returns an error unless a backup hides exactly the batches whose transactions its metadata has not committed.
func (g *groupModel) compareAborted(op vsr.Op, sends []storedSend, p *archive.Partition) error {
	for _, s := range sends {
		if hidden := len(p.Aborted.Within(s.base, s.base+1)) > 0; hidden != (s.begun == abortedInBackup) && s.base >= p.First && g.has(op, s.base) {
			return fmt.Errorf("the batch at offset %d is hidden: %t, and its transaction says otherwise", s.base, hidden)
		}
	}
	return nil
}

func (g *groupModel) hasOffsetsAt(op vsr.Op, offsets []archive.StoredOffset) bool {
	stored := 0
	for k := range g.offsets { // order-free: it counts
		if g.offsetAt(k, op).set {
			stored++
		}
	}
	return stored == len(offsets) && !slices.ContainsFunc(offsets, func(o archive.StoredOffset) bool {
		want := g.offsetAt(consumerKey{o.Kind, o.Key}, op)
		return !want.set || want.value != o.Offset
	})
}

// compareBatches returns an error unless batches have all messages that the partition has as of an op, and no others.
func (g *groupModel) compareBatches(op vsr.Op, batches []decodedBatch) error {
	_, next := g.at(op)
	return g.compareRange(op, batches, g.lowAt(op), next)
}

// compareRange is compareBatches for the offsets from low up to next.
func (g *groupModel) compareRange(op vsr.Op, batches []decodedBatch, low, next uint64) error {
	sends, _ := g.at(op)
	want := low
	skipRemoved := func() {
		for want < next && !g.has(op, want) {
			want++
		}
	}
	for _, b := range batches {
		i := sort.Search(len(sends), func(i int) bool { return sends[i].base >= b.Base })
		if !g.isRewritten(op, b.Base) && (i == len(sends) || sends[i].checksum != b.Checksum) {
			return fmt.Errorf("the batch at offset %d is not the one that was committed", b.Base)
		}
		for _, m := range b.messages {
			if skipRemoved(); m.Offset < low {
				continue
			}
			if m.Offset != want || !isStored(sends, &m) {
				return fmt.Errorf("as of op %d, the message at offset %d is not the one that was committed at offset %d", op, m.Offset, want)
			}
			want++
		}
	}
	if skipRemoved(); want != next {
		return fmt.Errorf("it lacks the messages from offset %d to %d", want, next-1)
	}
	return nil
}
