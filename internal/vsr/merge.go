package vsr

import "bytes"

// outcome is the result of merging the votes of a view change.
type outcome uint8

const (
	mergeAwaitingQuorum outcome = iota // too few votes
	mergeAwaitingRepair                // undecided: another vote may decide
	mergeDeadlocked                    // undecided, although all replicas have voted
	mergeReady                         // the log is decided
)

// mergedLog is the initial log of a new view: the ops commit+1..op.
type mergedLog struct {
	commit         Op
	commitIdentity Identity
	op             Op
	identity       Identity
	headers        []Header
	nacked         bool // a voter has op+1, which was discarded because a nack quorum never had it
}

// merge decides the log of a new view from the do_view_change messages, the votes.
//
// The canonical votes are those with the highest log_view: their senders had installed the latest
// log in which an op could commit. If all of them are "unknown" for an op, votes with a lower
// log_view may decide (see merger.canonical). For each op above the highest commit point, in order:
//
//   - If a nack quorum never had the op, the log ends before it: it cannot have reached a replication
//     quorum. A replica that has not voted, or voted "unknown", gives no nack.
//   - Otherwise the op stays if a canonical vote has it.
//   - Otherwise the merge waits for more votes.
//
// Two canonical votes can hold different prepares for one op. That happens when one sender crashed
// while it was installing the log of a later view, which no other voter knows about. Neither
// prepare was committed then. A committed op is in every log that is installed, even partly, after
// its commit, so all canonical votes that reach the op would agree. And had the op committed in a
// view later than theirs, some voter would have acknowledged it and would have a higher log_view.
// So the merge may keep either prepare, and the ops that do not chain to it were not committed
// either (docs/internals/decisions/0009).
func merge(q Quorums, votes []Message) (mergedLog, outcome) {
	if len(votes) < q.ViewChange {
		return mergedLog{}, mergeAwaitingQuorum
	}
	m := newMerger(q, votes)
	log := mergedLog{commit: m.commit, commitIdentity: m.commitIdentity, op: m.commit, identity: m.commitIdentity}
	for op := m.commit + 1; op <= m.head; op++ {
		canonical, decides := m.canonical(op)
		if !decides && !m.forked { // checked first: votes that may not decide cannot prove a fork either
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
	logView        View // the highest among the votes
	commit         Op
	commitIdentity Identity
	head           Op
	forked         bool // canonical votes hold different prepares for one op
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

// at returns the header that a vote has for op.
func at(v *Message, op Op) (Header, bool) {
	if v.Unknown || op <= v.Commit || op > v.Op {
		return Header{}, false
	}
	return v.Headers[op-v.Commit-1], true
}

// held reports whether any vote has a header for op.
func (m *merger) held(op Op) bool {
	for i := range m.votes {
		if _, has := at(&m.votes[i], op); has {
			return true
		}
	}
	return false
}

// provenCommit returns the highest op that a vote proves to be committed, and its identity. The
// identity must come from the same vote: another vote may hold a discarded prepare at that op,
// whatever its log_view, if the better informed votes are "unknown".
func provenCommit(v *Message) (Op, Identity) {
	if v.Unknown {
		return 0, Identity{}
	}
	op := v.Commit
	if n := len(v.Headers); n > 0 {
		op = max(op, v.Headers[n-1].Commit) // was committed when the last op was proposed
	}
	if v.Op > PipelineCeiling {
		op = max(op, v.Op-PipelineCeiling) // at most one pipeline of ops can be uncommitted
	}
	if h, has := at(v, op); has {
		return op, h.Identity
	}
	return v.Commit, v.CommitIdentity
}

// certain reports whether a vote is definite about op: its sender has the op, or never had it.
func certain(v *Message, op Op) bool { return !v.Unknown && (op <= v.Op || op > v.Doubt) }

// canonical returns the highest log_view among the votes that are definite about op, and whether
// these votes may decide it.
//
// They may if no vote has a higher log_view. Otherwise a prepare could have been committed at op in
// that later view, by replicas that have since lost it. A nack quorum of definite votes rules this
// out: none of their senders had the log of such a view, so a prepare that was committed at op is
// in their logs.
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

// candidate returns a header for op, from a canonical vote, that chains to parent. If there are
// several, any is safe; it picks the one that was proposed in the latest view.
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

// nacks counts the voters that never acknowledged the candidate for op. Either op is above
// everything that the voter ever had, or the voter's log_view is below the canonical one and it
// holds a different prepare. A canonical vote with a different prepare is not a nack. Without a
// candidate, the count applies to any prepare that may have been at op.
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
