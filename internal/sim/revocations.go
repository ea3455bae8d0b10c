package sim

import (
	"math/rand/v2"
	"slices"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// faultRevoke drops the frames of a group to a backup that has just quiesced. The backup can then learn only from the
// heartbeats of the shards that its primary has woken, and the fault disturbs those too.
const faultRevoke fault = "revoke"

// A disturbance is what happens between a primary and a backup whose group is muted.
type disturbance int

const (
	revocationLost      disturbance = iota // the first heartbeat that revokes the group is lost
	declarationRepeated                    // the quiesce message arrives again once its revocation is acknowledged
	heartbeatRepeated                      // an old heartbeat of the primary arrives in the place of each new one
	backupUnheard                          // the backup's heartbeats and all revocations are lost, until the primary begins a new epoch
	primaryRestarted                       // the primary restarts, and no broken connection is noticed
	disturbances
)

// revocationFaults implements faultRevoke. It disturbs one group at a time.
type revocationFaults struct {
	w   *world
	rng *rand.Rand

	declaration []byte // the last quiesce frame
	group       vsr.GroupID
	primary     membership.NodeID
	backup      membership.NodeID
	how         disturbance
	until       int64  // the end of the disturbance
	kept        []byte // the frame to repeat
	revoked     bool   // the primary has revoked the group since the disturbance began
}

// drops reports whether a frame is lost.
func (r *revocationFaults) drops(m *membership.Frame, frame []byte) bool {
	switch w := r.w; {
	case !w.plan.faults[faultRevoke] || w.faultsEnded || w.nemesis.scenario != nil:
		return false
	case w.now >= r.until:
		r.awaitAgreement(m, frame)
		return false
	case m.Kind != vsr.MessageShardHeartbeat:
		return m.Group == r.group && (m.To() == r.backup || m.From() == r.backup)
	case m.From() == r.backup && m.To() == r.primary:
		return r.how == backupUnheard
	}
	return m.From() == r.primary && m.To() == r.backup && r.dropsHeartbeat(m, frame)
}

// awaitAgreement begins a disturbance when a backup responds to the last quiesce message.
func (r *revocationFaults) awaitAgreement(m *membership.Frame, frame []byte) {
	w := r.w
	if m.Kind == vsr.MessageQuiesce {
		r.declaration, r.group, r.primary, r.backup = frame, m.Group, m.From(), m.To()
	}
	if m.Kind != vsr.MessageQuiesceOk || m.Group != r.group || m.From() != r.backup || m.To() != r.primary {
		return
	}
	timeout := w.plan.electionTimeout()
	r.how, r.until, r.kept, r.revoked = disturbance(r.rng.IntN(int(disturbances))), w.now+between(r.rng, 2*timeout, 4*timeout), nil, false
	w.cover.countFault(faultRevoke)
	w.logf("group %d is muted at n%d, with disturbance %d", r.group, r.backup, r.how)
	switch n, group := w.nodes[r.primary], r.group; r.how {
	case primaryRestarted:
		w.after(between(r.rng, 1, timeout/2), func() { r.restart(n) })
	case backupUnheard:
		r.until += timeout
		w.after(timeout/2, func() { r.write(group) })
	}
}

func (r *revocationFaults) write(group vsr.GroupID) {
	if !r.w.faultsEnded && r.w.nemesis.scenario == nil {
		pick(r.rng, r.w.clientSet.clients...).writeTo(group)
	}
}

func (r *revocationFaults) restart(n *node) {
	if n.engine == nil || n.paused || r.w.faultsEnded || r.w.nemesis.mustNotDisturb() {
		return
	}
	n.unseen = true
	n.crash(endKill)
	n.unseen = false
	r.w.nemesis.revive(n)
}

// dropsHeartbeat handles a heartbeat from a shard of the primary to the backup.
func (r *revocationFaults) dropsHeartbeat(m *membership.Frame, frame []byte) bool {
	if r.w.nodes[r.primary].loopOf(r.group) != 1+int(m.Link.Shard) {
		return false
	}
	revokes := slices.ContainsFunc(slices.Collect(m.Revocations()), func(v vsr.Revocation) bool { return v.Group == r.group })
	first := revokes && !r.revoked
	r.revoked = r.revoked || revokes
	switch {
	case r.how == declarationRepeated && first:
		r.repeat(r.declaration, 3*int64(r.w.plan.timing.HeartbeatTicks)*10*millisecond)
	case r.how == heartbeatRepeated && r.kept == nil:
		r.kept = frame
	case r.how == heartbeatRepeated:
		r.repeat(r.kept, r.w.plan.network.delayMax)
		return true
	}
	return r.how == revocationLost && first || r.how == backupUnheard && revokes
}

func (r *revocationFaults) repeat(frame []byte, delay int64) {
	from, to := r.primary, r.w.nodes[r.backup]
	r.w.after(delay, func() { r.w.net.deliver(from, to, frame) })
}
