package httpintegration

import (
	"bufio"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"galgo/internal/protocol/httpapi/apitest"
)

// The response fits into the server's socket, and not into the client's.
func TestPollCommitsOnlyWhatHasLeftTheServer(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+messages, toFirst(strings.Repeat("x", 600<<10))).Want(201)
	conn := begin(t, n, "GET "+messages+"?kind=next&auto_commit=true", "")
	defer conn.Close()
	stacks := make([]byte, 4<<20)
	for waits := false; !waits; time.Sleep(time.Millisecond) {
		waits = strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "socket.Drain")
		if n.Do("GET "+offsets, "").Want(404); t.Failed() {
			return
		}
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Do("GET "+offsets, "").Want(200, `"stored_offset":0`)
}
