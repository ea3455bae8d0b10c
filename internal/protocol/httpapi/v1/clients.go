package v1

import (
	"net/http"
	"time"

	"galgo"
	"galgo/internal/broker"
)

func getClients(r *request) error {
	return respondWithNodePage(r, pageMax, func(q *broker.Query, p broker.PageRequest) (broker.ConnectionPage, galgo.Code) {
		return q.Connections(broker.ConnectionsRequest{PageRequest: p, AllNodes: true})
	})
}

func getAudit(r *request) error {
	moment := func(name string) time.Time {
		if text, given := r.value(name); given {
			return time.UnixMicro(int64(r.time(name, text)))
		}
		return time.Time{}
	}
	filter := broker.AuditRequest{
		User: r.name("user"), TargetUser: r.name("target_user"), Stream: r.path.Stream, Topic: r.path.Topic, Group: r.path.Group,
		Since: moment("since"), Until: moment("until"),
	}
	if !filter.Until.IsZero() && !filter.Since.Before(filter.Until) {
		r.refuse("until", "until is not later than since, so no record can match")
	}
	return respondWithNodePage(r, broker.AuditPageMax, func(q *broker.Query, p broker.PageRequest) (broker.AuditPage, galgo.Code) {
		filter.PageRequest = p
		return q.AuditRecords(filter)
	})
}

// respondWithNodePage is respondWithPage for what the nodes have in memory, which needs no quorum.
func respondWithNodePage[T any](r *request, most uint64, read func(*broker.Query, broker.PageRequest) (T, galgo.Code)) error {
	q := r.Conn.QueryNode(r.Context(), r.Session)
	defer q.Done()
	return respondWithPage(r, most, func() (*broker.Query, error) { return q, nil }, read)
}

// respondWithPage serves a list that the broker divides into pages, of at most this many rows.
func respondWithPage[T any](r *request, most uint64, query func() (*broker.Query, error), read func(*broker.Query, broker.PageRequest) (T, galgo.Code)) error {
	p := broker.PageRequest{Contains: r.query.Get("q"), Limit: int(r.number("limit", pageDefault, 1, most))}
	if p.After.UnmarshalText([]byte(r.query.Get("cursor"))) != nil {
		r.refuse("cursor", "the cursor does not come from a listing")
	}
	if r.paramErr != nil {
		return r.paramErr
	}
	q, err := query()
	if err != nil {
		return err
	}
	page, code := read(q, p)
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	return r.JSON(http.StatusOK, page)
}
