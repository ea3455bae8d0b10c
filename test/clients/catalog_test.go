//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestChoose(t *testing.T) {
	for _, tt := range []struct{ names, transports, want string }{
		{"python-0.8", "tcp,ws,quic", "python-0.8.0: tcp ws; "},
		{"Go, python-0.5", "TCP", "python-0.5.0: tcp; go-0.8.0: tcp; "},
		{"python", "quic", "python-0.9.0: quic; "},
		{"", "quic", "python-0.9.0: quic; rust-0.11.1-edge.9: quic; rust-0.11.0: quic; rust-0.10.0: quic; "},
		{"all-iggy,-rust", "quic,sasl", "python-0.9.0: quic; "},
		{"-all-kafka,-rust", "quic,sasl", "python-0.9.0: quic; "},
		{"all-iggy,-nodee", "tcp", `"-nodee" names no client`},
		{"all-kafka", "quic", `no client begins with "all-kafka"`},
		{"python-0.8,pyton", "tcp", `no client begins with "pyton"`},
		{"go", "ws", `no client begins with "go" and has one of the transports ws`},
	} {
		chosen, err := choose(list(tt.names), list(tt.transports))
		var got strings.Builder
		for _, c := range chosen {
			fmt.Fprintf(&got, "%s: %s; ", c.folder(), c.transports)
		}
		if got.String() != tt.want && (err == nil || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%q over %q: got %q, %v, want %q", tt.names, tt.transports, &got, err, tt.want)
		}
	}
}
