package broker_test

import (
	"testing"

	"galgo"
	"galgo/internal/broker/groups"
)

type slowReceiver struct{}

func (slowReceiver) IsBehind() bool  { return true }
func (slowReceiver) HasClosed() bool { return false }

func TestAFetchOfAClientThatIsBehindDeliversOnlyWhatItCommits(t *testing.T) {
	r := newRig(t)
	r.makeTopic(2)
	s := r.signedIn(r.conn, galgo.ClientID{1})
	f := groups.Fetch{Consumer: first(0, 1).Consumer, Stream: stream, Topic: topic, Count: 9, Bytes: 64 << 10, Commit: true, Receiver: slowReceiver{}}
	for id := range uint32(2) {
		r.send(s, galgo.ToPartition(id), 0, "a")
		f.Targets = append(f.Targets, groups.Target{Partition: id, Strategy: galgo.FromNext()})
	}
	for i := range f.Targets {
		sections, code := r.conn.Consumer().Fetch(t.Context(), s.Caller(uint64(1+i)), &f)
		if code != galgo.CodeOK || sections[i].Messages == nil || sections[1-i].Messages != nil || f.Late == nil || f.Late(t.Context()) != galgo.CodeOK {
			t.Fatalf("fetch %d: %+v, %v", i, sections, code)
		}
		sections.Release()
	}
}
