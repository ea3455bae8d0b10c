package kafka

import (
	"iter"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// sessionPartitionsMax limits the partitions in all fetch sessions of a node. Beyond it,
	// clients get no session and send full requests.
	sessionPartitionsMax = 1 << 17
	limitFetchSessions   = "kafka_fetch_session_partitions"
	fetchIDsFrom         = 13
)

// fetchSession is an incremental fetch session (KIP-227): requests and responses list only the
// partitions that changed. A connection has at most one, which ends with the connection; clients
// start a new session after any failure.
type fetchSession struct {
	id, epoch int32 // id 0: there is none
	byID      bool
	order     []*fetchPartition
	byName    map[partitionName]*fetchPartition
	counted   int // this session's part of dataState.sessionPartitions

	// These outlast a session, and work without one.
	ahead  fetchAhead
	shares shareSessions
}

// begin applies a request to the session, and returns the partitions in the order in which to read
// them.
func (s *fetchSession) begin(r *request, q *kmsg.FetchRequest) ([]*fetchPartition, *kerr.Error) {
	byID, data := q.Version >= fetchIDsFrom, r.server.data
	switch {
	case q.SessionEpoch <= 0:
		s.forget(data)
		s.id, s.byID, s.byName = 1+rand.Int32N(math.MaxInt32), byID, map[partitionName]*fetchPartition{}
	case s.id == 0 || q.SessionID != s.id:
		return nil, kerr.FetchSessionIDNotFound
	case q.SessionEpoch != s.epoch:
		return nil, kerr.InvalidFetchSessionEpoch
	case byID != s.byID:
		return nil, kerr.FetchSessionTopicIDError
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
	s.update(q)
	all := s.order
	longName := slices.ContainsFunc(q.Topics, func(t kmsg.FetchRequestTopic) bool { return len(t.Topic) > math.MaxUint8 })
	full := q.SessionEpoch >= 0 && !longName && !s.count(data, len(all))
	if full {
		r.server.broker.Limits().Refused(limitFetchSessions, slog.String("address", r.conn.Address))
	}
	if q.SessionEpoch < 0 || longName || full {
		s.forget(data)
		if q.SessionEpoch > 0 {
			return nil, kerr.FetchSessionIDNotFound
		}
	}
	return all, nil
}

func (s *fetchSession) update(q *kmsg.FetchRequest) {
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			name := partitionName{t.Topic, t.TopicID, p.Partition}
			w := s.byName[name]
			if w == nil {
				w = &fetchPartition{partitionName: name, reported: noOffsets}
				s.byName[name], s.order = w, append(s.order, w)
			}
			w.offset, w.bytes = p.FetchOffset, min(max(int(p.PartitionMaxBytes), 0), fetchBytesMax)
		}
	}
	for _, t := range q.ForgottenTopics {
		for _, index := range t.Partitions {
			delete(s.byName, partitionName{t.Topic, t.TopicID, index})
		}
	}
	if len(s.byName) < len(s.order) {
		s.order = slices.DeleteFunc(s.order, func(w *fetchPartition) bool { return s.byName[w.partitionName] == nil })
	}
}

// count records the session's new size, and reports whether that is within the node's limit.
func (s *fetchSession) count(data *dataState, partitions int) bool {
	more := partitions - s.counted
	s.counted = partitions
	return data.sessionPartitions.Add(int64(more)) <= sessionPartitionsMax || more <= 0
}

// end moves the partitions that returned records to the back, so that no partition starves. It
// returns the session id.
func (s *fetchSession) end(parts []fetched) int32 {
	if s.id == 0 {
		return 0
	}
	s.order = s.order[:0]
	for p := range servedLast(parts) {
		s.order = append(s.order, p.fetchPartition)
	}
	return s.id
}

// servedLast yields the partitions that have returned no records, and then the others.
func servedLast(parts []fetched) iter.Seq[*fetched] {
	return func(yield func(*fetched) bool) {
		for _, served := range []bool{false, true} {
			for i := range parts {
				if p := &parts[i]; (p.to > p.from) == served && !yield(p) {
					return
				}
			}
		}
	}
}

func (s *fetchSession) forget(data *dataState) {
	s.count(data, 0)
	*s = fetchSession{ahead: s.ahead, shares: s.shares}
}

// close is for the end of the connection.
func (s *fetchSession) close(data *dataState) {
	s.forget(data)
	s.ahead.logs.Drop()
	s.shares.close()
}
