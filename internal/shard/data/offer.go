package data

import (
	"encoding/binary"
	"fmt"
	"path"

	"github.com/zeebo/xxh3"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/snapshot"
	"galgo/internal/vsr"
)

// offers offers the checkpoints of partitions to peers. replica.Transfer serves their bytes.
type offers struct {
	cfg         *Config
	ckpt        *checkpointer
	fullScanner *fullScanner
}

// newestCheckpoint implements replica.StateMachine.Checkpoint. It reads no segment, because the peer compares what it gets with
// a third replica.
func (of *offers) newestCheckpoint(g *dataGroup, above vsr.Op, done func(vsr.Header, replica.Parts)) {
	respond := func(error) {
		var p replica.Parts
		if !g.gone && g.intact() && g.synced.head.Op > above {
			p = partsOf(of.cfg.machineConfig(g.spec), g)
		}
		done(g.synced.head, p)
	}
	if g.lastUpload > g.synced.head.Op { // The peer may have no room for those segments, and the next offer spares it them.
		of.ckpt.request()
	}
	if g.synced.head.Op > above {
		respond(nil)
		return
	}
	of.ckpt.start(respond)
}

// offerUnreadable starts a full scan after a file of an offered checkpoint could not be read,
// unless a purge, retention or compaction has dropped one of them, or it was evicted.
func (of *offers) offerUnreadable(g *dataGroup, p replica.Parts) {
	for _, part := range p[min(len(p), 1):] {
		if n, _ := segment.ParseName(path.Base(part.Name)); g.scan(segment.Position{Generation: n.Generation, Base: n.Base, Edition: n.Edition}) == nil {
			of.ckpt.requestIfObsolete(g)
			if g.tier().HasUploads() { // The next offer leaves the file out, even if it is of the same checkpoint.
				g.transfer.ForgetOffer()
			}
			return
		}
	}
	if len(p) > 1 {
		of.fullScanner.rescan(g)
	}
}

// partsOf returns the checkpoint of a group as it is sent to a peer, without the encryption of the
// disk.
func partsOf(cfg partition.Config, g *dataGroup) replica.Parts {
	c, err := partition.SkimCheckpoint(g.synced.blob)
	if err != nil {
		g.replica.MarkCorrupt("cannot decode this replica's own checkpoint: " + err.Error())
		return nil
	}
	leftOut := segment.NewLeftOut(&c.Manifest)
	for i, s := range c.Segments {
		now, retained := g.tier().At(s.Start(c.Generation))
		if s.Upload.Exists() {
			leftOut[i] = !retained || now.Residence != segment.Local
		} else if now.Residence == segment.Damaged { // The next checkpoint can leave it out.
			return nil
		}
	}
	table := encodeOffered(tableRow{id: g.spec.ID, incarnation: g.spec.Incarnation, groupCheckpoint: g.synced, leftOut: leftOut})
	p := replica.Parts{{Bytes: table, Size: int64(len(table))}}
	for _, f := range c.Without(leftOut).Files(segment.Dir(uint64(g.spec.ID))) {
		opened, err := c.Decrypted(cfg.Config, f)
		if err != nil {
			panic(fmt.Sprintf("shard: group %d: cannot open its checkpoint with its own configuration: %v; this is a bug in galgo", g.spec.ID, err))
		}
		p = append(p, replica.Part{Name: f.Name, Size: f.Size, Reader: opened})
	}
	return p
}

// peerCheckpoint is the decoded beginning of the bytes that a peer offers for a partition. They are:
//
//	off  size  field
//	  0     4  length  n
//	  4     n  table   with one row, for this group; if that has uploads, then which segments are left out
//	4+n        files   with the sizes that the checkpoint gives: for each other segment,
//	                   oldest first and a replacement last, the log and then the index
type peerCheckpoint struct {
	*partition.Checkpoint
	row   tableRow
	files uint64 // position of the files
	// doubted has the files of a distrusted replica that the source has evicted, and so cannot confirm.
	doubted []segment.Position
}

// encodeOffered returns the length and the table of a peerCheckpoint.
func encodeOffered(row tableRow) []byte {
	row.memberID = membershipSum(row.membership)
	b := row.leftOut.Append(appendTable(make([]byte, 4), []tableRow{row}))
	binary.LittleEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

// membershipSum protects the only part of an offered row that has no checksum of its own. It takes the place of the member id,
// which is 0 in what releases before 0.4.0 have staged.
func membershipSum(m *vsr.Membership) uint64 {
	if m == nil {
		return 0
	}
	return xxh3.Hash(m.Append(nil))
}

func badOffer(format string, args ...any) error {
	return fmt.Errorf("%w: %s", replica.ErrStaged, fmt.Sprintf(format, args...))
}

// filesAt returns the position of the files, given the first bytes of size bytes.
func filesAt(b []byte, size uint64) (uint64, error) {
	if len(b) < 4 {
		return 0, badOffer("it has only %d bytes", len(b))
	}
	n := uint64(binary.LittleEndian.Uint32(b))
	if 4+n > size || n > snapshot.SizeMax {
		return 0, badOffer("its header claims %d bytes of %d", n, size)
	}
	return 4 + n, nil
}

// decodeOffered decodes a length and a table, which b begins with.
func decodeOffered(b []byte, s shard.GroupSpec) (c peerCheckpoint, err error) {
	if c.files, err = filesAt(b, uint64(len(b))); err != nil {
		return c, err
	}
	rows, marks, err := cutTable(b[4:c.files])
	switch {
	case err != nil:
		return c, badOffer("%v", err)
	case len(rows) != 1 || rows[0].id != s.ID || rows[0].incarnation != s.Incarnation:
		return c, badOffer("it belongs to another group")
	case rows[0].memberID != 0 && rows[0].memberID != membershipSum(rows[0].membership):
		return c, badOffer("its membership fails its checksum")
	}
	c.row = rows[0]
	c.row.memberID = 0
	if c.Checkpoint, err = partition.SkimCheckpoint(c.row.blob); err != nil {
		return c, badOffer("%v", err)
	}
	if c.row.leftOut, err = segment.DecodeLeftOut(marks, &c.Manifest); err != nil {
		return c, badOffer("%v", err)
	}
	if c.Op != uint64(c.row.head.Op) || c.Group != uint64(s.ID) || c.Incarnation != s.Incarnation {
		return c, badOffer("its header has op %d, but its state is of op %d of group %d", c.row.head.Op, c.Op, c.Group)
	}
	return c, nil
}

// check returns an error unless c is what the offer has announced.
func (c *peerCheckpoint) check(o vsr.Offer) error {
	if !replica.Covers(&c.row.head, o) {
		return badOffer("it covers op %d, %v, which is not the offered op", c.row.head.Op, c.row.head.Identity)
	}
	total := c.files
	for _, f := range c.Without(c.row.leftOut).Files("") {
		total += uint64(f.Size)
	}
	if total != o.Size {
		return badOffer("the offer has %d bytes, and its checkpoint says %d", o.Size, total)
	}
	return nil
}
