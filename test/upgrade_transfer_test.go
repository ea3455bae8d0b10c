//go:build linux

package test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
)

// A node gets checkpoints from nodes of the other release: first after a long absence, and then with a new disk.
func TestTransferBetweenReleases(t *testing.T) {
	if earlierRelease == "" {
		t.Skip("needs TEST_EARLIER_RELEASE")
	}
	for name, binaries := range map[string][3]string{
		"from the earlier release": {earlierRelease, earlierRelease, ""},
		"to the earlier release":   {"", "", earlierRelease},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRelease(t, 3)
			for _, s := range r.fleet {
				s.binary, s.env = earlierRelease, append(s.env, smallLogs...)
			}
			metrics := freeAddress(t)
			r.fleet[2].env = append(r.fleet[2].env, "GALGO_ADMIN_ADDRESS="+metrics)
			r.start() // A new cluster forms only from nodes of one release.
			for i, s := range r.fleet {
				s.stop()
				s.binary = binaries[i]
				s.start()
			}
			r.fill("before")
			admin, node := r.dial(0), r.fleet[2]
			_, err := admin.CreateStream(t.Context(), "orders")
			r.check(err)
			_, err = admin.CreateTopic(t.Context(), galgo.NamedID("orders"), client.TopicSpec{Name: "missed", Partitions: 2, Options: []galgo.Header{
				client.TopicOption(galgo.OptionSegmentSize, galgo.Uint64Value(1<<20)),
			}})
			r.check(err)
			sent := map[string][]string{}
			send := func(messages int) {
				for i := range messages {
					at := fmt.Sprint("missed/", i%2)
					payload := strings.Repeat(fmt.Sprintf("%s %6d\n", at, len(sent[at])), 12_500) // 200 kB
					_, err := admin.SendMessages(t.Context(), galgo.NamedID("orders"), galgo.NamedID("missed"), galgo.ToPartition(uint32(i%2)), []galgo.Message{{Payload: []byte(payload)}})
					r.check(err)
					sent[at] = append(sent[at], payload)
				}
			}
			wantAll := func() {
				t.Helper()
				at := node.dial()
				for partition := range uint32(2) {
					// A node may read what it lacks from the others, but one poll then returns at most 4 MiB, which is not all.
					until(t, "the node has all messages", func() bool {
						polled, err := at.Poll(t.Context(), client.PollRequest{
							Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: galgo.NamedID("orders"), Topic: galgo.NamedID("missed"),
							Partition: partition, Strategy: galgo.FromFirst(), Count: 100,
						})
						return err == nil && polled.Len() == len(sent["missed/0"])
					})
				}
				sameMessages(t, at, sent)
			}
			catchUp := func() {
				t.Helper()
				node.start()
				send(4)
				wantAll()
				until(t, "the cluster is well", func() bool { _, status := r.status(); return status == 0 })
				_, body := healthOf("iggy:iggy@"+metrics, "/metrics")
				if transfers := regexp.MustCompile(`galgo_checkpoint_transfers_total\{.*\} [1-9]`).FindAllString(body, -1); len(transfers) < 3 {
					t.Errorf("transfers: %q, want some for the metadata and both shards", transfers)
				}
				if status := node.stop(); status != 0 {
					t.Fatalf("the node ends with status %d\n%s", status, node.output)
				}
			}
			// A stop takes checkpoints and releases the logs, so the node cannot repair from them.
			releaseLogs := func() {
				for _, s := range r.fleet[:2] {
					s.stop()
					s.start()
				}
			}
			send(14)
			node.kill()
			releaseLogs() // If the node was repairing, the others would keep their logs for it beyond the next stop.
			send(40)
			r.growMetadataLog(admin)
			releaseLogs()
			catchUp()

			r.check(os.RemoveAll(node.dir))
			node.args = []string{"--replace"}
			catchUp()

			// The node reads its new files again, and forms a quorum with one other.
			node.args = nil
			node.start()
			r.fleet[1].kill()
			send(2)
			wantAll()
			r.fleet[1].start()
			slices.Reverse(r.fleet) // wantFilled reads at the first node.
			r.wantFilled("before")
			r.killAndVerify(t)
		})
	}
}

// growMetadataLog writes more than two files of the log.
func (r *release) growMetadataLog(admin *client.Client) {
	for i := range 60 {
		text := fmt.Sprintf(`{"type": "record", "name": "R%d", "doc": "%s", "fields": []}`, i, strings.Repeat("x", 44_000))
		_, err := admin.Admin().Schemas().Register(r.t.Context(), client.SchemaProposal{Subject: fmt.Sprint("large-", i), Type: "AVRO", Text: text})
		r.check(err)
	}
}
