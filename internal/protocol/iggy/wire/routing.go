package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// In a cluster, newer clients use a second connection for polls with auto commit and for offset
// writes:
//
//	on the first     message.poll_routing or consumer_offset.routing   returns Routing
//	on the second  login, with a client id of its own
//	               consumer_session.attach                           with Routing.Session
//	               message.poll_primary, consumer_offset.store and delete, for that session

// SessionRef names a session to another connection: [u128 client][u64 session]
// [u64 metadata position]. It is the body of consumer_session.attach.
type SessionRef struct {
	Client   galgo.ClientID
	Session  uint64
	Position uint64 // metadata op that a node must have applied to serve the session
}

func (r SessionRef) Append(b []byte) []byte {
	b = append(b, r.Client[:]...)
	return le.AppendUint64(le.AppendUint64(b, r.Session), r.Position)
}

func readSessionRef(c *codec.Reader) (r SessionRef) {
	copy(r.Client[:], c.Bytes("client", uint64(len(r.Client))))
	r.Session, r.Position = c.Uint64("session"), c.Uint64("position")
	return r
}

// DecodeSessionRef reads the body of consumer_session.attach.
func DecodeSessionRef(body []byte) (SessionRef, error) {
	c := codec.NewReader("attach session", body)
	r := readSessionRef(&c)
	if c.Err() != nil {
		return SessionRef{}, c.Err()
	}
	return r, nil
}

// Routing is the response to message.poll_routing and consumer_offset.routing: the requesting
// session, and the node to connect to, encoded as in ClusterMetadata.
type Routing struct {
	Session SessionRef
	Node    ClusterNode
}

func (r Routing) Append(b []byte) []byte { return r.Node.append(r.Session.Append(b)) }

func DecodeRouting(body []byte) (Routing, error) {
	c := codec.NewReader("routing", body)
	r := Routing{Session: readSessionRef(&c), Node: readClusterNode(&c)}
	if err := c.End(); err != nil {
		return Routing{}, err
	}
	return r, nil
}
