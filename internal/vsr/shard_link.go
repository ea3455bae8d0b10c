package vsr

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
)

// ShardLink is the part of a message that concerns two shards on different nodes, and not a group.
// Only the hosts use it. In these messages, Echo is the receiver's boot number, and Beat is a
// number that grows with each of them that the sending shard sends.
//
//	quiesce          primary -> backup  the group is idle at Op, Identity; my shard's heartbeats stand for mine
//	quiesce_ok       backup -> primary  the same, for the backup's acknowledgements
//	shard_heartbeat  shard -> shard     that still holds, except for the Revocations in Data. Group is
//	                                    any number that selects the receiving shard
type ShardLink struct {
	Shard, Shards uint32 // the sender's index, and the number of data shards on its node
	Epoch         uint64 // a higher epoch revokes all agreements between the two shards
	Ack           uint64 // Beat of the last shard_heartbeat that the sender has processed in this epoch
}

const (
	shardLinkSize  = 24
	revocationSize = 16
	shardsMax      = 1024 // the most that a node can be configured with
	// RevocationsMax is the most revocations in one shard_heartbeat.
	RevocationsMax = ChunkMax / revocationSize
)

func (l *ShardLink) append(b []byte) []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(le.AppendUint32(le.AppendUint32(b, l.Shard), l.Shards), l.Epoch), l.Ack)
}

func decodeShardLink(b []byte) ShardLink {
	le := binary.LittleEndian
	return ShardLink{Shard: le.Uint32(b), Shards: le.Uint32(b[4:]), Epoch: le.Uint64(b[8:]), Ack: le.Uint64(b[16:])}
}

// Revocation withdraws the quiesce or quiesce_ok messages of a group up to the one with this Beat.
type Revocation struct {
	Group GroupID
	Beat  uint64
}

// Append appends the revocation to the Data of a shard_heartbeat.
func (r Revocation) Append(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(r.Group)), r.Beat)
}

// Revocations yields the revocations of a shard_heartbeat.
func (m *Message) Revocations() iter.Seq[Revocation] {
	return func(yield func(Revocation) bool) {
		for b := m.Data; len(b) >= revocationSize; b = b[revocationSize:] {
			if !yield(Revocation{GroupID(binary.LittleEndian.Uint64(b)), binary.LittleEndian.Uint64(b[8:])}) {
				return
			}
		}
	}
}

// CheckShardHeartbeat is Core.Check for a shard_heartbeat, which belongs to no group. Of cfg it uses
// Self.Node and Boot. beat is the last number that the receiving shard has sent. Each new
// epoch takes a number from one of the two shards.
func CheckShardHeartbeat(m *Message, cfg *Config, beat uint64) error {
	possible := m.Echo != cfg.Boot || m.Link.Ack <= beat && m.Link.Epoch <= m.Beat+beat
	flaw := cmp.Or(
		flawOfSender(m, cfg),
		unless(m.View == 0 && m.Commit == 0 && m.Incarnation == 0, "it has a view, a commit point or an incarnation"),
		flawOfShardLink(m, cfg),
		unless(possible, "it acknowledges a heartbeat that was not sent, or has an epoch that neither shard has begun"),
		unless(len(m.Data)%revocationSize == 0, "a revocation is cut short"),
	)
	if flaw == "" {
		return nil
	}
	return fmt.Errorf("%w: %v of shard %d: %s", ErrInvalidMessage, m.Kind, m.Link.Shard, flaw)
}

func flawOfShardLink(m *Message, cfg *Config) string {
	switch l := &m.Link; {
	case l.Shard >= l.Shards || l.Shards > shardsMax:
		return "the sender's shard is out of range"
	case m.Beat == 0 || max(m.Beat, l.Epoch, l.Ack) > countMax:
		return "a heartbeat number or the epoch is out of range"
	}
	return unless(m.Echo <= cfg.Boot, "it echoes a boot number above this replica's")
}

func (c *Core) flawOfQuiesce(m *Message) string {
	var ofRole string
	if m.Kind == MessageQuiesce {
		ofRole = c.flawOfPrimary(m)
	} else {
		ofRole = c.flawOfAck(m)
	}
	return cmp.Or(ofRole, unless(m.Commit == m.Op, "the head is not committed"), flawOfShardLink(m, &c.cfg))
}
