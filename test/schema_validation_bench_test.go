//go:build linux

package test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
)

// BenchmarkSchemaValidation sends the same events to a topic that checks their ids and to one that does not, in turns.
// It reports the medians of the ratios: of wall time, of the CPU time of producer and node, and of that of the node.
func BenchmarkSchemaValidation(b *testing.B) {
	for name, codec := range map[string]kgo.CompressionCodec{"plain": kgo.NoCompression(), "lz4": kgo.Lz4Compression()} {
		b.Run(name, func(b *testing.B) {
			registry := freeAddress(b)
			b.Setenv("GALGO_SCHEMAS_ADDRESS", registry)
			e := newEventLoad(b, 16)
			response, err := http.Post("http://iggy:iggy@"+registry+"/subjects/s.t-value/versions", "application/json", strings.NewReader(`{"schemaType":"JSON","schema":"{}"}`))
			check(b, err)
			if response.Body.Close(); response.StatusCode != http.StatusOK {
				b.Fatalf("the registration gets %s", response.Status)
			}
			for i, value := range e.values {
				e.values[i] = append([]byte{0, 0, 0, 0, 1}, value...) // the first id
			}
			var wall, cpu, node []float64
			for round := range 15 {
				var all [2]cost
				var ofNode [2]float64
				for _, i := range []int{round % 2, 1 - round%2} {
					all[i], ofNode[i] = e.produceValidated(codec, []string{galgo.ValidationOff, galgo.ValidationID}[i])
				}
				wall, cpu, node = append(wall, all[1].wall/all[0].wall), append(cpu, all[1].cpu/all[0].cpu), append(node, ofNode[1]/ofNode[0])
			}
			b.ReportMetric(medianOf(wall), "ratio-time")
			b.ReportMetric(medianOf(cpu), "ratio-cpu")
			b.ReportMetric(medianOf(node), "ratio-node-cpu")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func (e *eventLoad) produceValidated(codec kgo.CompressionCodec, validation string) (all cost, ofNode float64) {
	e.inNewTopic(func() {
		option := client.TopicOption(galgo.OptionValueSchemaValidation, galgo.StringValue(validation))
		check(e, e.admin.UpdateTopic(e.Context(), galgo.NamedID("s"), galgo.NamedID("t"), "t", option))
		before := cpuTime(e.B, e.node.cmd)
		all = e.produce(codec)
		ofNode = (cpuTime(e.B, e.node.cmd) - before).Seconds()
	})
	return all, ofNode
}
