package v1

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/position"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// lagTime limits how long a request measures lag. An unreadable partition must not block the page
// that would show why.
const lagTime = 5 * time.Second

type group struct {
	Stream      string `json:"stream"`
	StreamID    uint32 `json:"stream_id"`
	Topic       string `json:"topic"`
	TopicID     uint32 `json:"topic_id"`
	ID          uint32 `json:"id"`
	Name        string `json:"name"`
	MemberCount int    `json:"member_count"`
	adminapi.Backlog
	NoCommit   int                            `json:"partitions_without_commit,omitempty"`
	Abandoned  bool                           `json:"abandoned,omitempty"`
	Members    []member                       `json:"members,omitzero"`
	Partitions []adminapi.WholeGroupPartition `json:"partitions,omitzero"`
	Can        rights                         `json:"can"`
}

type member struct {
	ID         uint32   `json:"id"`
	Partitions []uint32 `json:"partitions"`
	Node       string   `json:"node,omitempty"`
	Address    string   `json:"address,omitempty"`
	Kafka      *string  `json:"kafka_client_id,omitempty"`
}

func groupRow(q *broker.Query, e broker.Entry, l groups.Lag) group {
	return group{
		Stream: e.Stream.Name, StreamID: e.Stream.ID, Topic: e.Topic.Name, TopicID: e.Topic.ID, ID: e.Group.ID, Name: e.Group.Name,
		MemberCount: e.Group.MemberCount(), Backlog: q.ReportLag(&l),
		NoCommit: l.NoCommit, Abandoned: q.IsAbandoned(e),
		Can: groupRights(q, e),
	}
}

func listGroups(r *request) error {
	ctx, cancel := context.WithTimeout(r.Context(), lagTime)
	defer cancel()
	if r.query.Get("sort") != "lag" {
		return list(r, "groups", broker.LevelGroup, func(q *broker.Query, e broker.Entry) group { return groupRow(q, e, q.Lag(ctx, r.lags, e)) })
	}
	p, err := r.page(broker.LevelGroup, true)
	if err != nil {
		return err
	}
	return respondRanked(r, "groups", r.furthestBehind(ctx, p.Query, p.entries, p.after, p.limit+1), p.limit)
}

// furthestBehind returns the n groups with the most lag, of those that rank after a cursor.
func (a *api) furthestBehind(ctx context.Context, q *broker.Query, all iter.Seq[broker.Entry], after pageCursor, n int) []ranked[group] {
	return highest(all, after, n, func(e broker.Entry) (uint64, func() group) {
		l := q.Lag(ctx, a.lags, e)
		return l.Messages, func() group { return groupRow(q, e, l) }
	})
}

func getGroup(r *request) error {
	q, e, err := r.find()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), lagTime)
	defer cancel()
	l, nodes := q.Lag(ctx, r.lags, e), r.Conn.Cluster().Nodes
	g := groupRow(q, e, l)
	g.Members, g.Partitions = []member{}, q.ReportPartitions(&l)
	for _, m := range e.Group.Members {
		out := member{ID: m.ID, Partitions: append([]uint32{}, m.Partitions...)}
		slices.Sort(out.Partitions)
		if replica, address, ok := q.LocateMember(&m); ok {
			out.Node, out.Address = nodes[nodeIndex(nodes, replica)].Name, address
		}
		g.Members = append(g.Members, out)
	}
	for i, m := range e.Group.Subscribers() {
		out := member{ID: e.Group.SubscriberID(i), Partitions: append([]uint32{}, m.Partitions...), Kafka: &m.Client}
		if q.May(metadata.RuleServerInfo, broker.Entry{}) {
			out.Address = m.Address
		}
		g.Members = append(g.Members, out)
	}
	return r.JSON(http.StatusOK, g)
}

func createGroup(r *request) error {
	var in named
	if err := r.decode(&in); err != nil {
		return err
	}
	return r.create("group", in.Name, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{
		Stream: galgo.NamedID(r.path.Stream), Topic: galgo.NamedID(r.path.Topic), Name: in.Name,
	})
}

type seek struct {
	To         *string   `json:"to"`
	Offset     *uint64   `json:"offset"`
	Time       *string   `json:"time"`
	Clock      *string   `json:"clock"`
	Partitions []*uint32 `json:"partitions"` // pointers, because the decoder would turn null into 0
	DryRun     bool      `json:"dry_run"`
}

type move struct {
	Partition uint32  `json:"partition"`
	From      uint64  `json:"from_offset"`
	To        uint64  `json:"to_offset"`
	Repeated  uint64  `json:"repeated"`
	Skipped   uint64  `json:"skipped"`
	AtMost    bool    `json:"at_most,omitempty"`
	Other     *uint64 `json:"other_clock_offset,omitempty"`
}

func moveOf(m groups.Move) move {
	return move{m.Partition, m.From, m.To, m.Repeated.Messages, m.Skipped.Messages, m.Repeated.AtMost || m.Skipped.AtMost, optional(m.ByServerClock, m.ByServerClock != m.To)}
}

// clock returns the clock by which a time is searched.
func (r *request) clock(name *string) position.Clock {
	clock := position.ProducerClock
	if name != nil {
		if err := clock.Set(*name); err != nil {
			r.refuse("clock", "clock is %.40q, %v", *name, err)
		}
	}
	return clock
}

func seekGroup(r *request) error {
	var in seek
	if err := r.decode(&in); err != nil {
		return err
	}
	return r.respondToSeek(in.DryRun, func() ([]byte, error) { return r.seek(&in) })
}

func (r *request) respondToSeek(dryRun bool, run func() ([]byte, error)) error {
	var response []byte
	var err error
	if dryRun {
		response, err = run()
	} else {
		response, err = r.RunOnce(run) // a retried seek to the end would skip the messages that arrived in between
	}
	if err != nil {
		return err
	}
	return r.JSON(http.StatusOK, json.RawMessage(response))
}

func (r *request) seek(in *seek) ([]byte, error) {
	e, moves, err := r.planSeek(in)
	if err != nil {
		return nil, err
	}
	if !in.DryRun {
		if made, code := r.Conn.Seek(r.Context(), &r.Who, broker.SeekPlan{Entry: e, Moves: moves}); code != galgo.CodeOK {
			return nil, r.seekRefusal(code, moves[:made])
		}
	}
	out := []move{}
	for _, m := range moves {
		out = append(out, moveOf(m))
	}
	return json.Marshal(map[string]any{"dry_run": in.DryRun, "member_count": e.Group.MemberCount(), "partitions": out})
}

func (r *request) planSeek(in *seek) (e broker.Entry, moves []groups.Move, err error) {
	to, clock := r.start("to", in.To, in.Offset, in.Time), r.clock(in.Clock)
	if to.Kind == 0 {
		r.refuse("to", "want one of to, offset and time")
	}
	ids := r.seekPartitions(in.Partitions)
	if r.paramErr != nil {
		return e, nil, r.paramErr
	}
	q, e, err := r.find()
	if err != nil {
		return e, nil, err
	}
	if in.Partitions == nil {
		for id := range e.Topic.Partitions {
			ids = append(ids, id)
		}
	} else if last := ids[len(ids)-1]; last >= e.Topic.Partitions {
		r.SetPathValue("partition", fmt.Sprint(last)) // for the error response
	}
	moves, err = r.movesOf(q, e, ids, to, clock)
	return e, moves, err
}

func (r *request) movesOf(q *broker.Query, e broker.Entry, ids []uint32, to galgo.PollingStrategy, clock position.Clock) (moves []groups.Move, err error) {
	err = r.Refusal(r.Try(func() (code galgo.Code) {
		moves, code = q.PlanSeek(e, ids, to, clock)
		return code
	}))
	if err != nil && !q.MaySeek(e) {
		err = refuseOnGroup(policy.ACLRead, e)
	}
	return moves, err
}

// seekPartitions returns the partitions sorted and without duplicates.
func (r *request) seekPartitions(given []*uint32) (ids []uint32) {
	if given != nil && len(given) == 0 {
		r.refuse("partitions", "partitions is empty; leave it out to move all")
	}
	for _, id := range given {
		if id == nil {
			r.refuse("partitions", "partitions has a null, want numbers")
			return nil
		}
		ids = append(ids, *id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (r *request) seekRefusal(code galgo.Code, made []groups.Move) error {
	if code.Retriable() && len(made) > 0 {
		code = galgo.CodeTransientNotCommitted // CodeTransientNotAccepted would claim that nothing was done
	}
	e, _ := errors.AsType[*httpapi.Error](r.Refusal(code))
	switch code {
	case galgo.CodeTransientNotCommitted:
		e.Advise("seek again")
	case galgo.CodeInvalidOffset:
		e = httpapi.Refuse(http.StatusConflict, "topic %q was purged during the seek, or it or group %q was recreated", r.path.Topic, r.path.Group)
		e.CodeName, e.Next = "changed_meanwhile", "check the group, and seek again"
	case galgo.CodeConsumerGroupPartitionNotOwned:
		e = httpapi.Refuse(http.StatusConflict, "group %q of topic %q has members, which would continue from their current offsets", r.path.Group, r.path.Topic)
		e.CodeName, e.Next = "group_has_members", "stop them and seek again; GET of the group shows them"
	}
	if len(made) > 0 {
		e.Reason += fmt.Sprintf("; the partitions up to and including %d were moved", made[len(made)-1].Partition)
	}
	return e
}
