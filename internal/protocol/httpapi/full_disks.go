package httpapi

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// fullDeletionTimeout limits the wait for a deletion of messages on full disks. It is longer than an election.
const fullDeletionTimeout = 5 * time.Second

// whyDeletionMayWait names the full disks of a partition from which a change deletes messages, or returns "".
func whyDeletionMayWait(r *Request, op schema.Operation, fields schema.Body) string {
	if op != schema.OperationPurgeStream && op != schema.OperationPurgeTopic && op != schema.OperationDeleteSegments {
		return ""
	}
	switch f := fields.(type) {
	case schema.TopicRequest:
		return whyTopicFull(r, f.Stream, f.Topic)
	case schema.DeleteSegmentsRequest:
		return whyTopicFull(r, f.Stream, f.Topic)
	case schema.StreamRequest:
		return whyStreamFull(r, f.Stream)
	}
	return ""
}

func whyStreamFull(r *Request, stream galgo.Identifier) string {
	view := r.Conn.View()
	if s, ok := view.Stream(stream); ok {
		for t := range view.Topics(s) {
			if why := whyTopicFull(r, stream, galgo.NumericID(t.ID)); why != "" {
				return why
			}
		}
	}
	return ""
}

func whyTopicFull(r *Request, stream, topic galgo.Identifier) string {
	view := r.Conn.View()
	if e, code := broker.FindTopic(view, r.Session, stream, topic); code == galgo.CodeOK {
		for p := range view.Partitions(e.Topic) {
			if why := r.Conn.WhyFull(p.Group); why != "" {
				return why
			}
		}
	}
	return ""
}

// deleteOnFullDisks is ChangeBy with an early response that names the way out. The deletion is not refused, because it
// succeeds in each partition whose full replicas are not far behind, and may make room for the others.
func deleteOnFullDisks(r *Request, why string, run func(*broker.Session, broker.RequestID) metadata.Response) ([]byte, error) {
	original := r.Request
	ctx, cancel := context.WithTimeout(r.Context(), fullDeletionTimeout)
	defer cancel()
	r.Request = original.WithContext(ctx)
	payload, err := r.ChangeBy(run)
	r.Request = original
	if e := r.asError(err); e != nil && e.Code.Retriable() {
		e.Reason += "; " + why + ", and in a cluster a deletion needs a majority of replicas that have had room to catch up"
		return nil, e.Advise("the deletion may still succeed; if not, start any nodes that are down, delete a whole topic, remove other files or enlarge the disk; galgo cluster status names the partitions that wait")
	}
	return payload, err
}
