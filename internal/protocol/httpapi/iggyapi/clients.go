package iggyapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/httpapi"
)

type client struct {
	ID          uint32  `json:"client_id"`
	UserID      *uint32 `json:"user_id"`
	Address     string  `json:"address"`
	Transport   string  `json:"transport"`
	GroupsCount int     `json:"consumer_groups_count"`
}

type clientDetails struct {
	client
	Groups []membership `json:"consumer_groups"`
}

type membership struct {
	StreamID    uint32 `json:"stream_id"`
	TopicID     uint32 `json:"topic_id"`
	GroupID     uint32 `json:"group_id"`
	JavaGroupID uint32 `json:"consumer_group_id"`
}

// transports has the names that the SDKs use for the transport numbers of the binary protocol.
var transports = map[broker.Transport]string{
	broker.TransportTCP: "TCP", broker.TransportQUIC: "QUIC", broker.TransportHTTP: "HTTP", broker.TransportWebSocket: "WebSocket",
}

func clientOf(c broker.Client) client {
	out := client{ID: c.ID, Address: c.Address, Transport: transports[c.Transport], GroupsCount: len(c.Groups)}
	if c.SignedIn {
		out.UserID = &c.User
	}
	return out
}

func clientDetailsOf(c broker.Client) clientDetails {
	return clientDetails{clientOf(c), each(c.Groups, func(m groups.ID) membership { return membership{m.Stream, m.Topic, m.Group, m.Group} })}
}

func listClients(r *httpapi.Request) error {
	return respondFromNode(paramsOf(r), func(all []broker.Client) []client { return each(all, clientOf) }, (*broker.Query).Clients)
}

func getClient(r *httpapi.Request) error {
	p := paramsOf(r)
	id := p.pathNumber("client")
	return respondFromNode(p, clientDetailsOf, func(q *broker.Query) (broker.Client, galgo.Code) { return q.Client(id) })
}
