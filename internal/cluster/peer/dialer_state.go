package peer

import (
	"galgo/internal/cluster/formation"
	"galgo/internal/message/codec"
)

// DialerState is the body of the introduction of a member that dials.
//
//	size  field
//	   1  has quorum  0 or 1
//	 1+n  dialed      the name of the node that it expects; empty in a discovery
//	 1+n              the address that it has dialed; likewise
//	   n  starts      as in Generations
type DialerState struct {
	HasQuorum bool // See Options.HasQuorum.
	dialed    Node
	Starts    formation.Starts
}

// introduceTo is introduce for a member that dials a node.
func (l *Links) introduceTo(dialed Node) introduction {
	in, b := l.introduce(), []byte{0}
	if l.o.HasQuorum != nil && l.o.HasQuorum() {
		b[0] = 1
	}
	in.body = string(appendStarts(appendNode(b, dialed), l.Starts()))
	return in
}

// dialerState has zeros for the fields that the body lacks, from which no refusal follows.
func (in *introduction) dialerState() DialerState {
	r := codec.NewReader("dialer state", []byte(in.body))
	return DialerState{r.Uint8("flag") == 1, readNode(&r), readStarts(&r)}
}
