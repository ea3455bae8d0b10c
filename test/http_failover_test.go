//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo/internal/testutil/subprocess"
	"galgo/internal/testutil/testenv"
)

// httpFleet is a cluster as a client behind a load balancer sees it.
type httpFleet struct {
	addresses []string
	token     string
}

// ask returns status 0 if there is no response.
func (h *httpFleet) ask(node int, method, path, key, body string) (int, []byte) {
	request, _ := http.NewRequest(method, "http://"+h.addresses[node%len(h.addresses)]+path, strings.NewReader(body))
	request.Header = http.Header{"Authorization": {"Bearer " + h.token}, "Content-Type": {"application/json"}}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, nil
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, text
}

// Nodes are killed in turn under sends over HTTP. A send with a key goes from node to node until two have acknowledged it; one
// without is not retried. No message is stored twice, and none that was acknowledged is missing.
func TestSendsOverHTTPWhileNodesAreKilled(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const topic, producers, each = "/v1/streams/s/topics/t", 8, 60 // fewer keys a round than a partition remembers
	f, h := newFleet(t, 3), new(httpFleet)
	for i := range f {
		h.addresses = append(h.addresses, freeAddress(t))
		_, port, _ := strings.Cut(h.addresses[i], ":")
		for _, s := range f {
			s.env = append(s.env, "GALGO_HTTP_ENABLED=true", subprocess.MemberSetting(i, "PORTS_HTTP")+port)
		}
	}
	f.start()
	createTopic(t, f.dial(0), 3)
	h.signIn(t)
	var acknowledged sync.Map
	for round := range 2 * len(f) {
		var sent atomic.Int64
		var running sync.WaitGroup
		for p := range producers {
			running.Go(func() {
				for n := range each {
					payload := fmt.Sprintf("[%d,%d,%d]", round, p, n)
					if h.send(t, p+n, topic+"/payloads", payload, p%2 == 0) {
						acknowledged.Store(payload, nil)
					}
					sent.Add(1)
				}
			})
		}
		until(t, "sends are under way", func() bool { return sent.Load() >= producers })
		f[round%len(f)].kill()
		running.Wait()
		f[round%len(f)].start()
	}
	stored, cursor := map[string]bool{}, ""
	until(t, "all acknowledged messages are read", func() bool {
		var page struct {
			Messages []struct{ JSON json.RawMessage }
			Cursor   string
		}
		if status, text := h.ask(0, "GET", topic+"/messages?limit=1000"+cursor, "", ""); status != http.StatusOK || json.Unmarshal(text, &page) != nil {
			t.Fatalf("read: %d %s", status, text)
		}
		for _, m := range page.Messages {
			if stored[string(m.JSON)] {
				t.Fatalf("%s is stored twice", m.JSON)
			}
			stored[string(m.JSON)] = true
			acknowledged.Delete(string(m.JSON))
		}
		cursor = "&cursor=" + page.Cursor
		for range acknowledged.Range {
			return false
		}
		return len(page.Messages) == 0
	})
	t.Logf("%d messages", len(stored))
	f.killAndVerify(t)
}

func (h *httpFleet) signIn(t *testing.T) {
	var login struct {
		AccessToken struct{ Token string } `json:"access_token"`
	}
	if status, text := h.ask(0, "POST", "/users/login", "", `{"username":"iggy","password":"iggy"}`); status != http.StatusOK || json.Unmarshal(text, &login) != nil {
		t.Fatalf("login: %d %s", status, text)
	}
	h.token = login.AccessToken.Token
}

func (h *httpFleet) send(t *testing.T, node int, path, payload string, keyed bool) (acknowledged bool) {
	if !keyed {
		status, _ := h.ask(node, "POST", path, "", payload)
		return status/100 == 2
	}
	for told := 0; told < 2; node++ {
		switch status, text := h.ask(node, "POST", path, payload, payload); status / 100 {
		case 2:
			told++
		case 4:
			t.Errorf("send of %s: %d %s", payload, status, text)
			return false
		default:
			time.Sleep(time.Millisecond)
		}
	}
	return true
}
