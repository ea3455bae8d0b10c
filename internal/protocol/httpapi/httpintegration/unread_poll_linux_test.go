package httpintegration

import (
	"bufio"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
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

// syncHook calls a function once, before the next sync of a shard returns.
type syncHook struct{ atomic.Pointer[func()] }

func (*syncHook) SyncBegins() {}

func (h *syncHook) SyncEnded(name string, _ bool, _ time.Duration) {
	if !strings.HasPrefix(name, "shards/") {
		return
	}
	if do := h.Swap(nil); do != nil {
		(*do)()
	}
}

func TestPollThatIsGivenUpDuringItsCommitSkipsNothing(t *testing.T) {
	hook := new(syncHook)
	n := withTopic(apitest.StartOn(t, disk.Observed(memdisk.New(memdisk.Options{}), hook)))
	for _, size := range []int{1, 300 << 10, 1} {
		n.Do("POST "+messages, toFirst(strings.Repeat("x", size))).Want(201)
		syncing, closed := make(chan struct{}), make(chan struct{})
		hook.Store(new(func() { close(syncing); <-closed }))
		conn := begin(t, n, "GET "+messages+"?kind=next&auto_commit=true", "")
		go io.Copy(io.Discard, conn)
		<-syncing
		conn.Close()
		close(closed)
		// The other count keeps these from being retries.
		n.Do("GET "+messages+"?kind=next&auto_commit=true&count=5", "").Want(200, `"count":1`)
		n.Do("GET "+messages+"?kind=next&auto_commit=true&count=5", "").Want(200, `"count":0`)
	}
}
