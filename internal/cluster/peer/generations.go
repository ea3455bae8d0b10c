package peer

import (
	"encoding/binary"

	"galgo/internal/cluster/formation"
	"galgo/internal/message/codec"
	"galgo/internal/vsr/membership"
)

// SetGeneration tells the peers a generation that is durable on this node's disk. From then on they refuse a copy of the
// disk that has never had it; see formation.Start. The node must have joined, and the generation must not fall.
func (l *Links) SetGeneration(generation uint64) {
	l.generation.Store(generation)
	for id := range l.Peers().Nodes() {
		l.peers[id].sendGeneration()
	}
}

// sendGeneration names the disk and the boot number, because the connection may be older than both.
func (k *link) sendGeneration() {
	if generation := k.links.generation.Load(); generation > 0 {
		le, disk := binary.LittleEndian, k.links.introduce().disk
		boot, _ := k.links.state()
		k.telling.Lock()
		defer k.telling.Unlock()
		if k.out[Control].queue.put(dataEntry(recordGeneration, le.AppendUint64(le.AppendUint64(disk[:], boot), generation), nil), priorityConsensus) {
			k.told = max(k.told, generation)
		}
	}
}

func (k *link) generationReceived(record []byte) {
	r := codec.NewReader("generation", record)
	disk, boot, generation := readID(&r), r.Uint64("boot"), r.Uint64("generation")
	if boot > bootMax {
		return
	}
	k.mu.Lock()
	k.seen.Note(disk, boot, generation)
	k.mu.Unlock()
	if changed := k.links.o.GenerationSeen; changed != nil {
		changed()
	}
}

// checkGeneration compares the generation that an accepting peer knows of this disk with the last one that this process has
// sent it. That finds a process which was reverted with its memory, and so has its former boot number, however far it has
// counted since. The acceptor cannot compare, because a newer generation may overtake a handshake.
func (k *link) checkGeneration(body string) error {
	boot, _ := k.links.state()
	k.telling.Lock()
	defer k.telling.Unlock()
	if len(body) == 8 && binary.LittleEndian.Uint64([]byte(body)) > max(boot, k.told) {
		return ErrOutdatedDisk
	}
	return nil
}

// Generations is what a node must remember across a restart, so that reverted disks are recognized.
type Generations struct {
	Starts formation.Starts                        // on its own disk
	Peers  [membership.NodesMax]formation.LastSeen // by node id
}

// Generations returns what the links know now.
func (l *Links) Generations() Generations {
	g := Generations{Starts: l.Starts()}
	for id, k := range l.peers {
		if k != nil {
			g.Peers[id] = k.lastSeen()
		}
	}
	return g
}

// Remember sets the starts, and adds what an earlier process has seen of the peers.
func (l *Links) Remember(g *Generations) {
	l.mu.Lock()
	l.starts = g.Starts
	l.mu.Unlock()
	for id, seen := range g.Peers {
		if k := l.peers[id]; k != nil {
			k.mu.Lock()
			k.seen.Note(seen.Disk, seen.Boot, seen.Generation)
			k.mu.Unlock()
		}
	}
}

// Starts returns the starts on this node's disk. The caller must not change them.
func (l *Links) Starts() formation.Starts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.starts
}

// Append appends
//
//	size  field
//	   2  starts        count, at most 1024; each, from the oldest on:
//	   8    found       the generation that it found
//	   8    boot
//	      peers         up to the end; each that has been seen, ascending:
//	   1    node id
//	   8    boot
//	  16    disk
//	   8    generation
func (g *Generations) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = appendStarts(b, g.Starts)
	for id, seen := range g.Peers {
		if seen.Boot > 0 {
			b = le.AppendUint64(append(le.AppendUint64(append(b, byte(id)), seen.Boot), seen.Disk[:]...), seen.Generation)
		}
	}
	return b
}

// DecodeGenerations is the reverse of Generations.Append.
func DecodeGenerations(b []byte) (g Generations, ok bool) {
	r := codec.NewReader("generations", b)
	g.Starts = readStarts(&r)
	for before := -1; r.Left() > 0; {
		id, seen := int(r.Uint8("node")), formation.LastSeen{Boot: r.Uint64("boot"), Disk: readID(&r), Generation: r.Uint64("generation")}
		if id <= before || id >= len(g.Peers) || seen.Boot == 0 {
			return g, false
		}
		g.Peers[id], before = seen, id
	}
	return g, r.Err() == nil
}

func appendStarts(b []byte, starts formation.Starts) []byte {
	le := binary.LittleEndian
	b = le.AppendUint16(b, uint16(len(starts)))
	for _, s := range starts {
		b = le.AppendUint64(le.AppendUint64(b, s.Found), s.Boot)
	}
	return b
}

func readStarts(r *codec.Reader) (starts formation.Starts) {
	count := int(r.Uint16("starts"))
	if count > min(formation.StartsMax, r.Left()/16) {
		r.Fail("starts", "too many")
		return nil
	}
	for range count {
		starts = append(starts, formation.Start{Found: r.Uint64("found"), Boot: r.Uint64("boot")})
	}
	return starts
}
