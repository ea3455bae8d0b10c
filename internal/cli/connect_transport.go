package cli

import "galgo/client"

// The names of the transports, as on the command line of Apache Iggy.
const (
	transportTCP       = "tcp"
	transportQUIC      = "quic"
	transportWebSocket = "ws"
)

var transportNames = map[client.Transport]string{client.TCP: transportTCP, client.QUIC: transportQUIC, client.WebSocket: transportWebSocket}

func parseTransport(name string) (client.Transport, error) {
	switch name {
	case transportTCP, "":
		return client.TCP, nil
	case transportQUIC:
		return client.QUIC, nil
	case transportWebSocket, "websocket":
		return client.WebSocket, nil
	}
	return client.TCP, usagef("--transport %s: want tcp, quic or ws", name)
}

// transportOptions returns the options of the client for the transport and for TLS.
func (t *target) transportOptions() ([]client.Option, error) {
	options := []client.Option{client.WithTransport(t.transport)}
	if !t.tls.Enabled {
		return options, nil
	}
	config, err := t.tls.config()
	return append(options, client.WithTLS(config)), err
}
