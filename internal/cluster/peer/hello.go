package peer

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net"

	"galgo/internal/cluster/formation"
	"galgo/internal/vsr/membership"
)

// The supported versions of the protocol between nodes. Two nodes use the highest version that both
// support, which allows rolling upgrades. The version also covers the encoding of frames and
// requests.
const (
	// VersionMin is that of the previous release.
	VersionMin = 6
	// VersionMax has the encoding of VersionMin. It tells that a node serves no cluster of an old level; see Table.VersionMin.
	VersionMax = 7
)

// Phase is a node's progress in joining its cluster, which it reports to its peers.
type Phase = formation.Phase

// The phases.
const (
	Empty     = formation.Empty
	Formatted = formation.Formatted
	Joined    = formation.Joined
	phases    = Joined + 1
)

// Channel is one of the connections from a node to a peer.
type Channel uint8

// The channels. Control carries small messages, and Bulk carries messages with bodies.
const (
	Control Channel = iota
	Bulk
	channels = Bulk + bulkChannelsMax
)

// bulkChannelsMax limits Options.BulkChannels. Those after Bulk carry only prepares of partitions.
const bulkChannelsMax = 4

// String returns the name of the channel.
func (l Channel) String() string {
	switch l {
	case Control:
		return "control"
	case Bulk:
		return "bulk"
	}
	return fmt.Sprint("bulk ", uint8(l))
}

// handshakeMagic starts the first message of each side.
const handshakeMagic = "GALGOLNK"

const (
	nonceSize     = 32
	macSize       = sha256.Size
	nameMax       = 255
	helloSize     = 104 // Without the names.
	challengeSize = 48  // Without the proof.
	verdictSize   = 24  // Without the proof.
)

const (
	flagProves    = 1 // The sender has a shared secret: it sends proofs and requires them.
	flagJoins     = 2 // The dialer has no node id yet, and asks to be admitted.
	flagPlaintext = 4 // See Options.Plaintext.
)

// hello is the first message of the handshake, sent by the dialer. All integers are little-endian.
//
//	off  size  field
//	  0     8  magic        "GALGOLNK"
//	  8     2  version min  of the protocol between nodes
//	 10     2  version max
//	 12     1  channel
//	 13     1  from         replica
//	 14     1  to           replica
//	 15     1  flags        1: the sender proves that it knows the secret; 2: it asks to join; 4: it wants no TLS
//	 16    16  cluster
//	 32    16  membership   digest of the node names by replica id
//	 48     8  boot         the sender's boot number, see vsr.Config.Boot
//	 56     1  phase
//	 57     1  length of the name of the cluster
//	 58     1  length of the name of the sender
//	 59     5  reserved     zero
//	 64     8  last         the boot number that the sender found on its disk
//	 72    32  nonce
//	104     n  the names
type hello struct {
	versionMin, versionMax uint16
	channel                Channel
	from, to               membership.NodeID
	proves, joins          bool
	plaintext              bool
	cluster, membership    [16]byte
	boot, last             uint64
	phase                  Phase
	clusterName, name      string
	nonce                  [nonceSize]byte
}

// challenge is the acceptor's response to the hello.
//
//	off  size  field
//	  0     8  magic        "GALGOLNK"
//	  8     2  version      used from now on; 0: there is no common version
//	 10     2  version min  of the sender
//	 12     2  version max
//	 14     1  flags        as above
//	 15     1  reserved     zero
//	 16    32  nonce
//	 48    32  proof        zero without a secret
type challenge struct {
	version, versionMin, versionMax uint16
	proves, plaintext               bool
	nonce                           [nonceSize]byte
}

// verdict is the last message of the handshake. The acceptor sends it after it has verified the
// dialer's proof.
//
//	off  size  field
//	  0     1  status
//	  1     7  reserved     zero
//	  8     8  boot         the highest boot number seen of the dialer; 0: none
//	 16     8  own boot     the sender's boot number
//	 24    32  proof        zero without a secret; the introduction precedes it
type verdict struct {
	version   uint16   // Copied from the challenge. It is not encoded in the verdict.
	conn      net.Conn // The connection after the handshake, which may have started TLS. It is not encoded either.
	status    status
	boot, own uint64
}

// status says whether a connection is accepted, or why not.
type status uint8

const (
	statusAccepted status = iota
	statusCluster
	statusMembership
	statusReplica
	statusOutdatedBoot
	statusOutdatedDisk
	statusRemoved
	statusNotAdmitted
	statusUnknownDisk
	statusDenied
	statusLater
	statusSecondCluster
	statuses
)

// bootMax limits boot numbers, so that a node can always choose a higher one. Boot numbers are
// timestamps in µs, which stay far below it.
const bootMax = 1 << 62

// Errors of the handshake.
var (
	ErrHandshake         = errors.New("peer: the other end does not speak galgo's cluster protocol")
	ErrVersion           = errors.New("peer: the nodes have no version of the cluster protocol in common; upgrade galgo on the one with the lower version")
	ErrProof             = errors.New("peer: authentication failed: the other node has a different cluster.auth.shared_secret")
	ErrNoProof           = errors.New("peer: cluster.auth.enabled is set on only one of the two nodes")
	ErrCluster           = errors.New("peer: the other node belongs to another cluster; check cluster.name and the address of the node")
	ErrMembership        = errors.New("peer: the other node has a different membership; every node must list the same names and replica_ids in cluster.nodes")
	ErrReplica           = errors.New("peer: the other node is not the replica that cluster.nodes lists at its address")
	ErrOutdatedBoot      = errors.New("peer: the other node has seen a higher boot number of this replica; is the replica running twice?")
	ErrTooManyHandshakes = errors.New("peer: too many pending handshakes; the oldest connection was closed")
	ErrOutdatedDisk      = errors.New("peer: the data directory is an outdated copy: the other node has seen a later state of it; a restored copy may lack votes and acknowledged writes, so empty the data directory and start with --replace")
	ErrRemoved           = errors.New("peer: the data directory is no longer part of the cluster")
	ErrNotAdmitted       = errors.New("peer: the cluster has never admitted the data directory; attach the right one, or start with an empty one and --replace, and with --join unless cluster.nodes lists the others")
	ErrUnknownDisk       = errors.New("peer: the metadata of one node does not name the data directory of the other")
	ErrDenied            = errors.New("peer: the cluster refuses to admit the node")
	ErrLater             = errors.New("peer: the other node cannot admit a node now")
	ErrSecondCluster     = errors.New("peer: the other node has founded a second cluster, and has stopped; its log says what to do")
)

var statusErrors = [...]error{
	statusAccepted: nil, statusCluster: ErrCluster, statusMembership: ErrMembership, statusReplica: ErrReplica, statusOutdatedBoot: ErrOutdatedBoot, statusOutdatedDisk: ErrOutdatedDisk,
	statusRemoved: ErrRemoved, statusNotAdmitted: ErrNotAdmitted, statusUnknownDisk: ErrUnknownDisk, statusDenied: ErrDenied, statusLater: ErrLater,
	statusSecondCluster: ErrSecondCluster,
}

func (s status) err() error {
	if s >= statuses {
		return fmt.Errorf("%w: it refused the connection with unknown status %d", ErrHandshake, s)
	}
	return statusErrors[s]
}

// because is err with the reason that a node has given, which may be empty.
func (s status) because(why string) error {
	if s == statusAccepted || why == "" {
		return s.err()
	}
	return fmt.Errorf("%w: %s", s.err(), why)
}

func (h *hello) append(b []byte) []byte {
	le := binary.LittleEndian
	b = append(b, handshakeMagic...)
	b = le.AppendUint16(b, h.versionMin)
	b = le.AppendUint16(b, h.versionMax)
	b = append(b, byte(h.channel), byte(h.from), byte(h.to), flags(h.proves, h.plaintext))
	if h.joins {
		b[len(b)-1] |= flagJoins
	}
	b = append(b, h.cluster[:]...)
	b = append(b, h.membership[:]...)
	b = le.AppendUint64(b, h.boot)
	b = append(b, byte(h.phase), byte(len(h.clusterName)), byte(len(h.name)), 0, 0, 0, 0, 0)
	b = le.AppendUint64(b, h.last)
	b = append(b, h.nonce[:]...)
	b = append(b, h.clusterName...)
	return append(b, h.name...)
}

func flags(proves, plaintext bool) (b byte) {
	if proves {
		b |= flagProves
	}
	if plaintext {
		b |= flagPlaintext
	}
	return b
}

// helloNames returns the number of bytes that follow the fixed part of a hello.
func helloNames(b []byte) (int, error) {
	if len(b) < helloSize || string(b[:8]) != handshakeMagic {
		return 0, fmt.Errorf("%w: its first message begins with %q", ErrHandshake, b[:min(len(b), 8)])
	}
	return int(b[57]) + int(b[58]), nil
}

// decodeHello decodes a complete hello. It validates only the fields that all versions have in
// common, because later versions may use the reserved bytes and flags.
func decodeHello(b []byte) (hello, error) {
	names, err := helloNames(b)
	if err != nil {
		return hello{}, err
	}
	if len(b) != helloSize+names {
		return hello{}, fmt.Errorf("%w: its hello message has %d bytes, want %d", ErrHandshake, len(b), helloSize+names)
	}
	le := binary.LittleEndian
	h := hello{
		versionMin: le.Uint16(b[8:]), versionMax: le.Uint16(b[10:]), channel: Channel(b[12]), from: membership.NodeID(b[13]), to: membership.NodeID(b[14]), proves: b[15]&flagProves != 0, joins: b[15]&flagJoins != 0, plaintext: b[15]&flagPlaintext != 0,
		cluster: [16]byte(b[16:32]), membership: [16]byte(b[32:48]), boot: le.Uint64(b[48:]), phase: Phase(b[56]), last: le.Uint64(b[64:]), nonce: [nonceSize]byte(b[72:104]),
		clusterName: string(b[helloSize : helloSize+int(b[57])]), name: string(b[helloSize+int(b[57]):]),
	}
	if h.versionMin == 0 || h.versionMin > h.versionMax || h.channel >= channels || h.phase >= phases || h.boot > bootMax {
		return hello{}, fmt.Errorf("%w: its hello message has an invalid field: versions %d..%d, channel %d, phase %d, boot number %d", ErrHandshake, h.versionMin, h.versionMax, h.channel, h.phase, h.boot)
	}
	return h, nil
}

func (c *challenge) append(b []byte) []byte {
	le := binary.LittleEndian
	b = append(b, handshakeMagic...)
	b = le.AppendUint16(b, c.version)
	b = le.AppendUint16(b, c.versionMin)
	b = le.AppendUint16(b, c.versionMax)
	b = append(b, flags(c.proves, c.plaintext), 0)
	return append(b, c.nonce[:]...)
}

func decodeChallenge(b []byte) (challenge, error) {
	if len(b) != challengeSize || string(b[:8]) != handshakeMagic {
		return challenge{}, fmt.Errorf("%w: its response begins with %q", ErrHandshake, b[:min(len(b), 8)])
	}
	le := binary.LittleEndian
	return challenge{
		version: le.Uint16(b[8:]), versionMin: le.Uint16(b[10:]), versionMax: le.Uint16(b[12:]),
		proves: b[14]&flagProves != 0, plaintext: b[14]&flagPlaintext != 0, nonce: [nonceSize]byte(b[16:48]),
	}, nil
}

func (v verdict) append(b []byte) []byte {
	b = append(b, byte(v.status), 0, 0, 0, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint64(b, v.boot)
	return binary.LittleEndian.AppendUint64(b, v.own)
}

func decodeVerdict(b []byte) (verdict, error) {
	if len(b) != verdictSize {
		return verdict{}, fmt.Errorf("%w: its last handshake message has the wrong size, %d bytes", ErrHandshake, len(b))
	}
	v := verdict{status: status(b[0]), boot: binary.LittleEndian.Uint64(b[8:]), own: binary.LittleEndian.Uint64(b[16:])}
	if v.own > bootMax {
		return verdict{}, fmt.Errorf("%w: its last handshake message has the invalid boot number %d", ErrHandshake, v.own)
	}
	return v, nil
}

// commonVersion returns the highest version that both nodes accept, or 0 if there is none.
func commonVersion(h *hello, c *challenge) uint16 {
	v := min(h.versionMax, c.versionMax)
	if v < max(h.versionMin, c.versionMin) {
		return 0
	}
	return v
}

// membershipDigest hashes the mapping from replica IDs to node names. It omits addresses, because a
// node may move while its peers are still configured with its old address.
func membershipDigest(names []string) (digest [16]byte) {
	h := sha256.New()
	h.Write([]byte("galgo roster\n"))
	for id, name := range names {
		fmt.Fprintf(h, "%d %q\n", id, name)
	}
	copy(digest[:], h.Sum(nil))
	return digest
}
