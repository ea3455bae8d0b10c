package adminapi

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"
)

// PageMax is the most rows that a PageRequest gets.
const PageMax = 1000

// PageRequest selects a part of a list. The binary protocol and the requests between nodes carry it as JSON.
type PageRequest struct {
	Contains string `json:"contains,omitempty"` // a text in the row, in any case
	After    Cursor `json:"cursor,omitempty"`
	Limit    int    `json:"limit,omitempty"` // 0: PageMax
}

// Rows returns the most rows of the page.
func (r PageRequest) Rows() int {
	if r.Limit < 1 {
		return PageMax
	}
	return min(r.Limit, PageMax)
}

// Matcher returns the test of a row's texts. Its cost for a row does not depend on the length of Contains, which the client chooses.
func (r PageRequest) Matcher() func(texts ...string) bool {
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

// FirstAfter returns the n rows with the lowest keys above a cursor, in their order. It never returns nil, so that JSON
// shows an empty list.
func FirstAfter[T any](rows []T, key func(T) Cursor, after Cursor, n int) []T {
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

// PageOf returns the rows that r asks for, and the cursor of the next page unless this is the last.
func PageOf[T any](rows []T, key func(T) Cursor, r PageRequest) (page []T, next Cursor) {
	n := r.Rows()
	page = FirstAfter(rows, key, r.After, n+1)
	if len(page) <= n {
		return page, ""
	}
	return page[:n], key(page[n-1])
}

// ReportingNode says whether a list includes the rows of a node.
//
//client:copy
type ReportingNode struct {
	Name     string `json:"name"`
	Answered bool   `json:"answered"`
	Disabled bool   `json:"disabled,omitempty" client:"disabled"` // the node keeps no audit records
}
