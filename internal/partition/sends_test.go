package partition

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

// sharedEntry returns the OpSends of stamped batches.
func sharedEntry(all ...SendRequest) Entry {
	e := Entry{Operation: OpSends, Request: uint64(len(all)), Offset: batch.Batch(all[0].Batch).BaseOffset()}
	var senders []byte
	for _, s := range all {
		e.Body, senders = append(e.Body, s.Batch...), AppendSender(senders, &s)
		e.Timestamp, e.Begun = batch.Batch(s.Batch).BaseTimestamp(), max(e.Begun, s.Transaction.Begun)
	}
	e.Body = append(e.Body, senders...)
	return e
}

func twoSends(t tb) []SendRequest {
	return []SendRequest{
		{Batch: makeBatch(t, 0, 1, 8), Client: galgo.ClientID{1, 15: 2}, Request: 259, Transaction: TransactionProof{Begun: 4, Seen: 9}, User: 5, Idempotent: true},
		{Batch: makeBatch(t, 1, 2, 8), Client: galgo.ClientID{6}, Request: 7, User: 264},
	}
}

func TestGoldenSends(t *testing.T) {
	senders, _ := hex.DecodeString(strings.Join(strings.Fields(`
		01000000000000000000000000000002 0301000000000000 0400000000000000 05000000 01000000
		06000000000000000000000000000000 0700000000000000 0000000000000000 08010000 00000000`), ""))
	sends := twoSends(t)
	want := slices.Concat(sends[0].Batch, sends[1].Batch, senders)
	e := sharedEntry(sends...)
	if !bytes.Equal(e.Body, want) || e.Operation != 183 {
		t.Errorf("operation %d:\n got %x\nwant %x", e.Operation, e.Body, want)
	}
	if !decodesToItself(t, want, 2) {
		t.Error("the golden bytes are refused")
	}
	for name, body := range map[string][]byte{
		"an unknown flag":            append(slices.Clone(want[:len(want)-1]), 1),
		"a byte before the senders":  slices.Concat(sends[0].Batch, sends[1].Batch, []byte{0}, senders),
		"a batch that is cut short":  slices.Concat(sends[0].Batch, sends[1].Batch[:len(sends[1].Batch)-1], senders),
		"more batches than it names": slices.Concat(sends[0].Batch, want),
	} {
		if decodesToItself(t, body, 2) {
			t.Errorf("a body with %s is accepted", name)
		}
	}
	if decodesToItself(t, sharedEntry(sends[0]).Body, 1) {
		t.Error("a single batch is accepted")
	}
}

// decodesToItself reports whether a body decodes, and fails unless its batches then encode to the same bytes.
func decodesToItself(t *testing.T, body []byte, count uint64) bool {
	all, err := DecodeSends(body, count)
	if err != nil {
		return false
	}
	var sends []SendRequest
	for s := range all.All {
		sends = append(sends, SendRequest{
			Batch: s.Batch, Client: s.Client, Request: s.Request, Transaction: TransactionProof{Begun: s.Begun}, User: s.User, Idempotent: s.Idempotent,
		})
	}
	e := sharedEntry(sends...)
	if e.Request != count || !bytes.Equal(e.Body, body) {
		t.Fatalf("%d sends in %x encode to %d in %x", count, body, e.Request, e.Body)
	}
	return true
}

func FuzzDecodeSends(f *testing.F) {
	for _, count := range []uint64{0, 2, 3, 1 << 61} {
		f.Add(sharedEntry(twoSends(f)...).Body, count)
	}
	f.Fuzz(func(t *testing.T, body []byte, count uint64) { decodesToItself(t, body, count) })
}

// The table of producers is so small that ops evict some of their own, and each restart must keep the order among equal last ops.
func TestSharedOpsHaveTheEffectOfSeparateOnes(t *testing.T) {
	const clients = 9
	for seed := range uint64(30) {
		rng, shared, apart := seeded(seed), newRig(t, smallConfig(newDisk())), newRig(t, smallConfig(newDisk()))
		raised := seed%3 > 0
		if raised {
			shared.apply(Entry{Operation: OpRaise})
			apart.apply(Entry{Operation: OpRaise})
		}
		var numbers [clients]uint64
		for round := range 12 {
			sends := make([]SendRequest, 2+rng.IntN(7))
			for i := range sends {
				c := rng.IntN(clients)
				numbers[c]++
				s := SendRequest{Batch: makeBatch(t, rng.Uint64(), 1+rng.IntN(3), rng.IntN(300)), Client: galgo.ClientID{byte(c)}, Request: numbers[c], Idempotent: c > 0}
				if raised {
					s.Transaction.Begun = uint64(rng.IntN(3))
				}
				apart.time += 1 + uint64(rng.IntN(2))
				base := apart.m.Frontier().Stamp(s.Batch, apart.time)
				apart.apply(Entry{
					Operation: OpSend, Timestamp: apart.time, Offset: base, Body: s.Batch, Client: s.Client, Request: s.Request, Idempotent: s.Idempotent, Begun: s.Transaction.Begun,
				})
				sends[i] = s
			}
			e, what := sharedEntry(sends...), fmt.Sprintf("seed %d, round %d", seed, round)
			shared.m.Frontier().Inherit(e)
			for _, s := range sends {
				verdict, _ := shared.m.CheckIdempotent(s.Client, s.Request)
				if s.Idempotent != (verdict == InFlight) {
					t.Fatalf("%s: the verdict on an inherited batch of %v is %v", what, s.Client, verdict)
				}
			}
			base := shared.apply(e).Base
			if base != e.Offset || shared.m.Frontier().InFlight() > 0 || shared.m.Frontier().NextBase() != apart.m.NextOffset() {
				t.Fatalf("%s: base %d, and the frontier is %+v", what, base, shared.m.Frontier())
			}
			if rng.IntN(3) == 0 {
				shared.must(shared.save())
			}
			if rng.IntN(2) == 0 {
				shared.must(shared.reopen(shared.cfg.Disk))
			}
			got, want := stateWithoutOps(shared.m), stateWithoutOps(apart.m)
			if !bytes.Equal(got.Append(nil), want.Append(nil)) {
				t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
			}
			for c, last := range numbers {
				for number := range last + 2 {
					got, want := fmt.Sprint(shared.m.CheckIdempotent(galgo.ClientID{byte(c)}, number)), fmt.Sprint(apart.m.CheckIdempotent(galgo.ClientID{byte(c)}, number))
					if got != want {
						t.Fatalf("%s: request %d of client %d has the verdict %s, want %s", what, number, c, got, want)
					}
				}
			}
		}
		shared.must(shared.save())
		apart.must(apart.save())
		got, want := filesOf(t, shared), filesOf(t, apart)
		if got != want {
			t.Fatalf("seed %d: the files differ:\n got %s\nwant %s", seed, got, want)
		}
	}
}

func stateWithoutOps(m *Machine) *Checkpoint {
	c := m.State()
	c.Op = 0
	tables := [][]producerState{c.producers}
	if c.retired != nil {
		tables = append(tables, c.retired[:]...)
	}
	for _, table := range tables {
		for i := range table {
			table[i].lastOp = 0
		}
	}
	return c
}

func TestCheckpointKeepsTheOrderOfProducersWithOneLastOp(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(Entry{Operation: OpRaise})
	var sends []SendRequest
	for i := range uint64(40) { // Most are retired. There are too many for an unstable sort to keep their order.
		s := SendRequest{Batch: makeBatch(t, i, 1, 8), Client: galgo.ClientID{byte(1 + i*7%40)}, Request: 1, Idempotent: true}
		if i%3 == 0 {
			s.Client = NewSharedProducer(100 - i).ID
		}
		r.m.Frontier().Stamp(s.Batch, startTime+i)
		sends = append(sends, s)
		if len(sends) == 20 {
			r.apply(sharedEntry(sends...))
			sends = nil
		}
	}
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
	if !bytes.Equal(r.m.State().Append(nil), r.checkpoint) {
		t.Error("the loaded state has another checkpoint")
	}
	for _, table := range []*producers{&r.m.producers, &r.m.producers.retired.clients, &r.m.producers.retired.sessions} {
		all := table.export()
		if len(all) < 4 || !slices.IsSortedFunc(all, func(a, b producerState) int { return int(a.ring[0].base) - int(b.ring[0].base) }) {
			t.Errorf("the producers are not in the order of their batches: %v", all)
		}
	}
}

func TestProducerEntriesAgainstASlice(t *testing.T) {
	var entries producerEntries
	var want []galgo.ClientID // oldest first
	rng := seeded(1)
	clientOf := func(n int) (c galgo.ClientID) { binary.LittleEndian.PutUint16(c[:], uint16(n)); return c }
	clientsOf := func(all iter.Seq[*producerEntry]) (clients []galgo.ClientID) {
		for p := range all {
			clients = append(clients, p.client)
		}
		return clients
	}
	const clients = 300
	for phase := range 8 { // It grows and shrinks by turns.
		for step := range 4000 {
			client := clientOf(rng.IntN(clients))
			at := slices.Index(want, client)
			switch {
			case at >= 0 && step%3 == 0:
				entries.makeNewest(entries.get(client))
				want = append(slices.Delete(want, at, at+1), client)
			case at >= 0:
				entries.remove(entries.get(client))
				want = slices.Delete(want, at, at+1)
			case phase%2 == 0:
				entries.add(&producerEntry{client: client})
				want = append(want, client)
			}
			backwards := clientsOf(entries.fromNewest)
			slices.Reverse(backwards)
			if entries.len() != len(want) || !slices.Equal(clientsOf(entries.fromOldest), want) || !slices.Equal(backwards, want) {
				t.Fatalf("phase %d, step %d: %d entries are not the %d wanted ones, in their order", phase, step, entries.len(), len(want))
			}
			for n := step % 10; n < clients; n += 10 {
				p := entries.get(clientOf(n))
				if (p != nil) != slices.Contains(want, clientOf(n)) || p != nil && p.client != clientOf(n) {
					t.Fatalf("phase %d, step %d: client %d has the entry %+v", phase, step, n, p)
				}
			}
		}
	}
	if len(entries.slots) > 16 || cap(entries.all) > 16 {
		t.Errorf("%d entries keep %d slots, and space for %d", entries.len(), len(entries.slots), cap(entries.all))
	}
}
