//go:build linux

package test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Idle readers of events all get the next message. TEST_IDLE_READERS=10000 also measures what they cost, over two heartbeats. The
// server must be allowed twice as many open files.
func TestIdleReadersOfEvents(t *testing.T) {
	t.Parallel()
	count, err := strconv.Atoi(os.Getenv("TEST_IDLE_READERS"))
	measured := err == nil
	if !measured {
		count = 200
	}
	address := freeAddress(t)
	s := newServer(t, "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+address, fmt.Sprint("GALGO_LIMITS_CONNECTIONS=", count+100))
	s.start()
	s.dial().Close() // signs in when all listeners are open
	token := postAsRoot(t, address, "/users/login", `{"username":"iggy","password":"iggy"}`)["access_token"].(map[string]any)["token"]
	postAsRoot(t, address, "/v1/streams", `{"name":"s"}`)
	postAsRoot(t, address, "/v1/streams/s/topics", `{"name":"t","partition_count":3}`)
	pid := s.cmd.Process.Pid
	before := peakMemory(pid)
	http.DefaultClient.CloseIdleConnections()
	var readers []*bufio.Reader
	var conns []*net.TCPConn
	for range count {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns = append(conns, conn.(*net.TCPConn))
		fmt.Fprintf(conn, "GET /v1/streams/s/topics/t/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n", token)
		readers = append(readers, awaitLineWith(t, bufio.NewReader(conn), "event: position"))
	}
	if measured {
		const idle = 100 * time.Second
		begun := cpuTimeOf(t, pid)
		time.Sleep(idle)
		percent, peak := 100*float64(cpuTimeOf(t, pid)-begun)/float64(idle), peakMemory(pid)
		t.Logf("%d readers: %.2f %% of a core; at most %d MB resident, %d MB before them", count, percent, peak/1e6, before/1e6)
		if percent >= 2 || peak >= 300e6 {
			t.Error("want under 2 % and 300 MB")
		}
	}
	leaving := min(count, 10) // make room for the producer
	for _, conn := range conns[:leaving] {
		conn.CloseWrite()
		io.Copy(io.Discard, conn)
	}
	postAsRoot(t, address, "/v1/streams/s/topics/t/payloads", `"hello"`)
	for _, r := range readers[leaving:] {
		awaitLineWith(t, r, "hello")
	}
	t.Logf("at most %d MB resident after a message to all", peakMemory(pid)/1e6)
	if status := s.stop(); status != 0 {
		t.Errorf("exit status %d\n%s", status, s.output)
	}
}

func postAsRoot(t *testing.T, address, path, body string) (out map[string]any) {
	t.Helper()
	answer, err := http.Post("http://iggy:iggy@"+address+path, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if err := json.NewDecoder(answer.Body).Decode(&out); err != nil || answer.StatusCode >= 300 {
		t.Fatalf("%s: %s %v, %v", path, answer.Status, out, err)
	}
	return out
}

func awaitLineWith(t *testing.T, r *bufio.Reader, text string) *bufio.Reader {
	t.Helper()
	for {
		switch line, err := r.ReadString('\n'); {
		case strings.Contains(line, text):
			return r
		case err != nil || strings.Contains(line, `"reason"`):
			t.Fatalf("got %q, %v; want %q", line, err, text)
		}
	}
}

// cpuTimeOf returns utime and stime of proc(5), which count in hundredths of a second.
func cpuTimeOf(t *testing.T, pid int) time.Duration {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(string(text))
	user, _ := strconv.Atoi(fields[13])
	system, _ := strconv.Atoi(fields[14])
	return time.Duration(user+system) * 10 * time.Millisecond
}
