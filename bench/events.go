package main

import (
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// events are keyed JSON of about 330 bytes.
var events = sync.OnceValue(func() (all []kgo.Record) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	for i := range 1000 {
		user := r.IntN(100_000)
		value := fmt.Appendf(nil, `{"event":%q,"user_id":%d,"session":"%08x","time":%d,"page":"/products/%s/%d","country":%q,`+
			`"agent":"Mozilla/5.0 (%s) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36","price":%d.%02d,"currency":"EUR","experiment":{"name":"checkout","variant":%q}}`,
			pick("view", "click", "add_to_cart", "purchase"), user, r.Uint32(), 1_790_000_000_000+i*7, pick("shoes", "books", "tools"), r.IntN(5000),
			pick("DE", "FR", "ES", "US"), pick("X11; Linux x86_64", "Windows NT 10.0; Win64; x64"), r.IntN(300), r.IntN(100), pick("a", "b"))
		all = append(all, kgo.Record{Key: fmt.Appendf(nil, "user-%d", user), Value: value})
	}
	return all
})

// encodeEvents returns the records of a batch of n events.
func encodeEvents(n int) (records []byte) {
	for i, e := range events()[:n] {
		r := kmsg.Record{OffsetDelta: int32(i), Key: e.Key, Value: e.Value}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // The length of 0 has taken one byte.
		records = r.AppendTo(records)
	}
	return records
}
