package kafka

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/protocol/kafka/records"
)

func pushDueIn(f *inFlight, d time.Duration) *request {
	r := &request{flight: flight{deadline: time.Now().Add(d)}}
	f.push(r)
	return r
}

func wantPop(t *testing.T, f *inFlight, want *request, completed bool, after time.Duration) {
	t.Helper()
	began := time.Now()
	if r, got := f.pop(); r != want || got != completed || time.Since(began) != after {
		t.Fatalf("request %p, completed %v, after %v; want %p, %v, %v", r, got, time.Since(began), want, completed, after)
	}
}

func TestRequestsLeaveInOrderAtTheirOwnDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f inFlight
		f.init(8)
		quick := pushDueIn(&f, time.Hour)
		time.AfterFunc(time.Second, func() { f.complete(quick) })
		wantPop(t, &f, quick, true, time.Second)

		// The timer is still set for the first request.
		short, long, overtaking, shortest := pushDueIn(&f, 2*time.Second), pushDueIn(&f, 5*time.Second), pushDueIn(&f, time.Hour), pushDueIn(&f, time.Second)
		f.complete(overtaking)
		wantPop(t, &f, short, false, 2*time.Second)
		f.complete(short) // A late reply concerns no other request.
		wantPop(t, &f, long, false, 3*time.Second)
		wantPop(t, &f, overtaking, true, 0)
		wantPop(t, &f, shortest, false, 0)

		last := pushDueIn(&f, time.Hour)
		f.close()
		time.AfterFunc(time.Second, f.abandon)
		wantPop(t, &f, last, false, time.Second)
		wantPop(t, &f, nil, false, 0)
	})
}

func TestReaderWaitsAtTheLimitOfRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f inFlight
		f.init(1)
		began := time.Now()
		pushDueIn(&f, time.Second)
		go f.pop()
		if pushDueIn(&f, time.Hour); time.Since(began) != time.Second {
			t.Errorf("the second request is taken after %v", time.Since(began))
		}
	})
}

func TestBatchFollowsOnlyAnUnconfirmedOne(t *testing.T) {
	var u unconfirmedSequences
	add := func(producer int64, first int32, want bool) batchTicket {
		t.Helper()
		ticket, follows, err := u.add(0, 0, &records.Produced{Producer: producer, Sequence: first, Count: 1})
		if follows != want || err != nil {
			t.Errorf("batch %d of producer %d follows another: %v, %v", first, producer, follows, err)
		}
		return ticket
	}
	add(1, 0, false)
	first := add(1, 0, false) // a retry
	add(1, 1, true)
	add(2, 1, false)
	u.remove(first)
	u.remove(add(1, 2, true))
	add(1, 3, false)
}

func TestNoBatchOvertakesOneThatWasNotNoted(t *testing.T) {
	var u unconfirmedSequences
	var last batchTicket
	for producer := range int64(unconfirmedMax) {
		last, _, _ = u.add(0, 0, &records.Produced{Producer: producer, Count: 1})
	}
	for first := range int32(2) {
		if _, _, err := u.add(0, 0, &records.Produced{Producer: unconfirmedMax, Sequence: first, Count: 1}); err == nil {
			t.Errorf("batch %d is accepted", first)
		}
		u.remove(last)
	}
}
