package broker

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
)

// feedPageMax bounds a page of metadata changes, in bytes.
const feedPageMax = 2 << 20

// MetadataChanges returns a page of the recent changes of the metadata, or of its current state. The query must be valid.
func (q *Query) MetadataChanges(query feed.Query) (feed.Page, galgo.Code) {
	if !q.allows(metadata.RuleManageServer, 0, 0) {
		return feed.Page{}, galgo.CodeUnauthorized
	}
	b := q.conn.broker
	page := b.backend.Feed().Read(query, int(min(feedPageMax, b.options.ResponseMax/2)))
	if !q.Reserve(page.Size) {
		return feed.Page{}, galgo.CodeTransientNotAccepted
	}
	page.Defaults = feed.Defaults{Replicas: q.conn.broker.ReplicaRules().Default(), StreamOptions: q.conn.broker.StreamOptions()}
	return page, galgo.CodeOK
}
