package kafka

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/share"
)

const limitShareSessions = "kafka_share_sessions"

// shareSessions are the share sessions of a connection, and end with it. Requests use them one at a time.
type shareSessions map[shareSessionKey]*shareSession

type shareSessionKey struct {
	group, member string
	user          schema.Actor
}

// shareSession has the partitions from which a member fetches at this node, and holds its leases.
type shareSession struct {
	shareSessionKey
	server  *Server
	holder  uint64
	epoch   int32 // of the next request
	charged int   // to dataState.shareSessions

	partitions []*sharePartition
	byName     map[partitionName]*sharePartition
	// sources are those of the wanted partitions without an error, as of the op resolvedAt of the metadata.
	sources    []dispatch.Source
	resolvedAt uint64 // 0 makes the next request look them up
}

// sharePartition is a partition that a session wants, or in which it may still have leases.
type sharePartition struct {
	partitionName
	wanted  bool
	topic   *metadata.Topic
	source  dispatch.Source // the last that was found
	failure apiError        // of the last lookup

	leased uint64 // at most: a lease that runs out is not subtracted
	epoch  uint64 // of the queue, at the last take

	// A read gets whole batches, so these foresee the next one better than the number of its messages does.
	readBytes, batchRecords int
}

// begin returns the session of a request, which it opens at the epoch 0.
func (all *shareSessions) begin(r *request, key shareSessionKey, epoch int32) (*shareSession, apiError) {
	s := (*all)[key]
	switch {
	case epoch == 0 && s == nil:
		s = &shareSession{shareSessionKey: key, server: r.server, holder: r.server.broker.Dispatch().NewHolder(), byName: map[partitionName]*sharePartition{}}
		if *all == nil {
			*all = shareSessions{}
		}
		(*all)[key] = s
	case epoch == 0: // As in Kafka, the member keeps its leases.
		for _, p := range s.partitions {
			s.want(p, false)
		}
	case s == nil:
		return nil, newAPIError(kerr.ShareSessionNotFound, "the member has no session on this connection; open one with the epoch 0")
	case epoch != s.epoch && epoch != leavingEpoch:
		return nil, newAPIError(kerr.InvalidShareSessionEpoch, "the epoch of the session is %d, want %d", epoch, s.epoch)
	}
	s.epoch = epoch%math.MaxInt32 + 1
	return s, apiError{}
}

// end removes a session, and releases its messages.
func (all *shareSessions) end(s *shareSession) {
	for _, p := range s.partitions {
		if p.leased > 0 {
			s.server.broker.Dispatch().Post(p.source, queue.Step{Action: queue.Disconnect, Holder: s.holder})
		}
	}
	s.server.data.shareSessions.Add(s.user, -s.charged)
	delete(*all, s.shareSessionKey)
}

func (all *shareSessions) close() {
	for _, s := range *all {
		all.end(s)
	}
}

// partition finds or adds a partition.
func (s *shareSession) partition(name partitionName) *sharePartition {
	p := s.byName[name]
	if p == nil {
		p = &sharePartition{partitionName: name, readBytes: largeBatch}
		s.byName[name], s.partitions, s.resolvedAt = p, append(s.partitions, p), 0
	}
	return p
}

func (s *shareSession) want(p *sharePartition, wanted bool) {
	if p.wanted != wanted {
		p.wanted, s.resolvedAt = wanted, 0
	}
}

// charge reports whether the session is within the limit of its user.
func (s *shareSession) charge() bool {
	entries := share.OwnEntries + len(s.partitions)
	if entries != s.charged && !s.server.data.shareSessions.Add(s.user, entries-s.charged) {
		return false
	}
	s.charged = entries
	return true
}

// resolve looks up the partitions if they or the metadata have changed, and drops those that the session is done with. It returns
// the wanted ones that have an error.
func (s *shareSession) resolve(r *request) (failed []*sharePartition) {
	op := r.conn.View().Op()
	if op == s.resolvedAt {
		return nil
	}
	s.sources, s.resolvedAt = nil, op
	for _, p := range s.partitions {
		if p.failure = p.resolve(r, s.group); p.failure.failed() {
			s.resolvedAt = 0
		}
		switch {
		case p.wanted && p.failure.failed():
			failed = append(failed, p)
		case p.wanted:
			s.sources = append(s.sources, p.source)
		case p.leased == 0 || p.failure.code == kerr.UnknownTopicID.Code:
			delete(s.byName, p.partitionName)
		}
	}
	if len(s.byName) < len(s.partitions) { // New ones, because the old ones would keep memory that is no longer charged.
		s.partitions = slices.Clone(slices.DeleteFunc(s.partitions, func(p *sharePartition) bool { return s.byName[p.partitionName] == nil }))
		s.byName = make(map[partitionName]*sharePartition, len(s.partitions))
		for _, p := range s.partitions {
			s.byName[p.partitionName] = p
		}
	}
	return failed
}

// resolve uses only codes that Java's consumer expects for a partition.
func (p *sharePartition) resolve(r *request, group string) apiError {
	e, code := r.topic("", p.id)
	if code != 0 {
		return apiError{code: code}
	}
	source, found := findSource(r.conn.View(), e.Topic, p.index, group)
	if !found && r.refresh() { // The coordinator may have just created the queue.
		source, found = findSource(r.conn.View(), e.Topic, p.index, group)
	}
	switch err := r.conn.View().AuthorizeQueue(r.session.Actor, policy.ACLRead, e.Topic, group); {
	case err != nil:
		return apiError{r.code(galgo.CodeUnauthorized), new(detailOf(err))}
	case r.conn.View().IsRestoring(e.Topic):
		return apiError{code: r.code(galgo.CodeTransientNotAccepted)}
	case !found:
		return apiError{code: r.code(galgo.CodePartitionNotFound)}
	}
	p.topic, p.source = e.Topic, source
	return apiError{}
}

func findSource(view *metadata.View, t *metadata.Topic, index int32, group string) (s dispatch.Source, found bool) {
	if s.Partition, found = partitionIn(view, t, index); found {
		s.Queue, found = view.Queues().Get(t.Stream, t.ID, group)
	}
	return s, found
}
