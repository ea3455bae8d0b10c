package httpapi

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/sys/buffer"
)

// begin returns the body of a response, of which it has read nothing.
func (r *rig) begin(path string) (body io.Reader, leave func() error) {
	conn := r.pipes.dial()
	conn.Write([]byte("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + r.token + "\r\n\r\n"))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		r.Fatal(err)
	}
	synctest.Wait()
	return response.Body, conn.Close
}

func TestSpooledResponseKeepsNoTurnAndEndsOnlyIfUnread(t *testing.T) {
	const size = 4 * writePiece
	defer buffer.SetOversize(0)
	inRig(t, func(r *rig) {
		buffer.SetOversize(writePiece)
		r.room.Store(1 << 30)
		r.Handle(Route{Pattern: "GET /long", Serve: func(r *Request) error { return r.Bytes(200, "text/plain", buffer.Grow(nil, size)[:size]) }})
		stalled, _ := r.begin("/long")
		slow, leave := r.begin("/long")
		defer leave()
		for range 16 {
			turn := buffer.Admit(buffer.Follow, size, time.Second)
			if turn == nil {
				t.Fatal("a response keeps its turn")
			}
			turn.Bind(nil)
			time.Sleep(StallTime / 2)
			_, err := io.CopyN(io.Discard, slow, size/16)
			if err != nil {
				t.Fatalf("a slow client loses its response: %v", err)
			}
		}
		_, err := io.Copy(io.Discard, stalled)
		if err == nil {
			t.Error("a client that reads nothing has no timeout")
		}
	})
}

// The file may take all of the response, none of it, or only its first parts.
func TestOversizePollCommitsOnlyWhatIsRead(t *testing.T) {
	payload := strings.Repeat("x", 300<<10)
	want := "[" + payload + "]"
	for partsInFile := range 4 {
		inRig(t, func(r *rig) {
			r.want(200, send, payload)
			buffer.SetOversize(len(payload))
			defer buffer.SetOversize(0)
			room := r.room
			r.Handle(Route{Pattern: "GET /poll/{commit}", Serve: func(r *Request) error {
				consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
				polled, err := r.Poll(groups.Poll{Consumer: consumer, Stream: stream, Topic: topic, Strategy: galgo.FromNext(), Count: 1, Bytes: 1 << 20, Commit: r.PathValue("commit") == "true"})
				if err != nil || polled.Commit == nil {
					return tell(r, polled.Messages.Count, err)
				}
				room.Store(1 << 30)
				r.Begin(200, "text/plain")
				for i, part := range []string{"[", payload, "]"} {
					if i == partsInFile {
						room.Store(0)
					}
					if part == "]" && err == nil {
						err = polled.Commit()
					}
					if err == nil {
						_, err = r.Write([]byte(part))
					}
				}
				return err
			}})
			_, leave := r.begin("/poll/true")
			leave()
			synctest.Wait()
			unread := r.want(200, "GET /poll/false", "")
			got := r.want(200, "GET /poll/true", "")
			left := r.want(200, "GET /poll/false", "")
			if unread != "1" || got != want || left != "0" {
				t.Errorf("with %d parts in the file: %s unread after a client has left, and %s after a response of %d bytes", partsInFile, unread, left, len(got))
			}
		})
	}
}
