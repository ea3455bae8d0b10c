package peer

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"galgo/internal/cluster/formation"
	"galgo/internal/vsr/membership"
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
		versionMin: l.floor.get(), versionMax: VersionMax, channel: channel, from: l.o.Self, to: to, proves: l.keys.Load().prove(), plaintext: l.o.Plaintext,
		cluster: l.o.Cluster, membership: l.membership, clusterName: l.o.ClusterName, name: l.self.Name,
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
func (l *Links) dialerHandshake(conn net.Conn, to membership.NodeID, channel Channel) (verdict, error) {
	h := l.newHello(to, channel)
	own := l.introduceTo(l.peers[to].node())
	v, other, err := l.greet(conn, &h, own)
	if errors.Is(err, ErrSecondCluster) && l.o.FounderStopped != nil && l.isMember(other.disk) {
		l.o.FounderStopped(other.Node)
	}
	// A founder may have formatted its disk since it introduced itself, and been admitted over another connection.
	isAboutThisDisk := own.disk == l.introduce().disk
	if l.o.Refused != nil && (errors.Is(err, ErrRemoved) || errors.Is(err, ErrNotAdmitted)) && isAboutThisDisk && !l.hasRemoved(&other) {
		l.o.Refused(err)
	}
	if err != nil {
		return v, err
	}
	// The acceptor has compared the founders or knows this disk, but may be a former disk of its node.
	if _, s, why := l.recognize(to, &other, l.o.JoinedAs == "", true); s != statusAccepted {
		return v, fmt.Errorf("this node refuses the one at that address: %w", s.because(why))
	}
	return v, l.peers[to].checkGeneration(other.body)
}

// greet exchanges the messages of the dialer's side, and returns the acceptor's verdict and introduction.
func (l *Links) greet(conn net.Conn, h *hello, own introduction) (v verdict, other introduction, err error) {
	t := transcript{hello: h.append(nil)}
	if t.binding, err = bindingOf(conn); err != nil {
		return v, other, err
	}
	if _, err := conn.Write(t.hello); err != nil {
		return v, other, err
	}
	r := bufio.NewReader(conn) // The acceptor sends nothing after its verdict.
	c, err := l.readChallenge(r, h, &t)
	if err != nil {
		return v, other, err
	}
	if startsTLS(h, &c, &t) {
		conn = anonymous.dial(conn, Node{})
		if t.binding, err = bindingOf(conn); err != nil {
			return v, other, err
		}
		r.Reset(conn) // This discards what anybody has sent ahead without TLS.
	}
	if _, err := conn.Write(l.signed(&t, sideDialed, &own)); err != nil {
		return v, other, err
	}
	t.verdict = make([]byte, verdictSize)
	if err := readAll(r, t.verdict); err != nil {
		return v, other, err
	}
	if other, err = l.readSigned(r, &t, sideVerdict); err != nil {
		return v, other, err
	}
	if v, err = decodeVerdict(t.verdict); err != nil {
		return v, other, err
	}
	v.version, v.conn = c.version, conn
	return v, other, v.status.because(other.body)
}

// readChallenge verifies the acceptor's proof, and returns its challenge.
func (l *Links) readChallenge(r io.Reader, h *hello, t *transcript) (c challenge, err error) {
	t.challenge = make([]byte, challengeSize)
	proof := make([]byte, macSize)
	if err := readAll(r, t.challenge, proof); err != nil {
		return c, err
	}
	c, err = decodeChallenge(t.challenge)
	if err != nil {
		return c, err
	}
	if c.proves != h.proves {
		return c, ErrNoProof
	}
	if err := l.keys.Load().verify(t, sideAccepted, proof); err != nil {
		return c, err
	}
	if c.version == 0 || c.version != commonVersion(h, &c) {
		return c, fmt.Errorf("%w: this node supports %d..%d, the other %d..%d", ErrVersion, h.versionMin, h.versionMax, c.versionMin, c.versionMax)
	}
	return c, nil
}

// signed returns this node's introduction, followed by a proof that covers it.
func (l *Links) signed(t *transcript, s side, own *introduction) []byte {
	b := own.encode()
	t.introductions = append(t.introductions, b)
	return append(b, l.keys.Load().sign(t, s)...)
}

// readSigned reads and verifies what the other node has made with signed.
func (l *Links) readSigned(r io.Reader, t *transcript, s side) (introduction, error) {
	b, err := readIntroduction(r)
	if err != nil {
		return introduction{}, err
	}
	t.introductions = append(t.introductions, b)
	proof := make([]byte, macSize)
	if err := readAll(r, proof); err != nil {
		return introduction{}, err
	}
	if err := l.keys.Load().verify(t, s, proof); err != nil {
		return introduction{}, err
	}
	return decodeIntroduction(b)
}

func readAll(r io.Reader, parts ...[]byte) error {
	for _, b := range parts {
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
	}
	return nil
}

// dialer is the other end of an accepted connection.
type dialer struct {
	hello
	version uint16          // of the challenge
	conn    net.Conn        // See verdict.conn.
	term    context.Context // See link.term. It is nil unless the dialer is accepted as a peer.
}

// acceptorHandshake performs the acceptor's side of the handshake. A client that does not prove
// that it knows the secret learns only the supported versions.
func (l *Links) acceptorHandshake(conn net.Conn) (d dialer, err error) {
	var t transcript
	if t.binding, err = bindingOf(conn); err != nil {
		return d, err
	}
	r := bufio.NewReader(conn) // The dialer sends no record before it has the verdict.
	if t.hello, err = readHello(r); err != nil {
		return d, err
	}
	if d.hello, err = decodeHello(t.hello); err != nil {
		return d, err
	}
	if l.keys.Load().prove() && !d.proves {
		return d, ErrNoProof
	}
	c := challenge{versionMin: l.floor.get(), versionMax: VersionMax, proves: l.keys.Load().prove(), plaintext: l.o.Plaintext}
	c.version = commonVersion(&d.hello, &c)
	d.version = c.version
	if err := l.sendChallenge(conn, &d.hello, &c, &t); err != nil {
		return d, err
	}
	if startsTLS(&d.hello, &c, &t) {
		conn = cmp.Or(l.o.TLS, anonymous).accept(conn)
		if t.binding, err = bindingOf(conn); err != nil {
			return d, err
		}
		r.Reset(conn) // This discards what anybody has sent ahead without TLS.
	}
	other, err := l.readSigned(r, &t, sideDialed)
	if err != nil {
		return d, err
	}
	d.conn = conn
	v, body := l.verdictOn(&d, &other)
	own := l.introduce()
	own.body = body
	t.verdict = v.append(nil)
	if _, err := conn.Write(append(t.verdict, l.signed(&t, sideVerdict, &own)...)); err != nil {
		return d, err
	}
	if d.isDiscovery(&other) && v.status == statusReplica {
		return d, errDiscovery
	}
	return d, v.status.because(body)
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

func (l *Links) sendChallenge(conn net.Conn, h *hello, c *challenge, t *transcript) error {
	rand.Read(c.nonce[:])
	t.challenge = c.append(nil)
	if _, err := conn.Write(append(t.challenge, l.keys.Load().sign(t, sideAccepted)...)); err != nil {
		return err
	}
	switch {
	case c.version == 0:
		return fmt.Errorf("%w: this node supports %d..%d, the other %d..%d", ErrVersion, c.versionMin, c.versionMax, h.versionMin, h.versionMax)
	case c.proves != h.proves:
		return ErrNoProof
	}
	return nil
}

// verdictOn decides on an authenticated dialer, and sets its term. body is that of the acceptor's introduction.
func (l *Links) verdictOn(d *dialer, in *introduction) (v verdict, body string) {
	switch {
	case d.cluster != l.o.Cluster:
		return verdict{status: statusCluster}, ""
	case l.stopping.Load() != nil:
		l.noteStopped(d, in)
		return verdict{status: statusSecondCluster}, ""
	case l.serveRecovery != nil:
		v.status, body = l.verdictOnRecovery(d, in)
		return v, body
	case d.joins:
		v.status, body = l.verdictOnJoin(in)
		return v, body
	}
	state, credible := in.dialerState(), *in
	seen, age := l.judge(d, in.disk, state.Starts)
	if age != formation.Current { // A clone must not divert the connections to its original.
		credible.Address = ""
	}
	if d.isDiscovery(in) {
		if _, v.status, body = l.recognize(d.from, &credible, false, true); v.status == statusAccepted {
			v.status = statusReplica
		}
		return v, body
	}
	isFounder := l.o.JoinedAs == "" && d.membership == l.membership
	if d.term, v.status, body = l.recognize(d.from, &credible, isFounder, d.to == l.o.Self); v.status != statusAccepted {
		if v.status == statusUnknownDisk && in.admitted > 0 && l.introduce().disk == (DiskID{}) && l.o.Refused != nil {
			l.o.Refused(fmt.Errorf("%w; node %q of that cluster dials this address", ErrNotAdmitted, in.Name))
		}
		if v.status == statusCluster && in.admitted > 0 && d.proves && l.o.OtherCluster != nil {
			// A node that founds a cluster takes the id 0, whichever it had before, and may take its name from a new host.
			l.o.OtherCluster(in.Node, state, d.to == l.o.Self || state.dialed.Name == l.self.Name || state.dialed.Address == l.self.Address)
		}
		return v, body
	}
	v.own, _ = l.state()
	v.boot = seen.Boot
	if d.phase != Joined {
		v.boot = max(v.boot, seen.GenerationOf(in.disk)) // A disk that takes the id of a lost one must begin above its generations.
		return v, ""
	}
	switch age {
	case formation.OutdatedBoot:
		v.status = statusOutdatedBoot
	case formation.OutdatedDisk:
		v.status = statusOutdatedDisk
	case formation.Current:
		body = string(binary.LittleEndian.AppendUint64(nil, seen.GenerationOf(in.disk)))
	}
	return v, body
}

// judge compares a dialer with the earlier processes of the node that it claims to be.
func (l *Links) judge(d *dialer, disk DiskID, starts formation.Starts) (seen formation.LastSeen, _ formation.Verdict) {
	if int(d.from) < len(l.peers) && l.peers[d.from] != nil {
		seen = l.peers[d.from].lastSeen()
	}
	if d.phase != Joined {
		return seen, formation.Current
	}
	return seen, seen.Judge(disk, d.boot, d.last, starts)
}
