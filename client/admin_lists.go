package client

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// Connection is the connection of a client, in any protocol.
type Connection struct {
	Node        string    `json:"node"`
	ID          uint32    `json:"id"`        // unique at its node; 0 for HTTP
	Protocol    string    `json:"protocol"`  // iggy, kafka or http
	Transport   string    `json:"transport"` // tcp, quic, websocket or http
	Name        string    `json:"name"`      // Kafka's client.id, or the name and version of an SDK
	UserID      *uint32   `json:"user_id"`   // nil before the login
	User        string    `json:"user"`      // empty if the caller may not see it
	Address     string    `json:"address"`
	ConnectedAt time.Time `json:"connected_at"`
	Groups      []string  `json:"groups"`      // that it has joined over this connection, and the caller may see
	Memberships int       `json:"memberships"` // in groups of Iggy's protocol, one for each topic
}

// ReportingNode says whether a list includes the rows of a node.
type ReportingNode struct {
	Name     string `json:"name"`
	Answered bool   `json:"answered"`
	Disabled bool   `json:"disabled"` // the node keeps no audit records
}

// Connections lists the connections of the connected node or of all nodes. It needs the permission read_servers.
func (a Admin) Connections(ctx context.Context, allNodes bool) ([]Connection, []ReportingNode, error) {
	all, err := a.pages(ctx, "list connections", wire.CommandListConnections, pageRequest{AllNodes: allNodes})
	return all.Clients, all.Nodes, err
}

// AuditRecord is a record of the audit log.
type AuditRecord struct {
	Time    time.Time         `json:"time"`
	Node    string            `json:"node"`
	Action  string            `json:"action"`
	User    string            `json:"user"`
	Address string            `json:"address"`
	Outcome string            `json:"outcome"`          // done, refused or unknown
	Reason  string            `json:"reason,omitempty"` // of a refusal
	Details map[string]string `json:"details"`
}

// AuditRecords is [Admin.Audit] without a filter.
func (a Admin) AuditRecords(ctx context.Context, limit int) ([]AuditRecord, []ReportingNode, error) {
	all, err := a.Audit(ctx, AuditFilter{}, limit)
	return all.Records, all.Nodes, err
}

// WholeGroup is the consumer groups with one name, in all topics in which the caller may use them.
type WholeGroup struct {
	Name        string `json:"name"`
	Protocol    string `json:"protocol"` // iggy, kafka or mixed
	State       string `json:"state"`    // empty, stable or rebalancing
	MemberCount int    `json:"member_count"`
	Backlog
	Topics  []WholeGroupTopic  `json:"topics"`
	Members []WholeGroupMember `json:"members,omitzero"` // only from [Admin.Group]
}

// Backlog is what a group has not read.
type Backlog struct {
	Lag          *uint64   `json:"lag,omitempty"` // messages; nil if that is unknown
	OldestUnread time.Time `json:"oldest_unread,omitzero"`
	// AtMost says that Lag is an upper bound: counting costs too much, or a member has no commit yet.
	AtMost bool `json:"lag_at_most,omitempty"`
	// Partial says that Lag leaves out partitions in which the group has neither a commit nor a member.
	Partial bool `json:"lag_partial,omitempty"`
}

// WholeGroupTopic is a group in one topic.
type WholeGroupTopic struct {
	Name   string `json:"name"` // the full name
	Stream string `json:"stream"`
	Topic  string `json:"topic"`
	Backlog
	// A topic does not count towards the group's Backlog while it is being restored. If it was restored under another
	// name, it counts only once the group has joined or committed there.
	Restoring  bool                  `json:"restoring,omitempty"`
	UnusedCopy bool                  `json:"unused_copy,omitempty"`
	Partitions []WholeGroupPartition `json:"partitions,omitzero"` // only from [Admin.Group]
}

// WholeGroupPartition is a group in one partition.
type WholeGroupPartition struct {
	Partition uint32  `json:"partition"`
	Next      *uint64 `json:"next_offset,omitempty"` // nil if that is unknown
	End       *uint64 `json:"end_offset,omitempty"`
	Backlog
	NoCommit bool `json:"no_commit,omitempty"` // Kafka's clients choose where they start
}

// WholeGroupMember is a member of a group. Address and Node need the permission read_servers.
type WholeGroupMember struct {
	Protocol    string            `json:"protocol"`
	ClientID    string            `json:"client_id,omitempty"` // as [Connection.Name]
	Address     string            `json:"address,omitempty"`
	Node        string            `json:"node,omitempty"`
	Assignments []TopicAssignment `json:"assignments"`
}

// TopicAssignment is the partitions of a member in one topic.
type TopicAssignment struct {
	Topic      string   `json:"topic"`
	Partitions []uint32 `json:"partitions"`
}

// Groups lists the consumer groups by name, each with all its topics.
func (a Admin) Groups(ctx context.Context) ([]WholeGroup, error) {
	all, err := a.pages(ctx, "list groups", wire.CommandListWholeGroups, pageRequest{})
	return all.Groups, err
}

// Group returns a group with its members and partitions. If the caller may use no group with that name, the error has
// CodeConsumerGroupNameNotFound.
func (a Admin) Group(ctx context.Context, name string) (WholeGroup, error) {
	call := describe("get group", name)
	if err := checkName(call, name); err != nil {
		return WholeGroup{}, err
	}
	g, err := query(ctx, a.c, call, wire.CommandGetWholeGroup, jsonRequest{name}, decodeJSON[WholeGroup])
	return g, explainAdmin(err)
}

type jsonRequest struct{ value any }

func (r jsonRequest) Append(b []byte) []byte {
	text, _ := json.Marshal(r.value) // Strings and numbers always encode.
	return append(b, text...)
}

type pageRequest struct {
	AuditFilter
	Cursor    string `json:"cursor,omitempty"`
	Limit     int    `json:"limit,omitempty"`
	AllNodes  bool   `json:"all_nodes,omitempty"`
	Principal string `json:"principal,omitempty"`
}

// listPage is the response to a pageRequest. Each command fills one of the first five lists.
type listPage struct {
	ACLs         []ACL           `json:"acls"`
	Transactions []Transaction   `json:"transactions"`
	Clients      []Connection    `json:"clients"`
	Records      []AuditRecord   `json:"records"`
	Groups       []WholeGroup    `json:"groups"`
	Cursor       string          `json:"cursor"`
	Nodes        []ReportingNode `json:"nodes"`
	AuditCoverage
}

// pages reads a list to its end, or to the limit of the request. A node counts as having answered only if it did for every
// page.
func (a Admin) pages(ctx context.Context, call string, command wire.Command, r pageRequest) (all listPage, _ error) {
	for limit := r.Limit; ; {
		page, err := query(ctx, a.c, call, command, jsonRequest{r}, decodeJSON[listPage])
		if err != nil {
			return listPage{}, explainAdmin(err)
		}
		for i, n := range page.Nodes {
			if slices.ContainsFunc(all.Nodes, func(was ReportingNode) bool { return was.Name == n.Name && !was.Answered }) {
				page.Nodes[i].Answered = false
			}
		}
		all.Clients, all.Records, all.Groups = append(all.Clients, page.Clients...), append(all.Records, page.Records...), append(all.Groups, page.Groups...)
		all.Transactions, all.Nodes, r.Cursor = append(all.Transactions, page.Transactions...), page.Nodes, page.Cursor
		all.ACLs, all.AuditCoverage = append(all.ACLs, page.ACLs...), page.AuditCoverage
		rows := len(all.Clients) + len(all.Records) + len(all.Groups) + len(all.Transactions)
		if page.Cursor == "" || limit > 0 && rows >= limit {
			return all, nil
		}
		r.Limit = max(limit-rows, 0)
	}
}
