package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"syscall"

	"galgo/internal/message/codec"
	"galgo/internal/vsr/membership"
)

// admitTimeout is how long Options.Admit may take. The rest of the handshake needs some time too.
const admitTimeout = handshakeTimeout / 2

// Admission is the response to a request to join.
//
//	off  size  field
//	  0     8  member id   of the disk's replica of the metadata; 0: the disk takes the id of its node's former one
//	  8    16  cluster id
//	 24     8  applied     an op of the metadata, not below the admission
//	 32     1  nodes       count, with the new one; each, by ascending id:
//	        1    id        below 128
//	       16    disk
//	        8    admitted  op
//	      1+n    name
//	      1+n    address
type Admission struct {
	MemberID uint64
	Table    // without Removed
}

// Append appends the encoded admission.
func (a *Admission) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(append(le.AppendUint64(b, a.MemberID), a.ClusterID[:]...), a.Applied)
	b = append(b, byte(len(a.Members)))
	for _, m := range a.Members {
		b = appendNode(le.AppendUint64(append(append(b, byte(m.ID)), m.Disk[:]...), m.Admitted), m.Node)
	}
	return b
}

// DecodeAdmission reads what Append has written.
func DecodeAdmission(b []byte) (Admission, error) {
	r := codec.NewReader("admission", b)
	a := Admission{r.Uint64("op"), Table{ClusterID: readID(&r), Applied: r.Uint64("applied")}}
	for i := range int(r.Uint8("members")) {
		m := Member{ID: membership.NodeID(r.Uint8("node")), Disk: readID(&r), Admitted: r.Uint64("admitted"), Node: readNode(&r)}
		if m.ID >= membership.NodesMax || i > 0 && m.ID <= a.Members[i-1].ID {
			return Admission{}, fmt.Errorf("%w: its admission has the node id %d at position %d", ErrHandshake, m.ID, i)
		}
		a.Members = append(a.Members, m)
	}
	if r.End() != nil {
		return Admission{}, fmt.Errorf("%w: its admission of %d bytes is malformed", ErrHandshake, len(b))
	}
	return a, nil
}

// Join asks the node at an address to admit a disk, and passes the request to its Options.Admit. It ignores Options.Self.
// Asking again may succeed unless the error is ErrDenied.
func Join(ctx context.Context, o Options, address string, disk DiskID, request []byte) (Admission, error) {
	l, err := New(o, nil)
	if err != nil {
		return Admission{}, err
	}
	conn, stop, err := l.open(ctx, Node{Address: address})
	if err != nil {
		return Admission{}, explainClose(err)
	}
	defer stop()
	defer conn.Close()
	h := l.newHello(0, Control)
	h.from, h.joins = 0, true
	_, other, err := l.greet(conn, &h, introduction{disk: disk, Node: l.self, body: string(request)})
	if errors.Is(err, ErrNoProof) {
		return Admission{}, fmt.Errorf("%w: %w", ErrDenied, ErrNeedsSecret)
	}
	if err != nil {
		return Admission{}, explainClose(err)
	}
	a, err := DecodeAdmission([]byte(other.body))
	if _, ok := a.WithDisk(disk); err == nil && !ok && a.MemberID > 0 {
		return Admission{}, fmt.Errorf("%w: its admission lacks the disk of this node", ErrHandshake)
	}
	return a, err
}

// explainClose adds the usual causes to the error of a connection that the other end has closed during the handshake.
func explainClose(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) {
		return fmt.Errorf("it has closed the connection (%w); check that this is its address for peers, and that both nodes have the same "+
			"cluster.tls.enabled and shared secret; its log has the reason", err)
	}
	return err
}

// ErrNeedsSecret is why a cluster without a secret refuses a new node.
var ErrNeedsSecret = errors.New("a node can join only with a shared secret; set cluster.auth.enabled and the same cluster.auth.shared_secret on all nodes, and restart them together")

type denied struct{ error }

// Deny marks an error of Options.Admit as final, so that the node does not ask again.
func Deny(err error) error { return denied{err} }

// verdictOnJoin returns the status and the body of the response to a request to join, which is authenticated if this node has a secret.
func (l *Links) verdictOnJoin(in *introduction) (status, string) {
	if l.o.Admit == nil {
		return statusDenied, "the other node admits no nodes"
	}
	ctx, cancel := context.WithTimeout(context.Background(), admitTimeout)
	defer cancel()
	a, err := l.o.Admit(ctx, []byte(in.body))
	switch _, final := errors.AsType[denied](err); {
	case final:
		return statusDenied, err.Error()
	case err != nil:
		return statusLater, err.Error()
	}
	return statusAccepted, string(a.Append(nil))
}
