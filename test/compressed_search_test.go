//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/client/compress"
	"galgo/internal/testutil/testenv"
)

func TestCompressedSendsAreReadAndFilteredOnThreeNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := devProcess(t, "--nodes=3", "--topic", "shop.orders:6", "-o", "json")
	cmd.Stderr = t.Output()
	stdout, _ := cmd.StdoutPipe()
	must(cmd.Start())
	var at struct{ Kafka, Iggy, HTTP string }
	must(json.NewDecoder(stdout).Decode(&at))
	const perCodec, filter = 300, `value.n >= 298 and value.text matches "^x+$"`
	nodes, codecs, unread := strings.Split(at.Iggy, ","), []compress.Codec{compress.Gzip, compress.Snappy, compress.LZ4, compress.Zstd}, map[string]bool{}
	for i, codec := range codecs {
		c, err := client.Dial(t.Context(), nodes[i%len(nodes)], client.WithPassword("iggy", "iggy"))
		must(err)
		records := make([]galgo.Record, perCodec)
		for n := range records {
			records[n] = galgo.Record{Key: fmt.Append(nil, n), Value: fmt.Appendf(nil, `{"n":%d,"codec":%d,"text":%q}`, n, codec, strings.Repeat("x", 500))}
			unread[string(records[n].Value)] = true
		}
		w := client.NewWriter(c, client.WriterConfig{Topic: "shop.orders", Compression: codec})
		must(w.Write(t.Context(), records...))
		must(w.Close(t.Context()))
		c.Close()
	}

	k, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(at.Kafka, ",")...), kgo.ConsumeTopics("shop.orders"))
	must(err)
	for len(unread) > 0 {
		fetched := k.PollFetches(t.Context())
		must(fetched.Err())
		for _, r := range fetched.Records() {
			if !unread[string(r.Value)] {
				t.Fatalf("Kafka's client reads %.40s, which is repeated or was not sent", r.Value)
			}
			delete(unread, string(r.Value))
		}
	}
	k.Close()

	want := 2 * len(codecs)
	for _, node := range nodes {
		out, status := run(t, []string{"GALGO_HOME=" + t.TempDir()}, "-a", node, "consume", "shop.orders", "--to", "end", "--filter", filter)
		if got := strings.Count(out, `"codec"`); got != want || status != 0 {
			t.Errorf("%s: %d hits and status %d, want %d hits: %.300s", node, got, status, want, out)
		}
	}
	if got := countHits(t, at.HTTP+"/v1/streams/shop/topics/orders/messages?filter="+url.QueryEscape(filter)); got != want {
		t.Errorf("%d hits over HTTP, want %d", got, want)
	}
	must(cmd.Process.Signal(syscall.SIGTERM))
	must(cmd.Wait())
}

// countHits follows the cursor of a search to its end.
func countHits(t *testing.T, search string) (hits int) {
	for next := search; ; {
		request, _ := http.NewRequestWithContext(t.Context(), "GET", next, nil)
		request.SetBasicAuth("iggy", "iggy")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		var page struct {
			Messages  []struct{}
			Cursor    string
			Remaining int
		}
		err = json.NewDecoder(response.Body).Decode(&page)
		if response.Body.Close(); err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v", next, response.Status, err)
		}
		if hits, next = hits+len(page.Messages), search+"&cursor="+page.Cursor; page.Remaining == 0 {
			return hits
		}
	}
}
