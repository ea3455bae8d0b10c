package peer

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"

	"galgo/internal/membership"
)

// bindingLabel is the TLS exporter label of the channel binding. The proofs cover the binding, so a
// proof is invalid in any other TLS session, and a man in the middle cannot relay a handshake.
const bindingLabel = "EXPORTER-galgo-links"

// bindingOf returns the channel binding, a value that only the two ends of a TLS session know. It
// returns nil without TLS.
func bindingOf(conn net.Conn) ([]byte, error) {
	t, ok := conn.(*tls.Conn)
	if !ok {
		return nil, nil
	}
	if err := t.Handshake(); err != nil {
		return nil, err
	}
	s := t.ConnectionState()
	return s.ExportKeyingMaterial(bindingLabel, nil, macSize)
}

func (l *Links) newHello(to membership.NodeID, channel Channel) hello {
	h := hello{
		versionMin: VersionMin, versionMax: VersionMax, channel: channel, from: l.o.Self, to: to, proves: l.keys.prove(),
		cluster: l.o.Cluster, membership: l.membership, clusterName: l.o.ClusterName, name: l.o.Nodes[l.o.Self].Name,
	}
	l.mu.Lock()
	h.boot, h.last, h.phase = l.boot, l.last, l.phase
	l.mu.Unlock()
	rand.Read(h.nonce[:]) // never fails: the runtime ends the process instead
	return h
}

// dialerHandshake performs the dialer's side of the handshake. It returns the acceptor's verdict
// even if the connection is refused, because the verdict has the highest boot number that the
// acceptor has seen of this node.
func (l *Links) dialerHandshake(conn net.Conn, to membership.NodeID, channel Channel) (v verdict, err error) {
	var t transcript
	if t.binding, err = bindingOf(conn); err != nil {
		return v, err
	}
	h := l.newHello(to, channel)
	t.hello = h.append(nil)
	if _, err := conn.Write(t.hello); err != nil {
		return v, err
	}
	t.challenge = make([]byte, challengeSize)
	proof := make([]byte, macSize)
	if err := readAll(conn, t.challenge, proof); err != nil {
		return v, err
	}
	c, err := decodeChallenge(t.challenge)
	if err != nil {
		return v, err
	}
	if c.proves != h.proves {
		return v, ErrNoProof
	}
	if err := l.keys.verify(&t, sideAccepted, proof); err != nil {
		return v, err
	}
	if c.version != commonVersion(c.versionMin, c.versionMax) || c.version == 0 {
		return v, fmt.Errorf("%w: this node supports %d..%d, the other %d..%d", ErrVersion, VersionMin, VersionMax, c.versionMin, c.versionMax)
	}
	if _, err := conn.Write(l.keys.sign(&t, sideDialed)); err != nil {
		return v, err
	}
	v, err = l.readVerdict(conn, &t)
	v.version = c.version
	return v, err
}

func (l *Links) readVerdict(conn net.Conn, t *transcript) (v verdict, err error) {
	t.verdict = make([]byte, verdictSize)
	proof := make([]byte, macSize)
	if err := readAll(conn, t.verdict, proof); err != nil {
		return v, err
	}
	if err := l.keys.verify(t, sideVerdict, proof); err != nil {
		return v, err
	}
	if v, err = decodeVerdict(t.verdict); err != nil {
		return v, err
	}
	return v, v.status.err()
}

func readAll(r io.Reader, parts ...[]byte) error {
	for _, b := range parts {
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
	}
	return nil
}

// acceptorHandshake performs the acceptor's side of the handshake. A client that does not prove
// that it knows the secret learns only the supported versions.
func (l *Links) acceptorHandshake(conn net.Conn) (h hello, err error) {
	var t transcript
	if t.binding, err = bindingOf(conn); err != nil {
		return h, err
	}
	if t.hello, err = readHello(conn); err != nil {
		return h, err
	}
	if h, err = decodeHello(t.hello); err != nil {
		return h, err
	}
	if l.keys.prove() && !h.proves {
		return h, ErrNoProof
	}
	if err := l.sendChallenge(conn, &h, &t); err != nil {
		return h, err
	}
	proof := make([]byte, macSize)
	if err := readAll(conn, proof); err != nil {
		return h, err
	}
	if err := l.keys.verify(&t, sideDialed, proof); err != nil {
		return h, err
	}
	return h, l.sendVerdict(conn, &h, &t)
}

func readHello(r io.Reader) ([]byte, error) {
	b := make([]byte, helloSize, helloSize+2*nameMax)
	if err := readAll(r, b); err != nil {
		return nil, err
	}
	names, err := helloNames(b)
	if err != nil {
		return nil, err
	}
	b = b[:helloSize+names]
	return b, readAll(r, b[helloSize:])
}

func (l *Links) sendChallenge(conn net.Conn, h *hello, t *transcript) error {
	c := challenge{version: commonVersion(h.versionMin, h.versionMax), versionMin: VersionMin, versionMax: VersionMax, proves: l.keys.prove()}
	rand.Read(c.nonce[:])
	t.challenge = c.append(nil)
	if _, err := conn.Write(append(t.challenge, l.keys.sign(t, sideAccepted)...)); err != nil {
		return err
	}
	switch {
	case c.version == 0:
		return fmt.Errorf("%w: this node supports %d..%d, the other %d..%d", ErrVersion, VersionMin, VersionMax, h.versionMin, h.versionMax)
	case c.proves != h.proves:
		return ErrNoProof
	}
	return nil
}

// sendVerdict tells the dialer whether the connection is accepted, and returns an error if it is
// not.
func (l *Links) sendVerdict(conn net.Conn, h *hello, t *transcript) error {
	v := l.verdictOn(h)
	t.verdict = v.append(nil)
	if _, err := conn.Write(append(t.verdict, l.keys.sign(t, sideVerdict)...)); err != nil {
		return err
	}
	return v.status.err()
}

func (l *Links) verdictOn(h *hello) verdict {
	switch {
	case h.cluster != l.o.Cluster:
		return verdict{status: statusCluster}
	case h.membership != l.membership:
		return verdict{status: statusMembership}
	case h.to != l.o.Self || h.from == l.o.Self || int(h.from) >= len(l.peers):
		return verdict{status: statusReplica}
	}
	own, _ := l.state()
	v := verdict{boot: l.peers[h.from].latestBoot(), own: own}
	switch {
	case h.phase != Joined || h.boot == v.boot:
	case h.boot < v.boot:
		v.status = statusOutdatedBoot
	case h.last < v.boot:
		v.status = statusOutdatedDisk
	}
	return v
}
