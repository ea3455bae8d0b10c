package meta

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
)

// If this test fails, nodes of two releases would consider each other's state corrupt. If only the
// encoding has changed, raise replica.HashVersion. If an op has a different effect, it needs a new
// operation.
func TestHashesOfThisVersion(t *testing.T) {
	root, err := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 8}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	m, client := metadata.New(), galgo.ClientID{1}
	m.Apply(metadata.Input{Op: 1, Timestamp: 1, Operation: schema.OperationBootstrap, Body: root})
	m.Apply(metadata.Input{Op: 2, Timestamp: 2, Operation: schema.OperationRegister, Client: client, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)})
	for op := uint64(3); op < 20; op++ { // most are refused, and most answers forgotten
		operation, body := schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil)
		if op%2 == 0 {
			operation, body = schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 2}.Append(nil)
		}
		if operation, body, err = metadata.Admit(m.View(), operation, body); err != nil {
			t.Fatal(err)
		}
		m.Apply(metadata.Input{Op: op, Timestamp: op, Operation: operation, Client: client, Session: 2, Request: op, Body: body})
	}
	got := fmt.Sprintf("%d %x %x", replica.HashVersion, [16]byte(hashOfMetadata(m.View())), partitionWithProducers(t, 2).Hash())
	if want := "1 2458a05e797d48be3677281b5059c32e 64eecf7f65e36ef58e6e3d3be003e561"; got != want {
		t.Errorf("version and hashes are %s, want %s", got, want)
	}
}

// partitionWithProducers returns a partition with 70 idempotent sends from each producer, and a
// committed offset.
func partitionWithProducers(t testing.TB, producers uint64) *partition.Machine {
	m, err := partition.New(partition.Config{Config: segment.Config{Group: 1, Disk: memdisk.New(memdisk.Options{})}})
	if err != nil {
		t.Fatal(err)
	}
	for op := uint64(1); op <= 70*producers; op++ {
		body, err := batch.Append(nil, []galgo.Message{{Payload: []byte("m"), Timestamp: 1}})
		if err != nil {
			t.Fatal(err)
		}
		client := galgo.ClientID{byte(op % producers), byte(op % producers >> 8), 1}
		m.Apply(partition.Entry{Op: op, Timestamp: op, Operation: partition.OpSend, Client: client, Request: op, Idempotent: true, Offset: m.Frontier().Stamp(body, op), Body: body})
	}
	m.Apply(partition.Entry{Op: m.Op() + 1, Operation: partition.OpStoreOffset, Body: partition.StoreOffset{Kind: galgo.ConsumerGroup, Key: 1, Offset: 3, OwnerEpoch: 2}.Append(nil)})
	return m
}

func BenchmarkHashOfAPartition(b *testing.B) {
	for _, producers := range []uint64{1, 32, 1024} {
		b.Run(fmt.Sprint(producers, " producers"), func(b *testing.B) {
			m := partitionWithProducers(b, producers)
			for b.Loop() {
				m.Hash()
			}
		})
	}
}
