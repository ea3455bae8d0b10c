package client

import (
	"context"
	"encoding/json"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/protocol/iggy/wire"
)

// ask makes an admin call. T is this package's form of Response.
func ask[T, Request, Response any](ctx context.Context, c *Client, name string, row adminapi.Typed[Request, Response], request Request) (none T, _ error) {
	command := wire.Command(row.Command)
	k := c.calls.newCall(name, command, jsonRequest{request})
	if row.NoRetry {
		k.rule = retryNever
	}
	a, err := c.do(ctx, k)
	if err != nil {
		return none, explainAdmin(err)
	}
	var r adminapi.Envelope[T]
	if row.Bare {
		err = json.Unmarshal(a.payload, &r.Result)
	} else {
		err = json.Unmarshal(a.payload, &r)
	}
	switch {
	case err != nil:
		return none, undecodable(name, command, err)
	case r.Code != galgo.CodeOK:
		return none, &Error{Call: name, Outcome: unknownIf(r.Code == galgo.CodeTransientNotCommitted), Err: galgo.Errorf(r.Code, "%s", r.Reason)}
	}
	return r.Result, nil
}

// tell makes an admin call that has no result.
func tell[Request any](ctx context.Context, c *Client, name string, row adminapi.Typed[Request, adminapi.None], request Request) error {
	_, err := ask[adminapi.None](ctx, c, name, row, request)
	return err
}

type jsonRequest struct{ value any }

func (r jsonRequest) Append(b []byte) []byte {
	text, _ := json.Marshal(r.value) // Strings and numbers always encode.
	return append(b, text...)
}

// listPage is the response to a request for a page. Each call fills one of the lists before the cursor.
type listPage struct {
	ACLs         []ACL           `json:"acls"`
	Transactions []Transaction   `json:"transactions"`
	Clients      []Connection    `json:"clients"`
	Records      []AuditRecord   `json:"records"`
	Groups       []WholeGroup    `json:"groups"`
	Subjects     []Subject       `json:"subjects"`
	Versions     []SchemaVersion `json:"versions"`
	Queues       []QueueInfo     `json:"queues"`
	Cursor       adminapi.Cursor `json:"cursor"`
	Nodes        []ReportingNode `json:"nodes"`
	AuditCoverage
}

// pages reads a list to its end, or to the limit of the request. A node counts as having answered only if it did for every
// page. r points into the request.
func pages[Request, Response any](ctx context.Context, c *Client, name string, row adminapi.Typed[Request, Response], request *Request, r *adminapi.PageRequest) (all listPage, _ error) {
	for limit := r.Limit; ; {
		page, err := ask[listPage](ctx, c, name, row, *request)
		if err != nil {
			return listPage{}, err
		}
		for i, n := range page.Nodes {
			if slices.ContainsFunc(all.Nodes, func(was ReportingNode) bool { return was.Name == n.Name && !was.Answered }) {
				page.Nodes[i].Answered = false
			}
		}
		all.Clients, all.Records, all.Groups = append(all.Clients, page.Clients...), append(all.Records, page.Records...), append(all.Groups, page.Groups...)
		all.Transactions, all.Nodes, r.After = append(all.Transactions, page.Transactions...), page.Nodes, page.Cursor
		all.ACLs, all.AuditCoverage = append(all.ACLs, page.ACLs...), page.AuditCoverage
		all.Subjects, all.Versions = append(all.Subjects, page.Subjects...), append(all.Versions, page.Versions...)
		all.Queues = append(all.Queues, page.Queues...)
		rows := len(all.Clients) + len(all.Records) + len(all.Groups) + len(all.Transactions)
		if page.Cursor == "" || limit > 0 && rows >= limit {
			return all, nil
		}
		r.Limit = max(limit-rows, 0)
	}
}
