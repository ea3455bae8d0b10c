package vsr

import "bytes"

// outcome of a merge.
type outcome uint8

const (
	mergeAwaitingQuorum outcome = iota // too few votes
	mergeAwaitingRepair                // undecided: another vote may decide
	mergeDeadlocked                    // undecided, and all have voted
	mergeReady                         // the log is decided
)

// mergedLog is what a new view begins with: the ops commit+1..op.
type mergedLog struct {
	commit         Op
	commitIdentity Identity
	op             Op
	identity       Identity
	headers        []Header
	nacked         bool // a voter has the op after it, but a nack quorum never had that op
}

// merge decides the log of a new view from the votes for it. The canonical votes are
// those with the highest log_view: their senders had installed the last log in which
// anything could commit. If none of them can tell about an op, votes with a lower
// log_view decide about it (merger.canonical). For each op above the highest commit
// point, in order:
//
//   - If a nack quorum never had it, the log ends before it: no replication quorum can
//     have held it. A replica that is silent, or cannot tell, gives no nack.
//   - Else it stays, if a canonical vote has it.
//   - Else the merge waits for more votes.
//
// Two canonical votes may hold different ops at one position, if one of the senders
// crashed while it installed a later log that no other voter knows of. Then neither op
// was ever committed. For a committed op is in every log that was installed or begun
// after it, so all canonical votes that reach the position agree on it; and if it was
// committed in a view later than theirs, one of the voters acknowledged it and has a
// higher log_view. So either op may be kept, and what does not continue from it was
// never committed either (docs/decisions/0009).
func merge(q Quorums, votes []Message) (mergedLog, outcome) {
	if len(votes) < q.ViewChange {
		return mergedLog{}, mergeAwaitingQuorum
	}
	m := newMerger(q, votes)
	log := mergedLog{commit: m.commit, commitIdentity: m.commitIdentity, op: m.commit, identity: m.commitIdentity}
	for op := m.commit + 1; op <= m.head; op++ {
		canonical, decides := m.canonical(op)
		if !decides && !m.forked { // first: votes that may not decide prove no fork either
			return log, m.undecided()
		}
		h, found := m.candidate(op, log.identity, canonical)
		switch {
		case m.nacks(op, h, found, canonical) >= q.Nack:
			log.nacked = m.held(op)
			return log, mergeReady
		case found:
			log.headers = append(log.headers, h)
			log.op, log.identity = op, h.Identity
		case m.forked:
			return log, mergeReady
		default:
			return log, m.undecided()
		}
	}
	return log, mergeReady
}

type merger struct {
	quorums        Quorums
	votes          []Message
	logView        View // the highest of the votes
	commit         Op
	commitIdentity Identity
	head           Op
	forked         bool // canonical votes hold different ops at one position
}

func newMerger(q Quorums, votes []Message) *merger {
	m := &merger{quorums: q, votes: votes}
	for i := range votes {
		v := &votes[i]
		m.logView = max(m.logView, v.LogView)
		if op, id := provenCommit(v); op > m.commit {
			m.commit, m.commitIdentity = op, id
		}
	}
	m.head = m.commit
	for i := range votes {
		if v := &votes[i]; v.LogView == m.logView {
			m.head = max(m.head, v.Op, v.Doubt)
		}
	}
	return m
}

func (m *merger) undecided() outcome {
	if len(m.votes) < m.quorums.Replicas {
		return mergeAwaitingRepair
	}
	return mergeDeadlocked
}

// at returns what a vote says it has at op.
func at(v *Message, op Op) (Header, bool) {
	if v.Unknown || op <= v.Commit || op > v.Op {
		return Header{}, false
	}
	return v.Headers[op-v.Commit-1], true
}

// held reports whether any vote has an op at this position.
func (m *merger) held(op Op) bool {
	for i := range m.votes {
		if _, has := at(&m.votes[i], op); has {
			return true
		}
	}
	return false
}

// provenCommit returns the highest op that a vote proves committed. Only this vote may name its identity: another
// may have a dropped op there, whatever its log_view, if those that know better cannot tell.
func provenCommit(v *Message) (Op, Identity) {
	if v.Unknown {
		return 0, Identity{}
	}
	op := v.Commit
	if n := len(v.Headers); n > 0 {
		op = max(op, v.Headers[n-1].Commit) // committed when this op was sealed
	}
	if v.Op > PipelineCeiling {
		op = max(op, v.Op-PipelineCeiling) // a pipeline is the most that can be uncommitted
	}
	if h, has := at(v, op); has {
		return op, h.Identity
	}
	return v.Commit, v.CommitIdentity
}

// certain reports whether a vote can tell about op: its sender has it, or never had it.
func certain(v *Message, op Op) bool { return !v.Unknown && (op <= v.Op || op > v.Doubt) }

// canonical returns the highest log_view among the votes that can tell about op, and
// whether these votes may decide about it. They may if no vote has a higher log_view.
// Else something may have been committed at op in a later view, by replicas that have
// lost it since. A nack quorum of votes that can tell excludes this, as none of their
// senders had the log of such a view: what was committed at op is then in their logs.
func (m *merger) canonical(op Op) (logView View, decides bool) {
	n := 0
	for i := range m.votes {
		if v := &m.votes[i]; certain(v, op) {
			logView = max(logView, v.LogView)
			n++
		}
	}
	return logView, n > 0 && logView == m.logView || n >= m.quorums.Nack
}

// candidate returns the header at op that follows parent in a canonical vote. Of several
// any will do; it takes the one that was sealed in the latest view.
func (m *merger) candidate(op Op, parent Identity, canonical View) (best Header, found bool) {
	for i := range m.votes {
		v := &m.votes[i]
		h, ok := at(v, op)
		if !ok || v.LogView != canonical {
			continue
		}
		if h.Parent != parent || found && h.Identity != best.Identity {
			m.forked = true
		}
		if h.Parent == parent && (!found || later(h, best)) {
			best, found = h, true
		}
	}
	return best, found
}

func later(a, b Header) bool {
	if a.View != b.View {
		return a.View > b.View
	}
	return bytes.Compare(a.Identity[:], b.Identity[:]) > 0
}

// nacks counts the voters that never acknowledged the candidate at op: the op is above
// all that they ever had, or their log_view is lower than the canonical one and they hold
// something else there. A canonical vote that holds something else is no nack. Without a
// candidate, nacks counts for any op that may have been there.
func (m *merger) nacks(op Op, h Header, found bool, canonical View) int {
	n := 0
	for i := range m.votes {
		v := &m.votes[i]
		if !certain(v, op) {
			continue
		}
		has, ok := at(v, op)
		switch {
		case op > v.Op:
			n++
		case ok && v.LogView < canonical && (!found || has.Identity != h.Identity):
			n++
		}
	}
	return n
}
