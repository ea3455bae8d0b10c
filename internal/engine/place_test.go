package engine

import (
	"testing"

	"galgo/internal/storage/wal"
)

// The script, and so each test that crashes it, places batches. With write_once off the log gets no record that
// a version without placing would refuse.
func TestWriteOnceDecidesWhatIsPlaced(t *testing.T) {
	for on, want := range map[bool]int{true: 4, false: 0} {
		d, c := healthy(), scriptConfig()
		c.Partition.WriteOnce = on
		w, err := open(t, d, c, 1, 1_000_000)
		if err != nil {
			t.Fatal(err)
		}
		client, records := &scriptClient{}, map[wal.Position]bool{}
		for _, s := range script {
			ok := s.run(w, client)
			err := wal.Inspect(d, "shards/0/wal", nil, func(i wal.Item) error {
				if i.Kind > wal.KindMark {
					records[i.At] = true
				}
				return nil
			})
			if !ok || err != nil {
				t.Fatalf("step %q: acknowledged %v, %v", s.name, ok, err)
			}
		}
		if len(records) != want {
			t.Errorf("write_once %v: %d records of placed batches, want %d", on, len(records), want)
		}
	}
}
