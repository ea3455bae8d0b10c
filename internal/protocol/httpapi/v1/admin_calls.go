package v1

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/protocol/httpapi"
)

// adminRoutes returns the routes that the rows of package adminapi name.
func (a *api) adminRoutes() (routes []httpapi.Route) {
	for _, call := range adminapi.All() {
		h := admin.HandlerOf(call)
		for _, pattern := range call.Routes {
			kind := broker.KindChange
			if strings.HasPrefix(pattern, http.MethodGet) {
				kind = broker.KindRead
			}
			route := a.route(pattern, kind, func(r *request) error { return r.serveAdminCall(h) })
			route.Needs = call.Needs
			routes = append(routes, route)
		}
	}
	return routes
}

func (r *request) serveAdminCall(h *admin.Handler) error {
	in := h.NewRequest()
	if err := r.readAdminRequest(in); err != nil {
		return err
	}
	if r.paramErr != nil {
		return r.paramErr
	}
	query := r.Query
	if h.NoQuorum {
		q := r.Conn.QueryNode(r.Context(), r.Session)
		defer q.Done()
		query = func() (*broker.Query, error) { return q, nil }
	}
	serve := func(c admin.Caller) (any, error) {
		result, err := h.Serve(c, in)
		if err != nil {
			return nil, err
		}
		return r.withRights(c.Query, in, result), nil
	}
	switch {
	case h.Bare:
		return r.serveBare(query, serve)
	case h.Accepted:
		return r.administer(query, http.StatusAccepted, h.Advice, serve)
	case h.HasResult:
		return r.administer(query, http.StatusOK, h.Advice, serve)
	}
	return r.administer(query, http.StatusNoContent, h.Advice, serve)
}

func (r *request) caller(q *broker.Query) admin.Caller {
	return admin.Caller{Query: q, Who: &r.Who, Lags: r.lags}
}

// serveBare serves a read whose refusals are only codes.
func (r *request) serveBare(query func() (*broker.Query, error), serve func(admin.Caller) (any, error)) error {
	q, err := query()
	if err != nil {
		return err
	}
	result, err := serve(r.caller(q))
	if code, coded := galgo.CodeOf(err); coded {
		err = r.Refusal(code)
	}
	if err != nil {
		return err
	}
	return r.JSON(http.StatusOK, result)
}

// administer serves a call whose refusals may have a text. next is the advice for a refusal that has no better one.
func (r *request) administer(query func() (*broker.Query, error), status int, next string, serve func(admin.Caller) (any, error)) error {
	run := func() ([]byte, error) {
		q, err := query()
		if err != nil {
			return nil, err
		}
		result, err := serve(r.caller(q))
		if err != nil {
			return nil, r.explain(err, next)
		}
		return json.Marshal(result)
	}
	var response []byte
	var err error
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		response, err = run()
	} else {
		response, err = r.RunOnce(run)
	}
	switch {
	case err != nil:
		return err
	case status == http.StatusNoContent:
		return r.NoContent()
	}
	return r.JSON(status, json.RawMessage(response))
}

func (r *request) explain(err error, next string) error {
	refusal, ok := errors.AsType[*galgo.Error](err)
	switch {
	case !ok || refusal.Code == galgo.CodeUnauthorized || refusal.Code == galgo.CodeTransientNotAccepted:
		return err
	case refusal.Detail == "":
		return httpapi.Coded(refusal.Code, "%s", refusal.Code.Text()).Advise(next)
	}
	e := httpapi.Coded(refusal.Code, "%s", refusal.Detail).Advise(next)
	e.Field = "" // The fields of the codes are those of other routes.
	return e
}
