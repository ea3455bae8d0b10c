package recovery

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"galgo/internal/engine"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/snapshot"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

var le = binary.LittleEndian

// kind is that of a message. The command sends a request, and the survivor responds with kindOK or kindError.
//
//	off  size  field
//	  0     1  kind      0 success, 1 error, 2 survey, 3 state, 4 prepare, 5 commit, 6 cancel, 7 start
//	  1     4  length    n
//	  5     n  body      the text of an error, a plan to prepare, or in a success the survey or the state
//	5+n     8  checksum  XXH3-64 over all before it
type kind uint8

const (
	kindOK kind = iota
	kindError
	kindSurvey
	kindState
	kindPrepare
	kindCommit
	kindCancel
	kindStart
)

const (
	messageHead = 5
	bodyMax     = snapshot.SizeMax
)

func writeMessage(w io.Writer, k kind, body []byte) error {
	b := codec.AppendBytes32([]byte{byte(k)}, body)
	_, err := w.Write(le.AppendUint64(b, xxh3.Hash(b)))
	return err
}

// readMessage allocates only as the bytes arrive.
func readMessage(r io.Reader) (kind, []byte, error) {
	var b bytes.Buffer
	if _, err := io.CopyN(&b, r, messageHead); err != nil {
		return 0, nil, err
	}
	n := int64(le.Uint32(b.Bytes()[1:]))
	if n > bodyMax {
		return 0, nil, fmt.Errorf("a message has %d bytes, want at most %d", n, bodyMax)
	}
	if _, err := io.CopyN(&b, r, n+8); err != nil {
		return 0, nil, err
	}
	all, end := b.Bytes(), messageHead+n
	if xxh3.Hash(all[:end]) != le.Uint64(all[end:]) {
		return 0, nil, errors.New("a message does not match its checksum")
	}
	return kind(all[0]), all[messageHead:end], nil
}

// planHead identifies a plan. It is zero if there is none.
type planHead struct {
	attempt   uint32
	epoch     vsr.Epoch // of the metadata
	survivors membership.NodeSet
}

func (h planHead) append(b []byte) []byte {
	low, high := h.survivors.Bits()
	return appendAll(le.AppendUint32(le.AppendUint32(b, h.attempt), uint32(h.epoch)), low, high)
}

func readPlanHead(r *codec.Reader) planHead {
	return planHead{r.Uint32("attempt"), vsr.Epoch(r.Uint32("epoch")), membership.SetOfBits(r.Uint64("survivors"), r.Uint64("survivors"))}
}

// survey is what a survivor reports.
//
//	size  field
//	  24  prepared    the first fields of the plan that it has prepared, or zeros
//	   1  node
//	  16  disk
//	  16  cluster id  zero below level 3
//	   1  replaced    1: a former disk may have voted under the same member ids
//	   4  copies      count, at least 1; the metadata first; each:
//	  16    group, member id
//	   1    verdict
//	   2    in doubt, importing: 0 or 1 each; the second has 2 added if the copy has uploads
//	5+9n    epoch, and its members: count, and a node id and a member id each
//	5+9n    the same of a reconfiguration that ends the log; zeros if there is none
//	   8    view, log view
//	  56    timestamp, commit, end, first, next offset, purge generation, next consumer group
//	4+16n   identities of the ops from first on
type survey struct {
	prepared planHead
	engine.Inventory
}

func (s *survey) encode() []byte {
	b := append(append(append(s.prepared.append(nil), uint8(s.Node)), s.Disk[:]...), s.ClusterID[:]...)
	b = appendCopy(le.AppendUint32(codec.AppendBool(b, s.Replaced), uint32(1+len(s.Partitions))), &s.Metadata)
	for i := range s.Partitions {
		b = appendCopy(b, &s.Partitions[i])
	}
	return b
}

func decodeSurvey(b []byte) (*survey, error) {
	r := codec.NewReader("survey", b)
	s := &survey{prepared: readPlanHead(&r)}
	s.Node, s.Disk, s.ClusterID, s.Replaced = membership.NodeID(r.Uint8("node")), readID(&r), readID(&r), readBool(&r)
	n := r.Count("copies", copySizeMin)
	if n == 0 {
		r.Fail("copies", "the metadata is missing")
	}
	s.Metadata = readCopy(&r)
	for range n - 1 {
		s.Partitions = append(s.Partitions, readCopy(&r))
	}
	return s, r.End()
}

const flagImporting, flagUploads = 1, 2

const copySizeMin = 16 + 3 + 2*5 + 8 + 56 + 4 + 16

func appendCopy(b []byte, c *shard.Copy) []byte {
	b = codec.AppendBool(codec.AppendBool(append(appendAll(b, uint64(c.Group), c.MemberID), uint8(c.Verdict)), c.InDoubt), c.Importing)
	if c.Uploads {
		b[len(b)-1] |= flagUploads
	}
	b = appendEpoch(appendEpoch(b, c.Epoch, c.Members), c.NextEpoch, c.NextMembers)
	b = le.AppendUint32(le.AppendUint32(b, uint32(c.View)), uint32(c.LogView))
	b = appendAll(b, c.Timestamp, uint64(c.Commit), uint64(c.End), uint64(c.First), c.NextOffset, c.PurgeGeneration, c.NextConsumerGroup)
	b = le.AppendUint32(b, uint32(len(c.Identities)))
	for _, id := range c.Identities {
		b = append(b, id[:]...)
	}
	return b
}

func readCopy(r *codec.Reader) (c shard.Copy) {
	c.Group, c.MemberID = vsr.GroupID(r.Uint64("group")), r.Uint64("member id")
	c.Verdict, c.InDoubt = replica.Verdict(r.Uint8("verdict")), readBool(r)
	flags := r.Uint8("flags")
	r.FailIf("flags", flags > flagImporting|flagUploads)
	c.Importing, c.Uploads = flags&flagImporting != 0, flags&flagUploads != 0
	c.Epoch, c.Members = readEpoch(r)
	c.NextEpoch, c.NextMembers = readEpoch(r)
	c.View, c.LogView, c.Timestamp = vsr.View(r.Uint32("view")), vsr.View(r.Uint32("log view")), r.Uint64("timestamp")
	c.Commit, c.End, c.First = vsr.Op(r.Uint64("commit")), vsr.Op(r.Uint64("end")), vsr.Op(r.Uint64("first"))
	c.NextOffset, c.PurgeGeneration, c.NextConsumerGroup = r.Uint64("next offset"), r.Uint64("purge generation"), r.Uint64("next consumer group")
	for range r.Count("identities", 16) {
		c.Identities = append(c.Identities, readID(r))
	}
	if len(c.Identities) == 0 || c.First > min(c.Commit, c.End) || max(c.Commit, c.End) > c.Head() {
		r.Fail("identities", "they do not cover the commit point and the end")
	}
	return c
}

// plan is what one survivor has to do.
//
//	size  field
//	   4  attempt       from 1
//	   4  epoch         of the metadata
//	  16  survivors     a bit for each node id
//	   4  epochs        count, at least 1; that of the metadata, then those of this node's winners; each:
//	  24    group, op, timestamp
//	  16    parent      identity of the op before it
//	   4    first view
//	5+9n    epoch, and its members: count, and a node id and a member id each
//	 4+n  state         of the metadata, as in a snapshot
//	   n  client table  the same; these two are also the response to a request for the state
type plan struct {
	planHead
	epochs []replica.ForcedEpoch
	state  []byte // see encodeState
}

func (p *plan) encode() []byte {
	b := le.AppendUint32(p.append(nil), uint32(len(p.epochs)))
	for _, f := range p.epochs {
		b = append(appendAll(b, uint64(f.Group), uint64(f.Op), f.Timestamp), f.Parent[:]...)
		b = appendEpoch(le.AppendUint32(b, uint32(f.View)), f.Epoch, f.Members)
	}
	return append(b, p.state...)
}

func decodePlan(b []byte) (*plan, error) {
	r := codec.NewReader("plan", b)
	p := &plan{planHead: readPlanHead(&r)}
	for range r.Count("epochs", 24+16+4+5) {
		f := replica.ForcedEpoch{
			Group: vsr.GroupID(r.Uint64("group")), Op: vsr.Op(r.Uint64("op")), Timestamp: r.Uint64("timestamp"), Parent: readID(&r), View: vsr.View(r.Uint32("view")),
		}
		f.Epoch, f.Members = readEpoch(&r)
		if _, err := vsr.DecodeMembership(f.Membership().Append(nil)); err != nil || f.Epoch == 0 || f.View == 0 {
			r.Fail("epochs", "one is invalid")
		}
		p.epochs = append(p.epochs, f)
	}
	if len(p.epochs) == 0 || p.epochs[0].Group != vsr.MetadataGroup || p.epochs[0].Epoch != p.epoch || p.attempt == 0 {
		r.Fail("epochs", "the first is not that of the metadata")
	}
	p.state = r.Rest()
	return p, r.End()
}

func encodeState(v *metadata.View) []byte {
	return append(codec.AppendBytes32(nil, v.EncodeState()), v.EncodeClients()...)
}

func decodeState(b []byte) (*metadata.Machine, error) {
	r := codec.NewReader("state", b)
	state, clients := r.Bytes32("state"), r.Rest()
	if err := r.End(); err != nil {
		return nil, err
	}
	return metadata.Decode(state, clients)
}

func appendAll(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = le.AppendUint64(b, n)
	}
	return b
}

func appendEpoch(b []byte, e vsr.Epoch, members membership.List) []byte {
	return members.Append(append(le.AppendUint32(b, uint32(e)), uint8(members.Len())))
}

func readEpoch(r *codec.Reader) (vsr.Epoch, membership.List) {
	e, n := vsr.Epoch(r.Uint32("epoch")), uint64(r.Uint8("members"))
	members := membership.UnpackList(string(r.Bytes("members", n*membership.MemberSize)))
	if n > 0 && vsr.CheckMembers(members.Slice()) != nil {
		r.Fail("members", "the list is invalid")
	}
	return e, members
}

func readID(r *codec.Reader) (id [16]byte) {
	copy(id[:], r.Bytes("id", 16))
	return id
}

func readBool(r *codec.Reader) bool {
	v := r.Uint8("flag")
	if v > 1 {
		r.Fail("flag", "want 0 or 1")
	}
	return v == 1
}
