package galgotest_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/compress"
)

func numberedRecord(i int) galgo.Record {
	return galgo.Record{Key: fmt.Append(nil, i), Value: []byte(strings.Repeat(fmt.Sprint(i), i%50)), Headers: []galgo.RecordHeader{
		{Name: "n", Value: fmt.Append(nil, i), Kind: galgo.KindUint32}, {Name: "null"}, {Name: "empty", Value: []byte{}},
	}}
}

func (s *shop) writeNumbered(cfg client.WriterConfig, n int) {
	var records []galgo.Record
	for i := range n {
		records = append(records, numberedRecord(i))
	}
	w := client.NewWriter(s.admin, cfg)
	s.must(w.Write(s.Context(), records...))
	s.must(w.Close(s.Context()))
}

// wantNumbered compares the records only after it has read them all.
func (s *shop) wantNumbered(topic string, n int, reuse bool) {
	var all []*galgo.Record
	for r, err := range s.reader(client.ReaderConfig{Topics: []string{topic}, End: client.End(), ReuseRecords: reuse}).Records(s.Context()) {
		if s.must(err); reuse {
			r = r.Clone()
		}
		all = append(all, r)
	}
	for i, r := range all {
		r.Key = append(r.Key, '!')[:len(r.Key)] // This must not reach the value.
		if got := (galgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers}); !reflect.DeepEqual(got, numberedRecord(i)) {
			s.Fatalf("record %d is %+v", i, r)
		}
	}
	if len(all) != n {
		s.Fatalf("%d records, want %d", len(all), n)
	}
}

func TestRecordsCanBeKept(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1)
	s.writeNumbered(client.WriterConfig{Topic: orders}, 20_000)
	s.wantNumbered(orders, 20_000, false)
	s.wantNumbered(orders, 20_000, true)
}

func TestATombstoneDiffersFromAnEmptyValue(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1)
	w, r := client.NewWriter(s.admin, client.WriterConfig{Topic: orders}), s.reader(client.ReaderConfig{})
	s.must(w.Write(t.Context(), galgo.NewTombstone([]byte("k")), galgo.Record{Key: []byte("k")}))
	s.must(w.Close(t.Context()))
	for _, want := range []bool{true, false} {
		if got, err := r.Next(t.Context()); err != nil || got.Tombstone != want || string(got.Key) != "k" {
			t.Errorf("%+v, %v", got, err)
		}
	}
}

func TestWriterCompresses(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1)
	var plain uint64
	for _, codec := range []compress.Codec{0, compress.Gzip, compress.Snappy, compress.LZ4, compress.Zstd} {
		name := fmt.Sprint("shop.", codec)
		created, err := s.admin.Admin().CreateTopic(t.Context(), client.TopicSpec{Name: name, Partitions: 1})
		s.must(err)
		if codec == 0 {
			s.must(s.admin.Admin().AlterConfigs(t.Context(), name, map[string]*string{"compression.type": new("uncompressed")}))
		}
		s.writeNumbered(client.WriterConfig{Topic: name, Compression: codec}, 500)
		s.wantNumbered(name, 500, false)
		topic, err := s.admin.Topic(t.Context(), shopID, galgo.NumericID(created.ID))
		if s.must(err); codec == 0 {
			plain = topic.Size
		} else if topic.Size > plain/2 {
			t.Errorf("codec %d stores %d of %d bytes", codec, topic.Size, plain)
		}
	}
}

func TestATopicIsCreatedByItsFullName(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1)
	for _, name := range []string{"shop.returns", "new.a.b", "wordcount"} {
		_, err := s.admin.Admin().CreateTopic(t.Context(), client.TopicSpec{Name: name, Partitions: 2})
		s.must(err)
		if ref, err := s.admin.FindTopic(t.Context(), name); err != nil || ref.Partitions != 2 {
			t.Errorf("%s: %+v, %v", name, ref, err)
		}
	}
}
