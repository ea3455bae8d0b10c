package node

import (
	"bytes"
	"encoding/json"

	"galgo/internal/cluster/peer"
	"galgo/internal/vsr/membership"
)

// requestReport implements broker.Options.RequestReport. A single node has no other node to call it for.
func (c *cluster) requestReport(replica membership.NodeID, request []byte, done func([]byte)) {
	c.links.Call(replica, peer.Control, peer.SubjectReport, nil, request, func(response []byte, _ error) { done(bytes.Clone(response)) })
}

// serveReport responds to another node's requestReport or problemsRequest.
func (c *cluster) serveReport(request []byte, respond func([]byte)) {
	if string(request) == problemsRequest {
		go func() {
			response, _ := json.Marshal(c.node.problems.Load().ownReport()) // No report is null.
			respond(response)
		}()
		return
	}
	b := c.broker.Load()
	if b == nil {
		respond(nil)
		return
	}
	request = bytes.Clone(request)
	go func() { respond(b.Report(request)) }() // A long list must not hold up the connection.
}
