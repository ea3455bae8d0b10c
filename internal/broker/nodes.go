package broker

import (
	"context"
	"encoding/json"
	"net/netip"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker/access"
	"galgo/internal/metadata/schema"
)

// Connections, loads, settings and some audit records are not replicated. The node that lists them requests a report from every node, and
// merges the reports.

// reportTimeout limits the wait for the reports of other nodes.
const reportTimeout = 2 * time.Second

// gathersMax limits the lists for which a node has the other nodes work at a time. Each makes them go through all their
// connections or records, and takes room in the queues that also carry forwarded writes.
const gathersMax = 4

// newTurns returns a channel with n values. Whoever has taken one may proceed, and puts it back afterwards.
func newTurns(n int) chan struct{} {
	turns := make(chan struct{}, n)
	for range n {
		turns <- struct{}{}
	}
	return turns
}

// reportRequest is the request for a report, as JSON. The requesting node has checked the user's permission.
type reportRequest struct {
	By          schema.Actor                 `json:"by"`
	Address     string                       `json:"address,omitempty"` // of the user's client
	Connections *adminapi.ConnectionsRequest `json:"connections,omitempty"`
	Audit       *adminapi.AuditRequest       `json:"audit,omitempty"`
	Load        bool                         `json:"load,omitempty"`
	Tolerated   bool                         `json:"tolerated,omitempty"`
	Backups     bool                         `json:"backups,omitempty"`
	FindSeries  uint64                       `json:"find_series,omitempty"`
	Requests    bool                         `json:"store_requests,omitempty"`
}

// report is the response, as JSON. A list has one row more than the page, if there are more.
type report struct {
	Connections   []reportedConnection    `json:"connections,omitempty"`
	Audit         []reportedRecord        `json:"audit,omitempty"`
	AuditDisabled bool                    `json:"audit_disabled,omitempty"`
	AuditSince    uint64                  `json:"audit_since,omitempty"` // µs; the start of the node, which counts while the metadata has no record
	Load          *Load                   `json:"load,omitempty"`
	Tolerated     []access.Tolerated      `json:"tolerated,omitempty"`
	HasTolerated  bool                    `json:"has_tolerated,omitempty"` // release 0.5.0 ignores a report without it
	Backups       *BackupSettings         `json:"backups,omitempty"`
	SeriesFailure string                  `json:"series_failure,omitempty"`
	Requests      *adminapi.StoreRequests `json:"store_requests,omitempty"`
	Borrowed      uint64                  `json:"borrowed_bytes,omitempty"`
}

// Report serves what another node has sent through Options.RequestReport. It returns nil for a malformed request.
func (b *Broker) Report(request []byte) []byte {
	var r reportRequest
	if json.Unmarshal(request, &r) != nil {
		return nil
	}
	response, _ := json.Marshal(b.report(&r)) // Its types always encode.
	return response
}

func nodeName(node backend.Backend) string {
	cluster := node.Cluster(netip.Addr{})
	return cluster.Nodes[cluster.Self].Name
}

func (b *Broker) report(r *reportRequest) (out report) {
	node := nodeName(b.backend)
	if r.Connections != nil {
		out.Connections = b.reportConnections(node, b.fetch.Access().From(b.backend.View(), access.HostOf(r.Address)), r.By, r.Connections)
	}
	if r.Audit != nil {
		out.Audit, out.AuditSince = b.reportAudit(r.Audit)
		out.AuditDisabled = !b.audit.Enabled()
	}
	if r.Tolerated {
		out.Tolerated, out.HasTolerated = b.tolerated(), true
	}
	if r.Load {
		out.Load = b.reportLoad()
	}
	if r.FindSeries != 0 && b.options.FindSeries != nil {
		if err := b.options.FindSeries(r.FindSeries, findSeriesTimeout); err != nil {
			out.SeriesFailure = err.Error()
		}
	}
	if r.Backups {
		out.Backups = new(backupSettingsOf(&b.options))
	}
	if r.Requests && b.options.StoreUse != nil {
		use := b.options.StoreUse()
		out.Requests, out.Borrowed = &use.Requests, use.Borrowed
	}
	return out
}

// gather returns the merged reports of this node and, with others, of the other nodes that respond in time. It needs no
// quorum. It returns CodeTransientNotAccepted if it has waited too long for other lists.
func (q *Query) gather(r reportRequest, others bool) (all report, nodes []adminapi.ReportingNode, _ galgo.Code) {
	r.By, r.Address = q.by.Actor, q.conn.Address
	cluster := q.conn.Cluster()
	if b := q.conn.broker; !others {
		cluster = backend.Membership{Nodes: cluster.Nodes[cluster.Self : cluster.Self+1]}
	} else {
		q.conn.link.Flush()
		if !b.clock.Wait(q.ctx, b.gathers, b.clock.Now().Add(2*reportTimeout)) {
			return all, nil, galgo.CodeTransientNotAccepted
		}
		defer func() { b.gathers <- struct{}{} }()
	}
	for i, one := range q.reports(&r, cluster, reportTimeout) {
		all.Connections, all.Audit = append(all.Connections, one.Connections...), append(all.Audit, one.Audit...)
		all.AuditSince = max(all.AuditSince, one.AuditSince)
		all.Tolerated = append(all.Tolerated, one.Tolerated...)
		nodes = append(nodes, adminapi.ReportingNode{Name: cluster.Nodes[i].Name, Answered: one.answered, Disabled: one.AuditDisabled})
	}
	return all, nodes, galgo.CodeOK
}

// nodeReport is empty unless the node has answered.
type nodeReport struct {
	report
	asked, answered bool // An unreachable node is not asked.
}

// reports returns that of each node of a membership, and waits up to timeout for the other nodes.
func (q *Query) reports(r *reportRequest, cluster backend.Membership, timeout time.Duration) []nodeReport {
	all := make([]nodeReport, len(cluster.Nodes))
	for i, response := range q.requestReports(r, cluster, timeout) {
		switch one := &all[i]; {
		case i == cluster.Self:
			*one = nodeReport{q.conn.broker.report(r), true, true}
		case response != nil:
			one.asked = true
			one.answered = len(response) > 0 && json.Unmarshal(<-response, &one.report) == nil
		}
	}
	return all
}

// requestReports sends a request to the other nodes that are reachable, and waits for them. The channel of a node then holds
// its response, if it has sent one.
func (q *Query) requestReports(r *reportRequest, cluster backend.Membership, timeout time.Duration) []chan []byte {
	send := q.conn.broker.options.RequestReport
	request, _ := json.Marshal(r) // Its types always encode.
	responses, pending := make([]chan []byte, len(cluster.Nodes)), []chan struct{}{}
	for i, n := range cluster.Nodes {
		if i == cluster.Self || n.Status == backend.NodeUnreachable || send == nil {
			continue
		}
		arrived := make(chan struct{})
		responses[i], pending = make(chan []byte, 1), append(pending, arrived)
		send(n.Replica, request, func(response []byte) {
			responses[i] <- response
			close(arrived)
		})
	}
	q.conn.link.Flush()
	clock := q.conn.broker.clock
	deadline := clock.Now().Add(timeout)
	for _, arrived := range pending {
		clock.Wait(context.WithoutCancel(q.ctx), arrived, deadline) // The other nodes work on, even if the client has left.
	}
	return responses
}
