package broker

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"
	"time"
)

// PageMax is the most rows that a PageRequest gets.
const PageMax = 1000

// PageRequest selects a part of a list. The binary protocol and the requests between nodes carry it as JSON.
type PageRequest struct {
	Contains string `json:"contains,omitempty"` // a text in the row, in any case
	After    Cursor `json:"cursor,omitempty"`
	Limit    int    `json:"limit,omitempty"` // 0: PageMax
}

func (r PageRequest) limit() int {
	if r.Limit < 1 {
		return PageMax
	}
	return min(r.Limit, PageMax)
}

// matcher returns the test of a row's texts. Its cost for a row does not depend on the length of Contains, which the client chooses.
func (r PageRequest) matcher() func(texts ...string) bool {
	wanted := strings.ToLower(r.Contains)
	return func(texts ...string) bool {
		return wanted == "" || slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), wanted) })
	}
}

// Cursor is the sort key of the last row of a page, so it stays valid when rows are added or deleted.
type Cursor string

func (c Cursor) MarshalText() ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(nil, []byte(c)), nil
}

func (c *Cursor) UnmarshalText(text []byte) error {
	key, err := base64.RawURLEncoding.AppendDecode(nil, text)
	*c = Cursor(key)
	return err
}

// firstAfter returns the n rows with the lowest keys above a cursor, in their order. It never returns nil, so that JSON
// shows an empty list.
func firstAfter[T any](rows []T, key func(T) Cursor, after Cursor, n int) []T {
	type keyed struct {
		key Cursor
		row T
	}
	var later []keyed
	for _, row := range rows {
		if k := key(row); k > after {
			later = append(later, keyed{k, row})
		}
	}
	slices.SortFunc(later, func(a, b keyed) int { return cmp.Compare(a.key, b.key) })
	first := []T{}
	for _, k := range later[:min(n, len(later))] {
		first = append(first, k.row)
	}
	return first
}

// pageOf returns the rows that r asks for, and the cursor of the next page unless this is the last.
func pageOf[T any](rows []T, key func(T) Cursor, r PageRequest) (page []T, next Cursor) {
	n := r.limit()
	page = firstAfter(rows, key, r.After, n+1)
	if len(page) <= n {
		return page, ""
	}
	return page[:n], key(page[n-1])
}

// Time is a time whose JSON has a fixed width, so that times sort as text.
type Time struct{ time.Time }

func (t Time) MarshalJSON() ([]byte, error) {
	return t.UTC().AppendFormat(nil, `"2006-01-02T15:04:05.000000Z"`), nil
}
