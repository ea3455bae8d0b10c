package sim

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// byHand returns a cluster that does not run. The test tells it what its replicas apply.
func byHand(t *testing.T) *world {
	t.Helper()
	w, err := play(Options{Seed: 1, Replicas: 3, Steps: 1}, false)
	if err != nil {
		t.Fatal(err)
	}
	w.failure = nil
	return w
}

const handGroup = 99

// opByHand returns an op that deletes the offset of a consumer, which needs no earlier op.
func opByHand(op vsr.Op, consumer uint32) *vsr.Prepare {
	body := partition.DeleteOffset{Kind: galgo.ConsumerSingle, Key: consumer}.Append(nil)
	p := &vsr.Prepare{Header: vsr.Header{Group: handGroup, Op: op, Operation: partition.OpDeleteOffset}, Body: body}
	p.Identity = vsr.Identity{byte(op), byte(consumer)}
	return p
}

// raiseByHand lets all nodes apply the first op of a partition.
func raiseByHand(w *world) {
	for _, n := range w.nodes {
		w.model.applies(n, &vsr.Prepare{Header: vsr.Header{Group: handGroup, Op: 1, Operation: partition.OpRaise, Identity: vsr.Identity{1}}})
	}
}

func acknowledgement(view vsr.View, op vsr.Op) *membership.Frame {
	return &membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepareOk, Group: handGroup, View: view, Op: op}}
}

// aBackup returns a backup of the metadata group, and a function that makes heartbeats of its primary.
func aBackup(w *world) (*node, func(commit vsr.Op) *membership.Frame) {
	n := w.nodes[0]
	s, _ := n.status(vsr.MetadataGroup)
	if s.Leader == n.id {
		n = w.nodes[1]
	}
	silence := n.silences[vsr.MetadataGroup]
	silence.owed = 0 // The run may have had a silence of its own, at a later op than those made by hand.
	n.silences[vsr.MetadataGroup] = silence
	return n, func(commit vsr.Op) *membership.Frame {
		return &membership.Frame{Message: vsr.Message{Kind: vsr.MessageCommit, View: s.State.View, Commit: commit, Beat: 1<<32 + uint64(commit)}}
	}
}

// longSilence is more ticks than any election timeout has.
const longSilence = 1000

func wantFailure(t *testing.T, w *world, check string) {
	t.Helper()
	switch {
	case check == "" && w.failure != nil:
		t.Errorf("a history that is right fails: %v", w.failure)
	case check != "" && (w.failure == nil || w.failure.Check != check):
		t.Errorf("got %v, want a failure of %q", w.failure, check)
	}
}

// The checker compares replicas with what was applied, and with nothing else: a replica may lose an
// op that it acknowledged if a later view dropped it before it was applied.
func TestCheckerByHand(t *testing.T) {
	for name, c := range map[string]struct {
		check string
		tell  func(w *world)
	}{
		"another op took the place of one that was only acknowledged": {"", func(w *world) {
			raiseByHand(w)
			w.checks.shown[2][handGroup] = vsr.State{View: 1} // node 2 took part in view 0 and moved on
			for _, n := range w.nodes {
				w.model.applies(n, opByHand(2, 7))
			}
		}},
		"two replicas apply two ops at one place": {"agreement", func(w *world) {
			raiseByHand(w)
			w.model.applies(w.nodes[0], opByHand(2, 7))
			w.model.applies(w.nodes[2], opByHand(2, 8))
		}},
		"the same identity with other bytes": {"agreement", func(w *world) {
			raiseByHand(w)
			w.model.applies(w.nodes[0], opByHand(2, 7))
			p := opByHand(2, 8)
			p.Identity = opByHand(2, 7).Identity
			w.model.applies(w.nodes[2], p)
		}},
		"an op is left out": {"order", func(w *world) {
			raiseByHand(w)
			w.model.applies(w.nodes[0], opByHand(2, 7))
			w.model.applies(w.nodes[0], opByHand(4, 7))
		}},
		"an op is applied twice": {"order", func(w *world) {
			raiseByHand(w)
			for _, op := range []vsr.Op{2, 3, 3} {
				w.model.applies(w.nodes[0], opByHand(op, 7))
			}
		}},
		"an op precedes the raise of its partition": {"level", func(w *world) {
			w.model.applies(w.nodes[0], opByHand(1, 7))
		}},
		"a replica comes back without what it has acknowledged": {"held", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 3}})
		}},
		"a replica comes back with what it has acknowledged": {"", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 4))
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 5, State: vsr.State{View: 3}})
		}},
		"a replica gave up what it had acknowledged, as the view ended": {"", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 4, LogView: 3}})
		}},
		"a later view dropped an op, and the replica crashed before that view was durable": {"", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.dropped(w.nodes[1], &replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 6, LogView: 3}})
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 3}})
		}},
		"a replica loses more than the later view has dropped": {"held", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.dropped(w.nodes[1], &replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 6, LogView: 3}})
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 3, State: vsr.State{View: 3}})
		}},
		"a replica truncates an op in the view in which it acknowledged it": {"held", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.dropped(w.nodes[1], &replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 3}})
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 4, State: vsr.State{View: 3}})
		}},
		"an empty disk has acknowledged nothing": {"", func(w *world) {
			w.checks.acknowledges(w.nodes[1], acknowledgement(3, 5))
			w.checks.replaced(w.nodes[1])
			w.checks.keeps(w.nodes[1], replica.Status{Group: handGroup, Head: 0, State: vsr.State{View: 3}})
		}},
		"a backup answers that has not heard its primary for long": {"reads", func(w *world) {
			n, beat := aBackup(w)
			w.checks.receives(n, beat(0))
			n.loops[0].ticks += longSilence
			w.checks.reads(n, vsr.MetadataGroup, 0)
		}},
		"a backup answers from before a silence": {"reads", func(w *world) {
			n, beat := aBackup(w)
			n.loops[0].ticks += longSilence
			w.checks.receives(n, beat(7))
			w.checks.reads(n, vsr.MetadataGroup, 6)
		}},
		"a backup answers after a silence from what it was told": {"", func(w *world) {
			n, beat := aBackup(w)
			n.loops[0].ticks += longSilence
			w.checks.receives(n, beat(7))
			w.checks.receives(n, beat(9))
			w.checks.reads(n, vsr.MetadataGroup, 7)
		}},
		"an old heartbeat ends no silence": {"reads", func(w *world) {
			n, beat := aBackup(w)
			w.checks.receives(n, beat(7))
			n.loops[0].ticks += longSilence
			w.checks.receives(n, beat(7))
			w.checks.reads(n, vsr.MetadataGroup, 7)
		}},
		"a backup that hears its primary is a little behind": {"", func(w *world) {
			n, beat := aBackup(w)
			w.checks.receives(n, beat(7))
			w.checks.reads(n, vsr.MetadataGroup, 6)
		}},
		"what a client was answered for was applied nowhere": {"acknowledged", func(w *world) {
			c := w.clientSet.clients[0]
			s := &sendRecord{client: c, serial: 1, group: handGroup, number: 1, count: 1}
			s.ack(partition.SendReply{Base: 0, Op: 1})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := byHand(t)
			w.guard(func() { c.tell(w) })
			wantFailure(t, w, c.check)
		})
	}
}

// A learner that no longer knows the members of epoch 0 may forget the number of the first view, but not of a later one.
func TestRestartWithoutTheFirstMembers(t *testing.T) {
	const group, first = handGroup + 2, 2
	for name, c := range map[string]struct {
		check   string
		sent    vsr.View
		members membership.List
	}{
		"it was in the first view": {sent: first},
		"it was in a later view":   {check: "amnesia", sent: first + 1},
		"it may vote again":        {check: "amnesia", sent: first, members: membership.All(3)},
	} {
		t.Run(name, func(t *testing.T) {
			w := byHand(t)
			k, n := w.checks, w.nodes[1]
			k.shown[n.id][group] = vsr.State{View: c.sent, LogView: first}
			s := replica.Status{Group: group, Status: vsr.StatusLearner, Members: c.members}
			w.guard(func() { k.remembers(n, s) })
			wantFailure(t, w, c.check)
		})
	}
}

// A view that begins after a later one has begun need not have what was answered in the later one.
func TestViewThatBeginsLate(t *testing.T) {
	g := &groupModel{}
	g.acknowledge(5, 1)
	g.begins(3)
	g.acknowledge(7, 2)
	g.begins(2)
	g.begins(4)
	want := []viewStart{{2, 5}, {3, 5}, {4, 7}}
	if !slices.Equal(g.viewStarts, want) {
		t.Errorf("views began with %v, want %v", g.viewStarts, want)
	}
}
