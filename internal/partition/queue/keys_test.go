package queue

import (
	"bytes"
	"encoding/hex"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/testutil/testenv"
)

// newOrdered returns a queue with a message for each letter, which is its key. A dot has none, and a question mark AnyKey.
func newOrdered(t testing.TB, order Order, keys string) *primary {
	p := newPrimary(t, 0)
	p.rules.Order = order
	p.sendKeys(keys)
	return p
}

func (p *primary) sendKeys(keys string) {
	var runs []Run
	for i, key := range []byte(keys) {
		r := Run{From: p.status.Next + uint64(i), To: p.status.Next + uint64(i) + 1}
		switch key {
		case '.':
		case '?':
			r.Key = AnyKey
		default:
			r.Key = HashKey([]byte{key})
		}
		runs = AppendRun(runs, r)
	}
	if len(runs) > 0 {
		p.scan(runs...)
	}
}

func (p *primary) changes(action Action, offset, want uint64) {
	p.Helper()
	if got := p.do(Step{Action: action, From: offset, To: offset + 1})[0].Count; got != want {
		p.Fatalf("action %d changes %d messages at offset %d, want %d", action, got, offset, want)
	}
}

func TestEachKeyHasOneMessageInProgress(t *testing.T) {
	p := newOrdered(t, DeadPass, "aab..ab")
	p.expect(take(1, 9), "0-1#1 2-5#1")
	p.holds(Waiting, "1-2 5-6 6-7")
	p.expect(take(2, 9), "")
	if p.do(p.ack(Accept, 1, 0, 1)); !p.woke {
		t.Error("the next message of the key wakes no worker")
	}
	p.expect(take(2, 9), "1-2#1")
}

func TestNoHiddenKeyOvertakesTheMessagesThatWereScannedWithoutKeys(t *testing.T) {
	p := newOrdered(t, DeadStop, "....")
	p.expect(take(1, 3), "0-3#1")
	p.do(p.ack(Reject, 1, 0, 1))
	p.rules.HiddenKeys = true
	p.sendKeys("?a")
	p.expect(take(2, 9), "")
	p.do(p.ack(Accept, 1, 1, 2))
	p.expect(take(2, 9), "")
	p.do(p.ack(Accept, 1, 2, 3))
	p.expect(take(2, 9), "3-4#1")
	p.do(p.ack(Accept, 2, 3, 4))
	p.expect(take(2, 9), "4-5#1")
	p.do(p.ack(Accept, 2, 4, 5))

	p.sendKeys("..") // This scan has looked.
	p.expect(take(2, 9), "5-8#1")
	p.rules.HiddenKeys = false
	p.sendKeys(".") // This one is from a node that lags.
	p.expect(take(3, 9), "")
	p.do(p.ack(Accept, 2, 5, 6))
	p.expect(take(3, 9), "8-9#1")
}

func TestADeadLetterThatWasScannedWithoutAKeyIsRetriedAlone(t *testing.T) {
	for _, order := range []Order{DeadPass, DeadStop} {
		p := newOrdered(t, order, ".")
		p.expect(take(1, 1), "0-1#1")
		p.do(p.ack(Reject, 1, 0, 1))
		p.rules.HiddenKeys = true
		p.sendKeys("a?")
		p.expect(take(1, 9), "1-2#1")
		p.do(Step{Action: Revive, To: End})
		p.expect(take(2, 9), "")
		p.do(p.ack(Accept, 1, 1, 2))
		p.expect(take(2, 9), "0-1#1")
		p.do(p.ack(Accept, 2, 0, 1))
		p.expect(take(2, 9), "2-3#1")
	}
}

func TestAMessageWithAHiddenKeyRunsAlone(t *testing.T) {
	p := newOrdered(t, DeadPass, "aba??.ab")
	p.expect(take(1, 9), "0-2#1")
	p.do(p.ack(Accept, 1, 0, 2))
	p.expect(take(1, 9), "2-3#1")
	if p.status.Available > 0 {
		t.Errorf("%d messages are said to be available, so idle workers would cause ops", p.status.Available)
	}
	p.do(p.ack(Accept, 1, 2, 3))
	if !p.woke {
		t.Error("the message with the hidden key wakes no worker")
	}
	p.expect(take(1, 9), "3-4#1 5-6#1")
	p.do(p.ack(Reject, 1, 3, 4))
	p.expect(take(1, 9), "4-5#1")
	p.do(p.ack(Accept, 1, 4, 6))
	p.expect(take(1, 1), "6-7#1")

	p.changes(Revive, 3, 1) // It waits for the running job, and goes before the next.
	p.expect(take(1, 9), "")
	p.do(p.ack(Accept, 1, 6, 7))
	p.expect(take(1, 9), "3-4#1")
	p.do(p.ack(Accept, 1, 3, 4))
	p.expect(take(1, 9), "7-8#1")
}

func TestNoKeyOvertakesAWaitingMessageWithAHiddenKey(t *testing.T) {
	p := newOrdered(t, DeadPass, "?abaa")
	p.expect(take(1, 9), "0-1#1")
	p.do(p.ack(Reject, 1, 0, 1))
	p.expect(take(1, 9), "1-3#1")
	p.changes(Revive, 0, 1)
	p.do(p.ack(Accept, 1, 1, 2))
	p.expect(take(1, 9), "")
	p.do(p.ack(Accept, 1, 2, 3))
	p.expect(take(1, 9), "0-1#1")
	p.do(p.ack(Accept, 1, 0, 1))
	p.expect(take(1, 9), "3-4#1")
}

func TestARevivedMessageGoesBeforeOneThatMayHaveItsKey(t *testing.T) {
	for _, keys := range []string{"?aa", "a??"} {
		p := newOrdered(t, DeadPass, keys)
		p.expect(take(1, 9), "0-1#1")
		p.do(p.ack(Reject, 1, 0, 1))
		p.expect(take(1, 9), "1-2#1")
		p.do(p.ack(Accept, 1, 1, 2))
		p.changes(Revive, 0, 1)
		p.expect(take(1, 9), "0-1#1")
	}
}

func TestARetryHoldsBackOnlyItsKey(t *testing.T) {
	p := newOrdered(t, DeadPass, "abab")
	p.rules.Backoff = []uint64{1000}
	p.expect(take(1, 9), "0-2#1")
	p.do(p.ack(Release, 1, 0, 1), p.ack(Accept, 1, 1, 2))
	p.expect(take(1, 9), "3-4#1")
	p.wait(1000)
	p.expect(take(1, 9), "0-1#2")
	p.wait(lease + 1000)
	p.expect(take(2, 1), "0-1#3")
	p.expect(take(2, 1), "3-4#2")
	p.holds(Waiting, "2-3")
}

func TestADeadLetterStopsItsKeyOrLetsItPass(t *testing.T) {
	p := newOrdered(t, DeadStop, "aaa")
	p.do(take(1, 9))
	p.do(p.ack(Reject, 1, 0, 1))
	p.expect(take(1, 9), "")
	p.changes(Revive, 0, 1)
	p.expect(take(1, 9), "0-1#1")
	p.do(p.ack(Reject, 1, 0, 1))
	p.rules.Order = DeadPass
	p.do()
	p.expect(take(1, 9), "1-2#1")
	p.changes(Revive, 0, 1)
	p.expect(take(2, 9), "")
	p.do(p.ack(Accept, 1, 1, 2))
	p.expect(take(2, 9), "0-1#1")
}

func TestAMessageWithATimeJoinsItsKeyThen(t *testing.T) {
	p, key := newOrdered(t, DeadPass, "aa"), HashKey([]byte("a"))
	p.scan(Run{From: 2, To: 3, Key: key, State: Scheduled, Time: p.time.Wall/1000 + 5}, Run{From: 3, To: 4, Key: key})
	p.wait(5)
	for offset := range uint64(4) {
		p.expect(take(1, 9), text([]Run{{From: offset, To: offset + 1, Attempts: 1}}))
		p.do(p.ack(Accept, 1, offset, offset+1))
	}
}

func TestCancelAndRunNow(t *testing.T) {
	p := newOrdered(t, DeadPass, "aaab")
	p.scan(Run{From: 4, To: 6, State: Scheduled, Time: 2e12})
	p.expect(take(1, 2), "0-1#1 3-4#1")
	p.do(p.ack(Reject, 1, 3, 4))
	for offset, want := range []uint64{0, 0, 0, 0, 1} {
		p.changes(RunNow, uint64(offset), want)
	}
	for offset, want := range []uint64{1, 1, 0, 0, 0, 1, 0} {
		if offset != 2 && offset != 4 {
			p.changes(Cancel, uint64(offset), want)
		}
	}
	p.expect(p.ack(Renew, 1, 0, 1), "0-1")
	p.expect(take(1, 9), "2-3#1 4-5#1")
}

func TestDeadLettersEndAtTheirAge(t *testing.T) {
	p := newOrdered(t, DeadStop, "aa")
	p.rules.DeadAge = day
	p.do(take(1, 9))
	p.do(p.ack(Reject, 1, 0, 1))
	p.wait(day - 1)
	p.holds(Dead, "0-1#1")
	p.wait(1)
	p.holds(Dead, "")
	p.expect(take(1, 9), "1-2#1")
}

func TestARedriveBringsBackAllThatRetentionHasLeft(t *testing.T) {
	const n = 3 * exportedRunsMax
	p := newPrimary(t, n)
	p.rules.Redrives = true
	for offset := range uint64(n) {
		p.idle(1) // Each is a run of its own.
		p.do(take(1, 1))
		p.do(p.ack(Reject, 1, offset, offset+1), Step{Action: Export, To: End})
	}
	p.ExpireBelow(10, &p.log)
	if p.do(); p.status.Copies != n || p.status.Messages[Exported] != n-10 || p.status.CopiedAt != p.time.Wall/1000 {
		t.Fatalf("after the exports: %+v", p.status)
	}
	if dumped := p.dump(0, 0); len(dumped.Runs) > exportedRunsMax || dumped.Runs[len(dumped.Runs)-1].To != n {
		t.Errorf("a mirror gets %d of them", len(dumped.Runs))
	}
	for from := uint64(0); from < End; {
		from = p.do(Step{Action: Revive, From: from, To: End})[0].Next
	}
	if p.status.Messages[Ready] != n-10 || p.status.Copies != 0 {
		t.Errorf("after the redrive: %+v", p.status)
	}
}

// sendMany adds n messages, of which each so many in a row have different keys.
func (p *primary) sendMany(n, keys uint64) {
	for end := p.status.Next + n; p.status.Next < end && !p.status.Full; {
		var runs []Run
		for offset := p.status.Next; offset < end && len(runs) < ScanRunsMax; offset++ {
			runs = AppendRun(runs, Run{From: offset, To: offset + 1, Key: offset%keys*0x9e3779b97f4a7c15 | 1})
		}
		p.scan(runs...)
	}
}

func TestAMillionKeysOrMessagesOfAKey(t *testing.T) {
	testenv.Long(t)
	for _, c := range []struct{ keys, most uint64 }{{1, 1e4}, {2, 36e6}, {1e6, 20e6}} {
		before := heapBytes()
		p := newOrdered(t, DeadPass, "")
		for p.sendMany(1e6, c.keys); p.status.Available > 0; {
			p.do(take(1, 1000))
		}
		memory, stored := int64(heapBytes()-before), len(p.Append(nil))
		if t.Logf("%d keys: %d bytes in memory, %d in a checkpoint, estimated %d", c.keys, memory, stored, p.Size()); memory > int64(c.most) || uint64(stored) > p.Size()+200 {
			t.Error("they take too much room")
		}
		p.sendKeys("z")
		if p.do(p.ack(Accept, 1, 0, 1)); c.keys < 1e6 && !hasOffset(p.do(take(2, 9))[0].Runs, 1e6) {
			t.Errorf("%d keys hold up another", c.keys)
		}
	}
}

func hasOffset(runs []Run, offset uint64) bool {
	return slices.ContainsFunc(runs, func(r Run) bool { return r.From <= offset && offset < r.To })
}

// The index of keys is not stored, so a replica that loads a checkpoint, or restores a backup, must come to the same.
func TestOrderOutlastsCheckpointsAndRestores(t *testing.T) {
	playOrder(t, "abcde")
	playOrder(t, "aabbcc?")
}

func playOrder(t *testing.T, letters string) {
	rng := rand.New(rand.NewPCG(testenv.Seed(), 3))
	a, b := newOrdered(t, DeadPass, ""), newOrdered(t, DeadPass, "")
	keys := ""
	for i := range 3000 {
		from, order, elapsed := a.status.Next-rng.Uint64N(min(a.status.Next, 60)+1), DeadPass+Order(i/200%2), rng.Uint64N(900)
		actions := []Action{Take, Take, Take, Accept, Accept, Accept, Release, Reject, GiveBack, Revive, Discard, Export, Cancel, RunNow}
		s := a.ack(actions[rng.IntN(len(actions))], 1, from, from+1+rng.Uint64N(30))
		if s.Count = rng.Uint32N(4); s.Action >= Revive {
			s.Time = 0
		}
		if rng.IntN(300) == 0 {
			s.Action = Seek
		}
		keys += string(letters[rng.IntN(len(letters))])
		for _, p := range []*primary{a, b} {
			p.rules.Order, p.rules.Backoff = order, []uint64{0, 500}
			p.idle(elapsed)
			p.do(s)
			p.sendKeys(keys[p.status.Next:])
			if i%100 == 99 {
				p.RemoveBelow(from, &p.log)
			}
			p.checkOrder()
		}
		var err error
		if b.Table, err = DecodeTable(b.Append(nil), b.log.End); err != nil || !bytes.Equal(a.Append(nil), b.Append(nil)) {
			t.Fatalf("the replicas differ after op %d: %v", i, err)
		}
		if i%50 == 0 {
			restored := primary{TB: t, log: a.log, rules: a.rules, time: Time{Wall: a.time.Wall, NewPrimary: true}}
			for part := range a.Parts(0, from, a.log.End) {
				restored.Restore(part, &restored.log)
			}
			restored.do()
			restored.checkOrder()
		}
	}
}

// checkOrder fails if a key has two messages in progress, or has waiting ones and nothing to wait for.
func (p *primary) checkOrder() {
	p.Helper()
	running, dead, waiting := map[uint64]uint64{}, map[uint64]bool{}, map[uint64]bool{}
	for r := range p.Runs(0, 0, End) {
		switch r.State {
		case Ready, Leased, Retrying:
			running[r.Key] += r.Len()
		case Dead:
			dead[r.Key] = p.rules.Order == DeadStop
		case Waiting:
			waiting[r.Key] = true
		}
	}
	hidden := running[AnyKey] > 0 || dead[AnyKey]
	shown := false
	for key := range running {
		shown = shown || key != AnyKey
	}
	if shown && running[AnyKey] > 0 {
		p.Fatalf("a message with a hidden key does not run alone: %+v", slices.Collect(p.Runs(0, 0, End)))
	}
	for key, stops := range dead {
		shown = shown || stops && key != AnyKey
	}
	maps.DeleteFunc(waiting, func(key uint64, _ bool) bool { return key == AnyKey && shown || key != AnyKey && hidden })
	for key, n := range running {
		if n > 1 {
			p.Fatalf("a key has %d messages in progress: %+v", n, slices.Collect(p.Runs(0, 0, End)))
		}
		delete(waiting, key)
	}
	for key := range waiting {
		if !dead[key] {
			p.Fatalf("a key waits for nothing: %+v", slices.Collect(p.Runs(0, 0, End)))
		}
	}
}

// orderedSamples is samples with all that level 6 adds.
func orderedSamples(t testing.TB) (op, reply, table []byte) {
	p := newOrdered(t, DeadStop, "aab")
	p.do(take(1, 6))
	p.log.End = 4
	o := Op{
		Rules: Rules{LeasedMax: 100, Order: DeadStop, DeadAge: 5000, Redrives: true}, Time: Time{p.time.Wall + 50, 50, false},
		Scan:  Scan{3, 4, []Run{{From: 3, To: 4, Key: HashKey([]byte("c"))}}},
		Steps: []Step{p.ack(Reject, 1, 2, 3), {Action: Export, To: 3}, {Action: Cancel, From: 9}, {Action: RunNow}},
	}
	r, _ := p.Apply(&o, &p.log)
	return o.Append(nil), r.Append(nil), p.Append(nil)
}

func TestGoldenBytesOfAnOrderedQueue(t *testing.T) {
	op, reply, table := orderedSamples(t)
	for got, want := range map[string]string{
		string(op):    "000000000000000000b280e2c4f2a2990332000000640003040181031bf8b9469a21408c0405000001afb09d9ec7eeccabe9010203904e037768790c000000000003000012000000000900000013000000000000000002882701",
		string(reply): "afb09d9ec7eeccabe9010401ffffffffffffffffff01c0843d0003000001010000000100010000000103ffffffffffffffffff0100ffffffffffffffffff01ffffffffffffffffff01ffffffffffffffffff0102040000000000000103000000000000000001010180a0f1c2b134",
		string(table): "b280e2c4f2a2990332320100afb09d9ec7eeccabe90104000303000101000000030181031bf8b9469a21408c0001bca09c0101000000000000000102001f4e961eb632c6e600000001f50280c0e285e368010601037768793f84d8441c0b5a570000020180a0f1c2b13401a10107001f4e961eb632c6e6",
	} {
		if hex.EncodeToString([]byte(got)) != want {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func BenchmarkOrderedJob(b *testing.B) {
	p := newOrdered(b, DeadPass, "")
	for b.Loop() {
		if p.status.Available == 0 {
			p.sendMany(10_000, 1000)
		}
		r := p.do(take(1, 1))[0].Runs[0]
		p.do(p.ack(Accept, 1, r.From, r.To))
	}
}

func TestADueMessageStaysPinnedInTheBacklog(t *testing.T) {
	p, key := newOrdered(t, DeadPass, "a"), HashKey([]byte("a"))
	p.scan(Run{From: 1, To: 2, Key: key, State: Scheduled, Time: p.time.Wall/1000 + 5})
	p.wait(5)
	p.ExpireBelow(2, &p.log)
	p.expect(take(1, 9), "1-2#1")
}

func TestASnapshotKeepsTheOrderAcrossItsDumps(t *testing.T) {
	for first, want := range map[State]State{Leased: Waiting, Waiting: Waiting, Backlog: Backlog, Scheduled: Ready} {
		s := NewCollector(SnapshotMax, 1)
		s.Add(Result{Runs: []Run{{From: 5, To: 6, Key: 7, State: first}}, Next: 6}, &Status{Next: 99})
		s.Add(Result{Runs: []Run{{From: 9, To: 10, Key: 7, State: Ready}}, Next: End}, &Status{Next: 99})
		if got := s.Runs[1].State; got != want {
			t.Errorf("after a message in state %d, the next has state %d, want %d", first, got, want)
		}
	}
}

func TestARevivedMessageGoesBeforeOneThatHasNotStarted(t *testing.T) {
	p := newOrdered(t, DeadPass, "aaa")
	for offset := range uint64(3) {
		p.do(take(1, 1))
		p.do(p.ack(Reject, 1, offset, offset+1))
	}
	p.changes(Revive, 2, 1)
	p.changes(Revive, 1, 1)
	p.expect(take(1, 9), "1-2#1")
	p.do(p.ack(Release, 1, 1, 2))
	p.changes(Revive, 0, 1)
	p.expect(take(1, 9), "1-2#2")
}

// A start must load as many as an earlier release has let the queue take.
func TestDeadLettersOfManyKeysTakeLessThanTheirEstimate(t *testing.T) {
	const keys = 120_000
	before, q := heapBytes(), &queue{order: DeadStop}
	for offset := range uint64(keys) {
		q.insert(Run{From: offset, To: offset + 1, Key: offset*0x9e3779b97f4a7c15 | 1, State: Dead, Cause: Rejected})
	}
	if memory := int64(heapBytes() - before); memory > int64(q.size()/2) {
		t.Errorf("they take %d bytes, and count as %d", memory, q.size())
	}
}
