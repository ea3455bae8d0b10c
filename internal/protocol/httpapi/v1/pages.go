package v1

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"iter"
	"net/http"
	"slices"

	"galgo/internal/api/topicname"
	"galgo/internal/broker"
)

const (
	pageDefault = 100
	pageMax     = 1000
)

// pageCursor is the last row of a page. It stays valid when rows are added or deleted.
type pageCursor struct {
	broker.Path
	Lag uint64 `json:",omitempty"` // or whatever else the list is ranked by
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
	byFullName := r.query.Get("sort") == "full_name"
	p, err := r.page(of, byFullName)
	if err != nil {
		return err
	}
	if byFullName {
		p.entries = firstByFullName(p.entries, p.after.Path, p.limit+1)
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

// firstByFullName returns the n topics that follow a cursor in the order of their names as people type them.
func firstByFullName(all iter.Seq[broker.Entry], after broker.Path, n int) iter.Seq[broker.Entry] {
	order := func(e broker.Entry, b broker.Path) int {
		a := e.Path()
		return cmp.Or(cmp.Compare(topicname.Unescaped(a.Stream, a.Topic), topicname.Unescaped(b.Stream, b.Topic)), cmp.Compare(a.Stream, b.Stream))
	}
	var first []broker.Entry
	for e := range all {
		if (after == broker.Path{} || order(e, after) > 0) && (len(first) < n || order(first[n-1], e.Path()) > 0) {
			at, _ := slices.BinarySearchFunc(first, e.Path(), order)
			first = slices.Insert(first[:min(len(first), n-1)], at, e)
		}
	}
	return slices.Values(first)
}

// ranking orders a list.
type ranking struct {
	of func(*broker.Query, broker.Entry) uint64
	// decays means that the ranks of idle entries fall with time. The cursor then falls with its row, because the rows of the
	// last page would soon be below it. It does not fall to 0, which would skip all entries that are still active.
	decays bool
}

// listRanked responds with one page, the highest rank first. It ranks every entry, but builds only the rows of the page.
func listRanked[T any](r *request, member string, of broker.Level, row func(*broker.Query, broker.Entry) T, rank ranking) error {
	p, err := r.page(of, true)
	if err != nil {
		return err
	}
	if rank.decays && p.after != (pageCursor{}) {
		for e := range p.entries {
			if e.Path() == p.after.Path {
				p.after.Lag = min(p.after.Lag, cmp.Or(rank.of(p.Query, e), p.after.Lag))
				break
			}
		}
	}
	top := highest(p.entries, p.after, p.limit+1, func(e broker.Entry) (uint64, func() T) {
		return rank.of(p.Query, e), func() T { return row(p.Query, e) }
	})
	return respondRanked(r, member, top, p.limit)
}

// ranked is an entry of a ranked list, whose row is built only if it is shown.
type ranked[T any] struct {
	place pageCursor
	row   func() T
}

// highest returns the n entries with the highest ranks after a cursor. The cursor's own entry is left out, even if its rank has fallen.
func highest[T any](all iter.Seq[broker.Entry], after pageCursor, n int, measure func(broker.Entry) (rank uint64, row func() T)) (top []ranked[T]) {
	for e := range all {
		rank, row := measure(e)
		place := pageCursor{e.Path(), rank}
		at, _ := slices.BinarySearchFunc(top, place, func(t ranked[T], c pageCursor) int { return byRank(t.place, c) })
		if at < n && (after == pageCursor{} || place.Path != after.Path && byRank(place, after) > 0) {
			top = slices.Insert(top[:min(len(top), n-1)], at, ranked[T]{place, row})
		}
	}
	return top
}

// respondRanked responds with the first entries of top. An entry beyond the limit shows that there is another page.
func respondRanked[T any](r *request, member string, top []ranked[T], limit int) error {
	rows := []T{}
	for _, t := range top[:min(len(top), limit)] {
		rows = append(rows, t.row())
	}
	if len(top) > limit {
		return r.JSON(http.StatusOK, map[string]any{member: rows, "cursor": top[limit-1].place})
	}
	return r.JSON(http.StatusOK, map[string]any{member: rows})
}

func byRank(a, b pageCursor) int {
	return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
}
