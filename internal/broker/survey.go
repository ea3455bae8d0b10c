package broker

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
)

// surveyedSize is the memory for a topic in a survey, in bytes.
const surveyedSize = 256

// Survey tells a reader of many topics what has changed. While nothing has, its cost does not depend on the number of topics in the cluster.
func (q *Query) Survey(r adminapi.SurveyRequest) (adminapi.Survey, galgo.Code) {
	s := adminapi.Survey{Version: adminapi.SurveyVersion{Op: q.view.Op()}}
	assignments := q.hashAssignments(r.Group)
	for _, hash := range assignments { // order-free: a sum
		s.Version.Assignments += hash
	}
	if r.Known.Assignments == s.Version.Assignments && r.Known.Op >= q.view.PermissionsOp() && r.Known.Op <= q.view.Op() {
		return s, galgo.CodeOK
	}
	all := AccessibleTopics(q.view, q.by)
	if !q.Reserve(len(all) * surveyedSize) {
		return adminapi.Survey{}, galgo.CodeTransientNotAccepted
	}
	s.Topics = make([]adminapi.SurveyedTopic, 0, len(all))
	for _, e := range all {
		if q.view.Allows(q.by.Actor, metadata.RulePoll, e.Stream.ID, e.Topic.ID) {
			s.Topics = append(s.Topics, adminapi.SurveyedTopic{
				Name: e.FullName(), Partitions: e.Topic.Partitions, Restoring: q.view.IsRestoring(e.Topic), Assignment: assignments[[2]uint32{e.Stream.ID, e.Topic.ID}],
			})
		}
	}
	return s, galgo.CodeOK
}

// hashAssignments returns a hash of the session's assignment in the groups with a name, by the ids of stream and topic.
func (q *Query) hashAssignments(name string) map[[2]uint32]uint64 {
	hashes := map[[2]uint32]uint64{}
	var b []byte
	for g := range q.view.Memberships(q.by.Client) {
		m, isMember := g.Member(q.by.Client)
		if g.Name == name && isMember {
			b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b[:0], g.Stream), g.Topic)
			b = g.Assignment(m).Append(binary.LittleEndian.AppendUint32(b, g.ID))
			hashes[[2]uint32{g.Stream, g.Topic}] = xxh3.Hash(b) | 1
		}
	}
	return hashes
}
