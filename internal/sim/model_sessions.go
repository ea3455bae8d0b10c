package sim

import (
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// sessionLedger follows the shared sessions through the logs of the metadata and of the partitions. Its maps are only
// looked up.
type sessionLedger struct {
	w       *world
	views   []*metadata.View // by op
	all     map[uint64]*sessionRecord
	clients map[galgo.ClientID]galgo.ClientID // by the id of the session's partition.SharedProducer

	writes map[requestKey]*offsetWrite
	// committed has the fetches that have stored an offset, and withheld those that have returned no messages.
	committed, withheld map[requestKey]bool
}

type sessionRecord struct {
	client    galgo.ClientID
	attached  int64 // the last time at which it was attached
	ended     bool
	forgotten []vsr.GroupID // the partitions that have removed it
}

// requestKey identifies a request in one partition.
type requestKey struct {
	client galgo.ClientID
	number uint64
	group  vsr.GroupID
}

func newSessionLedger(w *world) sessionLedger {
	return sessionLedger{
		w: w, views: []*metadata.View{nil}, all: map[uint64]*sessionRecord{}, clients: map[galgo.ClientID]galgo.ClientID{},
		writes: map[requestKey]*offsetWrite{}, committed: map[requestKey]bool{}, withheld: map[requestKey]bool{},
	}
}

// sessionTimeout is how long a shared session outlives its use, in µs.
func (p *plan) sessionTimeout() int64 {
	return micros(backend.SessionTimeout(duration(p.work.heartbeat)))
}

func (l *sessionLedger) hasEnded(session uint64) bool {
	return l.all[session] != nil && l.all[session].ended
}

// clientOf returns the client id of the sender of an op.
func (l *sessionLedger) clientOf(sender galgo.ClientID) galgo.ClientID {
	if client, ok := l.clients[sender]; ok {
		return client
	}
	return sender
}

// learn checks what a metadata op has done to the shared sessions.
func (l *sessionLedger) learn(p *vsr.Prepare, before, after *metadata.View) {
	l.views = append(l.views, after)
	for was := range before.SharedSessions() {
		l.follow(p, was, before, after)
	}
	if c, ok := after.Client(p.Client); ok && c.IsShared() && l.all[c.Epoch] == nil {
		l.all[c.Epoch], l.clients[partition.NewSharedProducer(c.Epoch).ID] = &sessionRecord{client: c.ID}, c.ID
	}
}

func (l *sessionLedger) follow(p *vsr.Prepare, was *metadata.Client, before, after *metadata.View) {
	w, r := l.w, l.all[was.Epoch]
	if !was.Detached {
		r.attached = w.now
	}
	is, ok := after.Client(was.ID)
	r.ended = !ok || is.Epoch != was.Epoch
	memberships := func(v *metadata.View) int { return len(slices.Collect(v.Memberships(was.ID))) }
	switch op := schema.Operation(p.Operation); {
	case op == schema.OperationRegister && p.Client == was.ID && r.ended:
		w.fail("once", "op %d repeats the login of the shared session %d, and ends it", p.Op, was.Epoch)
	case op != schema.OperationReportSessions && op != schema.OperationDepart && op != schema.OperationDetach:
	case r.ended && w.now-r.attached < w.plan.sessionTimeout():
		w.fail("sessions", "op %d ends the shared session %d, which was attached until %s", p.Op, was.Epoch, seconds(r.attached))
	case r.ended:
		w.cover.SessionsExpired++
	case memberships(after) != memberships(before):
		w.fail("sessions", "op %d takes memberships from the shared session %d, which lives on", p.Op, was.Epoch)
	case is.Home != was.Home:
		w.cover.SessionsMoved++
	}
}

// learnWrite checks an op that stores or deletes an offset. effective means that the partition has not refused it.
func (l *sessionLedger) learnWrite(g *groupModel, p *vsr.Prepare, ownerEpoch uint64, effective bool) {
	key := requestKey{p.Client, p.Request, g.id}
	switch o := l.writes[key]; {
	case o == nil:
		l.committed[key] = l.committed[key] || effective
		l.checkWithheld(key)
	case o.op != 0 && !g.forgot:
		l.w.fail("once", "op %d of group %d repeats the offset write %+v", p.Op, g.id, o)
	case g.generation() != o.partition.PurgeGeneration || ownerEpoch != o.ownerEpoch:
		l.w.fail("positions", "op %d of group %d writes an offset after purge %d and under owner epoch %d; the client meant %d and %d",
			p.Op, g.id, g.generation(), ownerEpoch, o.partition.PurgeGeneration, o.ownerEpoch)
	case effective:
		o.op = p.Op
	}
}

// withhold records that a fetch has returned no messages of a partition.
func (l *sessionLedger) withhold(key requestKey) {
	l.withheld[key] = true
	l.checkWithheld(key)
}

func (l *sessionLedger) checkWithheld(key requestKey) {
	// The deletion of a partition may fail a fetch whose offset is being stored, and takes that offset with it.
	if l.withheld[key] && l.committed[key] && l.w.model.exists(key.group) {
		l.w.fail("fetches", "fetch %d of %v has stored an offset in group %d, but has returned no messages of it", key.number, key.client, key.group)
	}
}

// learnForgotten checks that a partition removes only sessions that have ended.
func (l *sessionLedger) learnForgotten(g *groupModel, p *vsr.Prepare) error {
	sessions, err := partition.DecodeForgetSessions(p.Body)
	for _, session := range sessions {
		if !l.hasEnded(session) {
			l.w.fail("sessions", "op %d of group %d forgets the shared session %d, which has not ended", p.Op, g.id, session)
			break
		}
		l.w.cover.SessionsForgotten++
		l.all[session].forgotten = append(l.all[session].forgotten, g.id)
	}
	return err
}
