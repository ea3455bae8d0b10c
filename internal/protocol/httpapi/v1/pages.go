package v1

import (
	"encoding/base64"
	"encoding/json"
	"iter"
	"net/http"

	"galgo/internal/broker"
)

const (
	pageDefault = 100
	pageMax     = 1000
)

// pageCursor is the last row of a page. It stays valid when rows are added or deleted.
type pageCursor struct {
	broker.Path
	Lag uint64 `json:",omitempty"`
}

func (c pageCursor) MarshalText() ([]byte, error) {
	text, err := json.Marshal(plainCursor(c))
	return base64.RawURLEncoding.AppendEncode(nil, text), err
}

type plainCursor pageCursor

// page is a request for a part of a list.
type page struct {
	*broker.Query
	entries iter.Seq[broker.Entry]
	limit   int
	after   pageCursor
}

// page starts a listing. If whole is set, the listing includes the entries before the cursor.
func (r *request) page(of broker.Level, whole bool) (p page, err error) {
	p.limit = int(r.number("limit", pageDefault, 1, pageMax))
	if cursor := r.query.Get("cursor"); cursor != "" {
		if text, err := base64.RawURLEncoding.DecodeString(cursor); err != nil || json.Unmarshal(text, (*plainCursor)(&p.after)) != nil {
			r.refuse("cursor", "the cursor does not come from a listing")
		}
	}
	if r.paramErr != nil {
		return p, r.paramErr
	}
	p.Query, err = r.Query()
	if err != nil {
		return p, err
	}
	l := broker.Listing{Of: of, In: r.path, Contains: r.query.Get("q"), Page: p.limit}
	if !whole {
		l.After = p.after.Path
	}
	entries, code := p.List(l)
	p.entries = entries
	return p, r.Refusal(code)
}

// list responds with one page, sorted by name.
func list[T any](r *request, member string, of broker.Level, row func(*broker.Query, broker.Entry) T) error {
	p, err := r.page(of, false)
	if err != nil {
		return err
	}
	rows := []T{}
	for e := range p.entries {
		if len(rows) == p.limit {
			return r.JSON(http.StatusOK, map[string]any{member: rows, "cursor": p.after})
		}
		rows, p.after.Path = append(rows, row(p.Query, e)), e.Path()
	}
	return r.JSON(http.StatusOK, map[string]any{member: rows})
}
