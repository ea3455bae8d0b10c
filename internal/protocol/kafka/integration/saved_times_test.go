package integration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/layout"
	"galgo/internal/testutil/testenv"
)

func TestSearchByTimeScansNothingAgainAfterARestart(t *testing.T) {
	t.Parallel()
	const records = 22 // a block, and a little more
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// search runs a node in whose topic the records have the timestamps from first on.
	search := func(name, dir string, fill bool, first, offset int64) {
		t.Run(name, func(t *testing.T) {
			n := kafkatest.Start(t, func(c *config.Config) { c.System.Path = dir })
			if fill {
				var all []*kgo.Record
				for i := range int64(records) {
					all = append(all, &kgo.Record{Topic: "t", Value: testenv.Noise(500 << 10), Timestamp: time.UnixMilli(first + i)})
				}
				if err := withTopic(n, 1).Kafka(kgo.ProducerBatchCompression(kgo.NoCompression())).ProduceSync(t.Context(), all...).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			if got, want := listed(n.Dial(), first+offset), [3]int64{offset, first + offset}; got != want {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
	dir, other := t.TempDir(), t.TempDir()
	search("first", dir, true, 1000, records-1)
	segments, _ := filepath.Glob(filepath.Join(dir, layout.Group(1), "*.log"))
	f, err := os.OpenFile(segments[0], os.O_WRONLY, 0)
	must(err)
	_, err = f.WriteAt([]byte("a scan would fail here"), 4<<20)
	must(errors.Join(err, f.Close()))
	search("after a restart", dir, false, 1000, records-1)

	search("other records", other, true, 2000, 0)
	must(os.Rename(filepath.Join(dir, layout.Times), filepath.Join(other, layout.Times)))
	search("at the saved offsets", other, false, 2000, 1)
}
