package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// HandOversMax is how many partitions one CompleteGroupRevocation hands over.
const HandOversMax = 1000

// join is the body of JoinConsumerGroup in the log: the client's request, and the group's busy
// partitions as the primary knows them.
//
//	size  field
//	   n  request     as on the wire
//	   4  stream      the group that busy is about
//	   4  topic
//	   4  group
//	   8  generation  of the group, as of which busy is known
//	   4  busy        count of partitions; each u32: messages of it were given to its
//	                  owner, which has not committed them, or may have been
type join struct {
	schema.GroupRequest
	Busy
}

// Busy lists the partitions of a consumer group whose owners may have polled messages that they
// have not committed.
type Busy struct {
	Stream, Topic, Group uint32
	Generation           uint64
	Partitions           []uint32
}

// busyIn returns a predicate for the busy partitions of a group. All partitions count as busy if b
// describes another group, which had the name when the request was admitted, or another generation:
// a member that got a partition since then may have polled messages that the primary did not know
// about.
func (b *Busy) busyIn(g *ConsumerGroup) func(uint32) bool {
	if b.Stream != g.Stream || b.Topic != g.Topic || b.Group != g.ID || b.Generation != g.Generation {
		return func(uint32) bool { return true }
	}
	set := make(map[uint32]bool, len(b.Partitions))
	for _, p := range b.Partitions {
		set[p] = true
	}
	return func(p uint32) bool { return set[p] }
}

// admitJoin returns a body that says nothing about busy partitions: JoinWithBusy fills it in.
func admitJoin(req schema.GroupRequest) ([]byte, error) {
	return appendBusy(req.Append(nil), Busy{Stream: busyNowhere}), nil
}

// busyNowhere is the stream id in a Busy that describes no group. No stream has this id.
const busyNowhere = StreamsMax

func appendBusy(b []byte, busy Busy) []byte {
	for _, n := range []uint32{busy.Stream, busy.Topic, busy.Group} {
		b = le.AppendUint32(b, n)
	}
	b = le.AppendUint32(le.AppendUint64(b, busy.Generation), uint32(len(busy.Partitions)))
	for _, p := range busy.Partitions {
		b = le.AppendUint32(b, p)
	}
	return b
}

// JoinWithBusy completes the body that Admit returned for a JoinConsumerGroup of a client. find returns
// the busy partitions of a group. It is called only if the join would make the client a member: if that
// changes before the request is applied, all partitions count as busy.
func (v *View) JoinWithBusy(client galgo.ClientID, body []byte, find func(*ConsumerGroup) []uint32) []byte {
	req, err := schema.DecodeGroupRequest(body)
	if err != nil {
		return body
	}
	g, ok := v.Joining(client, req)
	if !ok {
		return body
	}
	return appendBusy(req.Append(nil), Busy{Stream: g.Stream, Topic: g.Topic, Group: g.ID, Generation: g.Generation, Partitions: find(g)})
}

func decodeJoin(body []byte) (join, error) {
	req, err := schema.DecodeGroupRequest(body)
	if err != nil {
		return join{}, err
	}
	r := stored.NewReader("join body", body)
	r.Bytes(uint64(len(req.Append(nil)))) // the request
	j := join{GroupRequest: req, Busy: Busy{Stream: r.Uint32(), Topic: r.Uint32(), Group: r.Uint32(), Generation: r.Uint64()}}
	j.Partitions = readNumbers(r, PartitionsMax)
	return j, r.End()
}

// readNumbers reads a count of at most max, and that many u32.
func readNumbers(r *stored.Reader, max uint64) (list []uint32) {
	for range r.Count(max, 4) {
		list = append(list, r.Uint32())
	}
	return list
}

// Completion is the body of CompleteGroupRevocation. The primary proposes it when the owners of
// revoked partitions have committed the messages that they polled, or the revocation has timed out.
//
//	off  size  field
//	  0     1  version   1
//	  1     4  stream
//	  5     4  topic
//	  9     4  group
//	 13     4  hand_overs  count, 1..1000; each:
//	       16    client    that has the partition
//	        4    partition
//	        8    since     µs, time of the revocation; distinguishes it from a later one
type Completion struct {
	Stream, Topic, Group uint32
	HandOvers            []HandOver
}

// HandOver names a revocation by its owner, partition and time.
type HandOver struct {
	Client    galgo.ClientID
	Partition uint32
	Since     uint64
}

const handOverSize = 16 + 4 + 8

func (c Completion) Encode() []byte {
	b := []byte{stored.BodyVersion}
	for _, n := range []uint32{c.Stream, c.Topic, c.Group, uint32(len(c.HandOvers))} {
		b = le.AppendUint32(b, n)
	}
	for _, h := range c.HandOvers {
		b = append(b, h.Client[:]...)
		b = le.AppendUint64(le.AppendUint32(b, h.Partition), h.Since)
	}
	return b
}

// DecodeCompletion reads the body of CompleteGroupRevocation.
func DecodeCompletion(body []byte) (Completion, error) {
	r := stored.NewReader("completion body", body)
	r.Version(stored.BodyVersion)
	c := Completion{Stream: r.Uint32(), Topic: r.Uint32(), Group: r.Uint32()}
	if c.Stream >= StreamsMax || c.Topic >= TopicsMax {
		r.Fail(stored.ErrCorrupt, "the id of stream %d or topic %d is out of range", c.Stream, c.Topic)
	}
	for range r.Count(HandOversMax, handOverSize) {
		c.HandOvers = append(c.HandOvers, HandOver{Client: r.Array16(), Partition: r.Uint32(), Since: r.Uint64()})
	}
	return c, r.End()
}
