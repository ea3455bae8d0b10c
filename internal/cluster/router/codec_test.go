package router

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
)

// The first release sends a message count where the purge generation is now.
func TestOnlyProducersOfLevel3ForwardAGeneration(t *testing.T) {
	strict := partition.NewProducer(partition.StrictProducer, make([]byte, 16)).ID
	for client, want := range map[galgo.ClientID]uint32{strict: 7, {1}: 0} {
		got, _, err := decodeSend(appendSend(nil, &partition.SendRequest{Client: client, Generation: 7}, 0))
		if err != nil || got.Generation != want {
			t.Errorf("client %s: generation %d, %v; want %d", client, got.Generation, err, want)
		}
	}
}
