package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

// committing is an OffsetCommit request with all memory that it needs. A consumer sends one after the other, so its
// connection reuses that of a small request that has succeeded.
type committing struct {
	request
	query    kmsg.OffsetCommitRequest
	response kmsg.OffsetCommitResponse
	results  []kmsg.OffsetCommitResponseTopicPartition
	frame    []byte
	call     commitCall
	topics   checkedTopics[*metadata.Topic]
	seeks    bool // see isSeek
}

// newCommitting returns an empty request for a frame of a size.
func (c *connection) newCommitting(size int) *request {
	p := c.lastCommit
	if p == nil || size > smallFrame {
		p = new(committing)
		p.call.check = p.check
	}
	c.lastCommit = nil
	p.query = kmsg.OffsetCommitRequest{Topics: p.query.Topics[:0]}
	p.request = request{committing: p, body: &p.query}
	return &p.request
}

func offsetCommit(r *request, q *kmsg.OffsetCommitRequest) kmsg.Response {
	p, view := r.committing, r.conn.View()
	list := p.call.list[:0]
	for i := range q.Topics {
		t, code := p.findTopic(view, &q.Topics[i])
		for _, requested := range q.Topics[i].Partitions {
			c := commitIn(view, t, code, requested)
			if code == 0 && repeatsRestoredCommit(view, r.session.Actor, t, q.Group, requested) {
				c = commit{repeated: true}
			}
			list = append(list, c)
		}
	}
	p.call.list, p.call.fromOutside = list, isFromOutside(q.Generation, q.MemberID)
	err := p.call.run(r, q.Group)
	if p.call.fromOutside && (r.link.committedIn.enter(q.Group, r.conn.Begun()) || err == nil && p.seeks || err != nil && r.isSeekIn(view, q.Group, list)) {
		r.auditOffsets(q.Group, list, err, r.committed(q))
	}
	if err == nil && len(p.frame) <= smallFrame {
		r.link.lastCommit = p
	}
	return p.respond(list, err)
}

// findTopic is offsetTopic, and skips the checks that the topic has passed before.
func (p *committing) findTopic(view *metadata.View, q *kmsg.OffsetCommitRequestTopic) (*metadata.Topic, int16) {
	t, checked := p.topics.get(p.session, view, q.Topic, q.TopicID)
	if checked {
		return t, 0
	}
	t, code := p.offsetTopic(view, q.Topic, q.TopicID)
	if code == 0 && view.ACLsEnforced() { // Otherwise a check may report what it only tolerates.
		p.topics.add(q.Topic, q.TopicID, t)
	}
	return t, code
}

func (p *committing) check(h *groupHost) *kerr.Error {
	p.seeks = p.call.fromOutside && p.isSeek(p.call.list, h.GroupIn)
	return h.Group().MayCommit(&p.query)
}

func (p *committing) respond(list []commit, err *kerr.Error) kmsg.Response {
	results, topics := slices.Grow(p.results[:0], len(list)), p.response.Topics[:0]
	for i := range p.query.Topics {
		requested, first := &p.query.Topics[i], len(results)
		for j := range requested.Partitions {
			code := coordinator.Code(err)
			if err == nil {
				code = list[len(results)].code
			}
			results = append(results, kmsg.OffsetCommitResponseTopicPartition{Partition: requested.Partitions[j].Partition, ErrorCode: code})
		}
		topics = append(topics, kmsg.OffsetCommitResponseTopic{Topic: requested.Topic, TopicID: requested.TopicID, Partitions: results[first:]})
	}
	p.results, p.response = results, kmsg.OffsetCommitResponse{Topics: topics}
	return &p.response
}
