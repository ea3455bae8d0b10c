package transport

import (
	"net"
	"runtime"
	"testing"
	"time"
)

func TestEndedConnectionsAreForgotten(t *testing.T) {
	var clients certifiedClients
	clients.add(&certifiedClient{conn: new(net.TCPConn)})
	for left := true; left; time.Sleep(time.Millisecond) {
		runtime.GC()
		left = false
		clients.all.Range(func(_, _ any) bool { left = true; return false })
	}
}
