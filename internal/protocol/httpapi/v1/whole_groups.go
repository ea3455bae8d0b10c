package v1

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/protocol/httpapi"
)

func getWholeGroup(r *request) error {
	q, err := r.Query()
	if err != nil {
		return err
	}
	g, code := q.WholeGroup(r.lags, r.path.Group)
	if code != galgo.CodeOK {
		return r.wholeGroupRefusal(code)
	}
	return r.JSON(http.StatusOK, withRightsInTopics(q, g))
}

func (r *request) wholeGroupRefusal(code galgo.Code) error {
	if code == galgo.CodeConsumerGroupNameNotFound {
		return httpapi.Coded(code, "group %q does not exist, or the user lacks the permission read_topic on its topics (or a role with the group)", r.path.Group)
	}
	return r.Refusal(code)
}

type wholeSeek struct {
	To     *string  `json:"to"`
	Offset *uint64  `json:"offset"`
	Time   *string  `json:"time"`
	Clock  *string  `json:"clock"`
	Topics []string `json:"topics"`
	DryRun bool     `json:"dry_run"`
}

type topicMove struct {
	Topic string `json:"topic"`
	move
}

func seekWholeGroup(r *request) error {
	var in wholeSeek
	if err := r.decode(&in); err != nil {
		return err
	}
	return r.respondToSeek(in.DryRun, func() ([]byte, error) { return r.seekWhole(&in) })
}

func (r *request) seekWhole(in *wholeSeek) ([]byte, error) {
	plans, err := r.planWholeSeek(in)
	if err != nil {
		return nil, err
	}
	parts, moves := []broker.Entry{}, []topicMove{}
	for _, p := range plans {
		parts = append(parts, p.Entry)
		for _, m := range p.Moves {
			moves = append(moves, topicMove{p.FullName(), moveOf(m)})
		}
	}
	if !in.DryRun {
		if made, code := r.Conn.Seek(r.Context(), &r.Who, plans...); code != galgo.CodeOK {
			return nil, r.wholeSeekRefusal(code, moves[:made])
		}
	}
	return json.Marshal(map[string]any{"dry_run": in.DryRun, "member_count": broker.MemberCount(parts), "partitions": moves})
}

func (r *request) planWholeSeek(in *wholeSeek) (plans []broker.SeekPlan, err error) {
	to, clock := r.start("to", in.To, in.Offset, in.Time), r.clock(in.Clock)
	if to.Kind == 0 {
		r.refuse("to", "want one of to, offset and time")
	}
	if in.Topics != nil && len(in.Topics) == 0 {
		r.refuse("topics", "topics is empty; leave it out to move all")
	}
	if r.paramErr != nil {
		return nil, r.paramErr
	}
	q, err := r.Query()
	if err != nil {
		return nil, err
	}
	parts, code := q.GroupParts(r.path.Group)
	if code != galgo.CodeOK {
		return nil, r.wholeGroupRefusal(code)
	}
	chosen := map[string]bool{}
	// An unused copy is left out, because the seek would wait for its restore, and would make the lag there count.
	inUse := func(e broker.Entry) bool { return !r.Conn.View().IsUnusedCopy(e.Group) }
	onlyCopies := !slices.ContainsFunc(parts, inUse)
	for _, e := range parts {
		chosen[e.FullName()] = in.Topics == nil && (onlyCopies || inUse(e))
	}
	for _, name := range in.Topics {
		if _, ok := chosen[name]; !ok {
			return nil, httpapi.Invalid("topics", "group %q has no topic %.300q", r.path.Group, name).Advise("GET of the group shows its topics")
		}
		chosen[name] = true
	}
	for _, e := range parts {
		if !chosen[e.FullName()] {
			continue
		}
		plan, ids := broker.SeekPlan{Entry: e}, []uint32{}
		for id := range e.Topic.Partitions {
			ids = append(ids, id)
		}
		var err error
		plan.Moves, err = r.movesOf(q, e, ids, to, clock)
		if err != nil {
			return nil, err
		}
		plans = append(plans, plan)
	}
	return plans, nil
}

func (r *request) wholeSeekRefusal(code galgo.Code, made []topicMove) error {
	if code.Retriable() && len(made) > 0 {
		code = galgo.CodeTransientNotCommitted // CodeTransientNotAccepted would claim that nothing was done.
	}
	e, _ := errors.AsType[*httpapi.Error](r.seekRefusal(code, nil))
	switch code {
	case galgo.CodeInvalidOffset:
		e.Reason = fmt.Sprintf("a topic of group %q was purged during the seek, or it or the group was recreated", r.path.Group)
	case galgo.CodeConsumerGroupPartitionNotOwned:
		e.Reason = fmt.Sprintf("group %q has members, which would continue from their current offsets", r.path.Group)
	}
	if len(made) > 0 {
		last := made[len(made)-1]
		e.Reason += fmt.Sprintf("; the partitions up to and including %d of topic %s were moved, in the order of the topics' names", last.Partition, last.Topic)
	}
	return e
}
