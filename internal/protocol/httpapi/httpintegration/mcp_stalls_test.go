package httpintegration

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestMCPStalledRequestsLoseTheirSlot(t *testing.T) {
	n := apitest.Start(t)
	for range 8 {
		c, err := net.Dial("tcp", strings.TrimPrefix(n.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprintf(c, "POST /mcp HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\n"+
			"Content-Length: 100\r\nExpect: 100-continue\r\n\r\n", n.Token)
		if line, err := bufio.NewReader(c).ReadString('\n'); !strings.Contains(line, "100 Continue") { // It holds a slot.
			t.Fatal(line, err)
		}
	}
	const list = `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_streams"}}`
	n.Do("POST /mcp", list, "Accept: application/json, text/event-stream").Want(200)
}
