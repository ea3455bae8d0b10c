package wire

import (
	"strconv"

	"galgo/internal/message/codec"
)

// GroupFlags describe a replica's role and condition in a consensus group.
type GroupFlags uint8

const (
	GroupPrimary      GroupFlags = 1 << iota // the replica is primary and can propose
	GroupLed                                 // the replica knows a working primary, which is Leader
	GroupReadable                            // the applied state is recent enough to serve reads
	GroupTransferring                        // the replica is fetching a checkpoint from another node
	groupFlagsAll     = GroupPrimary | GroupLed | GroupReadable | GroupTransferring
)

// GroupState is a replica's status in Viewstamped Replication.
type GroupState uint8

// The states, numbered as in the consensus core.
const (
	GroupNormal     GroupState = 0
	GroupViewChange GroupState = 1
	GroupRecovering GroupState = 2
	GroupLearner    GroupState = 3
)

func (s GroupState) String() string {
	names := [...]string{"normal", "view-change", "recovering", "learner"}
	if int(s) < len(names) {
		return names[s]
	}
	return "state " + strconv.Itoa(int(s))
}

// GroupStatus is a consensus group as one node sees it: [u64 group][u32 stream]
// [u32 topic][u32 partition][u32 view][u32 log_view][u64 head][u64 commit_min]
// [u64 commit_max][u8 state][u8 flags][u8 leader][u8 zero]. Group 0 is the metadata.
type GroupStatus struct {
	Group     uint64
	Stream    uint32
	Topic     uint32
	Partition uint32
	View      uint32
	LogView   uint32
	Head      uint64 // last op in the log here
	CommitMin uint64 // last op applied here
	CommitMax uint64 // last op known here to be committed
	State     GroupState
	Flags     GroupFlags
	Leader    uint8 // primary of View
}

const groupStatusSize = 56

// NodeGroups is the response to cluster.groups: [u8 replica][u32 count], then the groups of the
// responding node.
type NodeGroups struct {
	Replica uint8
	Groups  []GroupStatus
}

func (m NodeGroups) Append(b []byte) []byte {
	b = le.AppendUint32(append(b, m.Replica), uint32(len(m.Groups)))
	for i := range m.Groups {
		b = m.Groups[i].append(b)
	}
	return b
}

func (g *GroupStatus) append(b []byte) []byte {
	b = le.AppendUint64(b, g.Group)
	for _, v := range [...]uint32{g.Stream, g.Topic, g.Partition, g.View, g.LogView} {
		b = le.AppendUint32(b, v)
	}
	for _, v := range [...]uint64{g.Head, g.CommitMin, g.CommitMax} {
		b = le.AppendUint64(b, v)
	}
	return append(b, byte(g.State), byte(g.Flags), g.Leader, 0)
}

// DecodeNodeGroups reads the body; unknown states and flags are refused.
func DecodeNodeGroups(body []byte) (NodeGroups, error) {
	c := codec.NewReader("groups of a node", body)
	m := NodeGroups{Replica: c.Uint8("replica")}
	n := c.Count("groups", groupStatusSize)
	for i := 0; i < n && c.Err() == nil; i++ {
		m.Groups = append(m.Groups, readGroupStatus(&c))
	}
	if err := c.End(); err != nil {
		return NodeGroups{}, err
	}
	return m, nil
}

func readGroupStatus(c *codec.Reader) GroupStatus {
	g := GroupStatus{
		Group: c.Uint64("group"), Stream: c.Uint32("stream"), Topic: c.Uint32("topic"), Partition: c.Uint32("partition"), View: c.Uint32("view"), LogView: c.Uint32("log_view"),
		Head: c.Uint64("head"), CommitMin: c.Uint64("commit_min"), CommitMax: c.Uint64("commit_max"),
		State: GroupState(c.Uint8("state")), Flags: GroupFlags(c.Uint8("flags")), Leader: c.Uint8("leader"),
	}
	if zero := c.Uint8("reserved"); g.State > GroupLearner || g.Flags&^groupFlagsAll != 0 || zero != 0 {
		c.Fail("state", g.State.String()+", flags "+strconv.Itoa(int(g.Flags)))
	}
	return g
}

// StepDownRequest asks a node to give up being primary: [u8 all][u64 group].
type StepDownRequest struct {
	All   bool   // every group of which the node is primary
	Group uint64 // the group, unless All is set
}

func (r StepDownRequest) Append(b []byte) []byte {
	all := byte(0)
	if r.All {
		all = 1
	}
	return le.AppendUint64(append(b, all), r.Group)
}

func DecodeStepDownRequest(body []byte) (StepDownRequest, error) {
	c := codec.NewReader("step down", body)
	all := c.Uint8("all")
	r := StepDownRequest{All: all == 1, Group: c.Uint64("group")}
	if all > 1 {
		c.Fail("all", strconv.Itoa(int(all)))
	}
	return r, c.End()
}

// StepDownOutcome is the result of a step-down for one group.
type StepDownOutcome uint8

const (
	StepDownBegun       StepDownOutcome = 0 // a view change has started; the successor or another replica takes over
	StepDownNotPrimary  StepDownOutcome = 1 // the node does not lead the group
	StepDownNoSuccessor StepDownOutcome = 2 // no other replica is reachable and caught up
	StepDownUnknown     StepDownOutcome = 3 // the node does not have the group
)

func (o StepDownOutcome) String() string {
	names := [...]string{"begun", "not the primary", "no successor is caught up", "no such group"}
	if int(o) < len(names) {
		return names[o]
	}
	return "outcome " + strconv.Itoa(int(o))
}

// SteppedDown is the outcome for a group: [u64 group][u8 outcome][u8 successor].
type SteppedDown struct {
	Group     uint64
	Outcome   StepDownOutcome
	Successor uint8 // replica id; valid with StepDownBegun
}

const steppedDownSize = 10

// StepDownReply is the response to cluster.step_down: [u32 count] and groups.
type StepDownReply struct{ Groups []SteppedDown }

func (m StepDownReply) Append(b []byte) []byte {
	b = le.AppendUint32(b, uint32(len(m.Groups)))
	for _, g := range m.Groups {
		b = append(le.AppendUint64(b, g.Group), byte(g.Outcome), g.Successor)
	}
	return b
}

// DecodeStepDownReply reads the body; unknown outcomes are refused.
func DecodeStepDownReply(body []byte) (StepDownReply, error) {
	c := codec.NewReader("stepped down", body)
	var m StepDownReply
	n := c.Count("groups", steppedDownSize)
	for i := 0; i < n && c.Err() == nil; i++ {
		g := SteppedDown{Group: c.Uint64("group"), Outcome: StepDownOutcome(c.Uint8("outcome")), Successor: c.Uint8("successor")}
		if g.Outcome > StepDownUnknown {
			c.Fail("outcome", g.Outcome.String())
		}
		m.Groups = append(m.Groups, g)
	}
	if err := c.End(); err != nil {
		return StepDownReply{}, err
	}
	return m, nil
}
