package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// eventCount is far above the records of a batch, and so few that the client finds them in the CPU's cache.
const eventCount = 12_000

// events are keyed JSON of about 330 bytes.
var events = sync.OnceValue(func() (all []kgo.Record) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	for i := range eventCount {
		user := r.IntN(100_000)
		value := fmt.Appendf(nil, `{"event":%q,"user_id":%d,"session":"%08x","time":%d,"page":"/products/%s/%d","country":%q,`+
			`"agent":"Mozilla/5.0 (%s) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36","price":%d.%02d,"currency":"EUR","experiment":{"name":"checkout","variant":%q}}`,
			pick("view", "click", "add_to_cart", "purchase"), user, r.Uint32(), 1_790_000_000_000+i*7, pick("shoes", "books", "tools"), r.IntN(5000),
			pick("DE", "FR", "ES", "US"), pick("X11; Linux x86_64", "Windows NT 10.0; Win64; x64"), r.IntN(300), r.IntN(100), pick("a", "b"))
		all = append(all, kgo.Record{Key: fmt.Appendf(nil, "user-%d", user), Value: value})
	}
	return all
})

// randomEvents have values of the same sizes that do not compress, as if they were encrypted.
var randomEvents = sync.OnceValue(func() []kgo.Record {
	all, source := slices.Clone(events()), rand.NewChaCha8([32]byte{})
	for i := range all {
		all[i].Value = make([]byte, len(all[i].Value))
		source.Read(all[i].Value)
	}
	return all
})

// largeEvents have values of nearly 1 MB, which are many events in a row.
var largeEvents = sync.OnceValue(func() (all []kgo.Record) {
	for some := range slices.Chunk(events(), eventCount/4) {
		r := kgo.Record{Key: some[0].Key}
		for _, e := range some {
			r.Value = append(r.Value, e.Value...)
		}
		r.Value = r.Value[:min(len(r.Value), 990_000)]
		all = append(all, r)
	}
	return all
})

// encodeEvents returns the records of a batch.
func encodeEvents(batch []kgo.Record) (records []byte) {
	for i, e := range batch {
		r := kmsg.Record{OffsetDelta: int32(i), Key: e.Key, Value: e.Value}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // The length of 0 has taken one byte.
		records = r.AppendTo(records)
	}
	return records
}

// A content is what the batches of a fleet have.
type content int

const (
	plainEvents content = iota
	randomBytes
	eventsInLZ4
	documents
)

// batches returns the records of as many batches of a size as the events fill, and the attributes of those batches.
func (c content) batches(size int) (all [][]byte, attributes int16) {
	from := events()
	switch c {
	case randomBytes:
		from = randomEvents()
	case documents:
		from = largeEvents()
	}
	lz4, _ := kgo.DefaultCompressor(kgo.Lz4Compression()) // It fails only for an unknown codec.
	for batch := range slices.Chunk(from[:len(from)/size*size], size) {
		records := encodeEvents(batch)
		if c == eventsInLZ4 {
			records, _ = lz4.Compress(new(bytes.Buffer), records)
			attributes = int16(kgo.CodecLz4)
		}
		all = append(all, records)
	}
	return all, attributes
}
