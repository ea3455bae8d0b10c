package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Truncation is the body of TruncatePartition: the client's DeleteSegments, and the segments that
// the primary has resolved it to. If the partition was replaced or purged before the operation is
// applied, nothing is deleted.
//
//	size  field
//	   n  request     as on the wire
//	   8  group       of the partition; 0: none was found
//	   8  generation  of its last purge
//	   8  below       offset: segments that end below it go,
//	   8  until       µs, and whose last batch is no younger
type Truncation struct {
	schema.DeleteSegmentsRequest
	Group, Generation, Below, Until uint64
}

func (t Truncation) Append(b []byte) []byte {
	b = t.DeleteSegmentsRequest.Append(b)
	for _, n := range []uint64{t.Group, t.Generation, t.Below, t.Until} {
		b = le.AppendUint64(b, n)
	}
	return b
}

func decodeTruncation(body []byte) (Truncation, error) {
	req, err := schema.DecodeDeleteSegmentsRequest(body)
	if err != nil {
		return Truncation{}, err
	}
	r := stored.NewReader("truncation body", body)
	r.Bytes(uint64(len(req.Append(nil)))) // the request
	t := Truncation{DeleteSegmentsRequest: req, Group: r.Uint64(), Generation: r.Uint64(), Below: r.Uint64(), Until: r.Uint64()}
	return t, r.End()
}

// truncatePartition records that the oldest segments of a partition are deleted. Both bounds only grow,
// until a purge resets them.
func (m *Machine) truncatePartition(c call, req Truncation) result {
	s := &m.s
	t, code := s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	if !s.authorizer().allows(c.user, RuleDeleteTopic, t.Stream, t.ID) {
		return rejected(galgo.CodeUnauthorized)
	}
	if s.restore.has(t) {
		return rejected(CodeRestoring)
	}
	if s.isMirrored(t) {
		return rejected(galgo.CodeTopicMirrored)
	}
	if s.isProtected(t) {
		return rejected(galgo.CodeTopicProtected)
	}
	old, ok := s.catalog.Partition(t, req.PartitionID)
	if !ok {
		return rejected(galgo.CodePartitionNotFound)
	}
	s.revision++
	if old.Group != req.Group || old.PurgeGeneration != req.Generation || old.DeletedBelow >= req.Below && old.DeletedUntil >= req.Until {
		return result{}
	}
	p := *old
	p.DeletedBelow, p.DeletedUntil = max(p.DeletedBelow, req.Below), max(p.DeletedUntil, req.Until)
	cow.Set(&s.catalog.partitions, p.key(), &p)
	return result{changes: []Change{p.change(GroupTruncated)}}
}
