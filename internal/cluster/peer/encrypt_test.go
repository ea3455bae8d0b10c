package peer

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// altering changes the hello on its way.
type altering struct {
	net.Conn
	alter func(hello []byte)
}

func (a altering) Write(b []byte) (int, error) {
	if a.alter != nil && bytes.HasPrefix(b, []byte(handshakeMagic)) {
		b = bytes.Clone(b)
		a.alter(b)
	}
	return a.Conn.Write(b)
}

func TestEncryptionIsNegotiated(t *testing.T) {
	usual, plain, certified := func(*Options) {}, func(o *Options) { o.Plaintext = true }, func(o *Options) { o.TLS = secured(t) }
	for name, c := range map[string]struct {
		dialer, acceptor func(*Options)
		version          uint16
		alter            func([]byte)
		encrypted        bool
		err              error
	}{
		"by default":                     {usual, usual, VersionMax, nil, true, nil},
		"the dialer wants none":          {plain, usual, VersionMax, nil, true, nil},
		"the acceptor wants none":        {usual, plain, VersionMax, nil, true, nil},
		"both want none":                 {plain, plain, VersionMax, nil, false, nil},
		"the dialer has a certificate":   {certified, usual, VersionMax, nil, true, nil},
		"the acceptor has a certificate": {plain, certified, VersionMax, nil, true, nil},
		"the previous release":           {usual, usual, VersionMin, nil, true, nil},
		"an earlier release":             {usual, certified, VersionMin - 1, nil, false, ErrVersion},
		"the version is altered":         {usual, usual, VersionMax, func(b []byte) { b[10] = VersionMin }, false, ErrProof},
		"the flags are altered":          {usual, plain, VersionMax, func(b []byte) { b[15] |= flagPlaintext }, false, ErrProof},
	} {
		oa, ob := options(0, "a:1", "b:1"), options(1, "a:1", "b:1")
		oa.Secret, ob.Secret = oldSecret, oldSecret
		c.dialer(&oa)
		c.acceptor(&ob)
		a, b := mustNew(t, oa), mustNew(t, ob)
		near, far := net.Pipe()
		accepted := make(chan error)
		go func() { _, err := b.identify(far); far.Close(); accepted <- err }()
		ear := &listening{Conn: altering{near, c.alter}}
		conn, h := net.Conn(ear), a.newHello(1, Control)
		if oa.TLS != nil {
			conn = oa.TLS.dial(conn, Node{})
		}
		h.versionMin, h.versionMax = 1, c.version
		v, _, err := a.greet(conn, &h, a.introduce())
		near.Close()
		_, encrypted := v.conn.(*tls.Conn)
		if err = errors.Join(err, <-accepted); !errors.Is(err, c.err) || encrypted != c.encrypted || encrypted && bytes.Contains(ear.said, []byte("n0\x03a:1")) {
			t.Errorf("%s: encrypted %v, %v; want %v, %v", name, encrypted, err, c.encrypted, c.err)
		}
	}
}

func TestRetiredSecretEndsItsConnections(t *testing.T) {
	a, b := pair(t, func(o *Options) { o.Secret = oldSecret })
	set := func(n node, secret, previous []byte) {
		if err := n.SetSecrets(secret, previous); err != nil {
			t.Fatal(err)
		}
	}
	set(a, newSecret, oldSecret)
	p := prepare(1, 3*gatheredMax)
	a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepare, To: 1, Op: p.Op, Identity: p.Identity, Prepare: p}})
	b.holds(t, "the frame has come over the same connection", func() bool { return len(b.frames) == 1 && len(b.down) == 0 })
	set(a, newSecret, nil)
	a.holds(t, "the peer is disconnected", func() bool { return !a.Status(1).Connected && !a.Status(1).Accepted })
	set(b, newSecret, nil)
	a.await(t, 1)
}

// A virtual machine that is reverted with its memory keeps its boot number.
func TestRevertedProcess(t *testing.T) {
	a, b := mustNew(t, options(0, "a:1", "b:1")), mustNew(t, options(1, "a:1", "b:1"))
	a.SetDisk(DiskID{1})
	b.peers[0].seen.Note(DiskID{1}, 100, 105)
	for i, want := range []error{ErrOutdatedDisk, ErrOutdatedDisk, ErrOutdatedDisk, nil} {
		generation := 104 + uint64(i)
		a.peers[1].out[Control].queue.reopen(i == 0 || want == nil) // In between, it counts without a connection.
		a.SetGeneration(generation)
		if _, err, _ := shakeOver(t, a, b, Control, nil); !errors.Is(err, want) {
			t.Errorf("with the generation %d: %v, want %v", generation, err, want)
		}
	}
}

// Another connection can tell the peer a generation before it answers the hello that the node has sent while it was starting.
func TestNodeThatJoinsDuringAHandshakeKnowsItsOwnGeneration(t *testing.T) {
	a, b := mustNew(t, options(0, "a:1", "b:1")), mustNew(t, options(1, "a:1", "b:1"))
	const starting = Joined - 1
	a.SetDisk(DiskID{1})
	a.SetState(90, 0, starting)
	b.peers[0].seen.Note(DiskID{1}, 100, 101)
	told, _, _ := shakeOver(t, a, b, Control, nil)
	if told != 101 || !a.isOfAnotherProcess(told, starting) {
		t.Errorf("a starting node is told %d, and must begin above 101", told)
	}
	a.SetState(100, 0, Joined)
	a.SetGeneration(100)
	if !a.isOfAnotherProcess(told, starting) {
		t.Error("a generation that the node has never had counts as its own")
	}
	a.SetGeneration(101)
	if a.isOfAnotherProcess(told, starting) || !a.isOfAnotherProcess(told, Joined) {
		t.Error("want its own generation in the verdict on a starting node, and a higher boot number in any other")
	}
}

func TestStartingNodeGivesNoAdviceToEmptyADisk(t *testing.T) {
	starting := mustNew(t, options(0, "a:1"))
	starting.SetDisk(DiskID{1})
	_, s, why := starting.recognize(1, &introduction{clusterID: [16]byte{1}, disk: DiskID{2}, admitted: 9}, false, true)
	if err := s.because(why); !errors.Is(err, ErrUnknownDisk) || bytes.Contains([]byte(err.Error()), []byte("empty")) {
		t.Errorf("got %v", err)
	}
}
