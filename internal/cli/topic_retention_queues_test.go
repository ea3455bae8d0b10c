package cli

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// queueWithDeadLetter creates the queue crew, and rejects one message.
func queueWithDeadLetter(t *testing.T, environ []string, topic string) client.Queue {
	c, err := client.Dial(t.Context(), strings.TrimPrefix(environ[0], "GALGO_ADDRESS="), client.WithPassword("iggy", "iggy"))
	noError(t, err)
	t.Cleanup(func() { c.Close() })
	q := c.Queue(topic, "crew")
	got, err := q.Receive(t.Context(), client.ReceiveOptions{Wait: 20 * time.Second})
	if err != nil || len(got) != 1 {
		t.Fatalf("received %d messages: %v", len(got), err)
	}
	noError(t, q.Acknowledge(t.Context(), []client.Ack{{Delivery: &got[0], Action: client.AckReject}}))
	return q
}

func TestDeadLetterOutlastsRetentionAlone(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create orders small 1 -m 1MiB --keep-unread")
	must(t, environ, "message send orders small -p 0 poison")
	q := queueWithDeadLetter(t, environ, "orders.small")
	send := "message send orders small -p 0 " + string(testenv.Noise(100<<10))
	for range 20 {
		must(t, environ, send)
	}
	for !strings.Contains(must(t, environ, "topic get orders small").stdout, "Held by queue crew") && !t.Failed() {
		time.Sleep(10 * time.Millisecond)
	}
	if r := must(t, environ, "segment delete orders small 0 1 --yes"); !strings.Contains(r.stderr, "Deleted 0 segments") || !strings.Contains(r.stderr, "of a queue") {
		t.Errorf("behind a queue: %s", r.stderr)
	}
	_, err := q.Seek(t.Context(), client.QueueSeek{To: client.End(), Force: true})
	noError(t, err)
	must(t, environ, send)
	must(t, environ, send)
	must(t, environ, send)
	withinLimit := regexp.MustCompile(`"messages":(9|10|11|12)\b`)
	for shown, start := "", time.Now(); !withinLimit.MatchString(shown); time.Sleep(10 * time.Millisecond) {
		if shown = must(t, environ, "topic get orders small -o json").stdout; time.Since(start) > 30*time.Second {
			t.Fatalf("the topic stays above its limit: %s", shown)
		}
	}
	if page, err := q.DeadLetters(t.Context(), client.DeadLetterQuery{}); err != nil || len(page.DeadLetters) != 1 || string(page.DeadLetters[0].Value) != "poison" {
		t.Errorf("dead letters %+v: %v", page, err)
	}
}
