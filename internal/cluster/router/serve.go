package router

import (
	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// HandleCall executes or refuses a request that a peer has forwarded, and never forwards it again. An
// empty response means that the request was not executed.
func (r *Router) HandleCall(from membership.NodeID, subject uint8, body []byte, respond func([]byte)) {
	switch subject {
	case peer.SubjectMetadata:
		if req, err := decodeMetadata(body); err == nil {
			r.Local.Metadata(req, func(v metadata.Response) {
				if refusedMetadata(&v) {
					r.refuse(0, respond)
				} else {
					r.AnnounceCommit()
					respond(appendMetadataReply(nil, &v))
				}
			})
			return
		}
	case peer.SubjectApplied:
		r.serveApplied(body, respond)
		return
	case peer.SubjectFollowed:
		respond(r.encodeFollowed())
		return
	case peer.SubjectFresh:
		if len(body) == 0 {
			r.readIndex(func(v freshness) {
				r.AnnounceCommit()
				respond(appendFreshness(nil, &v))
			})
			return
		}
	default:
		if !isWrite(subject) {
			break
		}
		if process, attempt, rest, err := cutAttempt(body); err == nil && from < membership.NodesMax {
			w := &remoteWrite{order: &r.remote, from: from, process: process, attempt: attempt, arrival: r.arrivals.Add(1)}
			r.executeRemote(w, subject, rest, respond)
			return
		}
	}
	respond(nil)
}

// refuse responds that the request was not executed. On the primary the response says that it is
// busy, so that the sender backs off. Otherwise the sender looks up the primary again.
func (r *Router) refuse(group uint64, respond func([]byte)) {
	if r.partitions != nil && r.partitions.Lacks(group) { // Leader would ask other nodes.
		respond(nil)
		return
	}
	r.Leader(group, func(leader membership.NodeID, known bool) {
		if known && leader == r.self {
			respond([]byte{reasonBusy})
		} else {
			respond(nil)
		}
	})
}

// refuseWrite refuses a forwarded write, and with it all later ones of its attempt.
func (r *Router) refuseWrite(w *remoteWrite, respond func([]byte)) {
	w.refuse()
	r.refuse(w.key.group, respond)
}

// validateForwarded checks a batch that another node has received from a producer, and may have compressed.
func validateForwarded(b batch.Batch) error {
	if b.IsCompressed() {
		return b.ValidateStored()
	}
	return b.ValidateProduced()
}

// executeRemote executes a write that another node has forwarded, or refuses it.
func (r *Router) executeRemote(w *remoteWrite, subject uint8, body []byte, respond func([]byte)) {
	if subject == peer.SubjectSend {
		req, seen, err := decodeSend(body)
		if err != nil || !req.IsProbe() && validateForwarded(req.Batch) != nil {
			respond(nil)
			return
		}
		w.key, req.Gate = queueKey{req.Client, req.Group}, w
		reply := func(v partition.SendReply) {
			if v.Code == galgo.CodeTransientNotAccepted {
				r.refuseWrite(w, respond)
			} else {
				respond(appendSendReply(nil, &v))
			}
		}
		r.ifAllowed(w, req.User, req.Born, metadata.RuleSend, seen, respond, func() { r.Local.SendAll([]partition.Send{{SendRequest: req, Done: reply}}) },
			func() { reply(partition.SendReply{Code: galgo.CodeUnauthorized}) })
		return
	}
	req, write, err := decodeWrite(subject, body)
	if err != nil {
		respond(nil)
		return
	}
	w.key, req.Gate = queueKey{req.Client, req.Group}, w
	reply := func(v partition.OffsetReply) {
		if v.Code == galgo.CodeTransientNotAccepted {
			r.refuseWrite(w, respond)
		} else {
			respond(appendOffsetReply(nil, &v))
		}
	}
	if isOfNode(subject) {
		r.Local.Write(req, write, reply)
		return
	}
	r.ifAllowed(w, req.User, req.Born, ruleOf(write), req.Seen, respond, func() { r.Local.Write(req, write, reply) },
		func() { reply(partition.OffsetReply{Code: galgo.CodeUnauthorized}) })
}

// isOfNode reports whether a write has no user and no client, and may be repeated. A decided transaction must end whatever the
// permissions are, and the op of a queue combines requests that its node has checked.
func isOfNode(subject uint8) bool {
	return subject == peer.SubjectEndTransaction || subject == peer.SubjectQueue
}

// ruleOf returns the permission that a user needs for a write.
func ruleOf(write partition.WriteBody) metadata.Rule {
	switch write.(type) {
	case partition.DeleteRecords:
		return metadata.RuleDeleteTopic
	case partition.ReadBarrier:
		return metadata.RuleDescribeTopic
	}
	return metadata.RulePoll
}

// ifAllowed calls do if the user may write, and deny if not. It sends a retriable refusal if the
// metadata of this node is too old to decide.
func (r *Router) ifAllowed(w *remoteWrite, user uint32, born uint64, rule metadata.Rule, seen uint64, respond func([]byte), do, deny func()) {
	switch r.authorize(w.key.group, schema.Actor{User: user, Born: born}, rule, seen) {
	case allowed:
		do()
	case denied:
		deny()
	default:
		w.refuse()
		respond(nil)
	}
}

// permission is the result of the primary's permission check of a forwarded write.
type permission uint8

const (
	unknown permission = iota // The metadata of this node may be out of date.
	allowed
	denied
)

// authorize checks the permissions of a write again, because the forwarding node may not have
// applied their revocation yet. This node must have applied the metadata ops up to and including
// seen, as the forwarding node had, because those ops may have granted the permission. If the
// partition does not exist, the engine refuses the write.
func (r *Router) authorize(group uint64, who schema.Actor, rule metadata.Rule, seen uint64) permission {
	view := r.View()
	if !r.Current() || view.Op() < seen {
		return unknown
	}
	if p, ok := view.PartitionOf(group); ok && !view.AllowsForwarded(who, rule, p.Stream, p.Topic) {
		return denied
	}
	return allowed
}
