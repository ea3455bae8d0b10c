package peer

import "encoding/binary"

// SetMark tells the peers a mark that is durable on this node's disk. They refuse that disk from then on if it has a
// lower one; see formation.Witness.
func (l *Links) SetMark(mark uint64) {
	l.mark.Store(mark)
	for id := range l.Peers().Nodes() {
		l.peers[id].sendMark()
	}
}

// sendMark names the disk, because the connection may be older than its formatting.
func (k *link) sendMark() {
	if mark := k.links.mark.Load(); mark > 0 {
		disk := k.links.introduce().disk
		k.out[Control].queue.put(dataEntry(recordMark, binary.LittleEndian.AppendUint64(disk[:], mark), nil), priorityConsensus)
	}
}

func (k *link) markReceived(record []byte) {
	r := fields{rest: record}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seen.NoteMark(r.id(), r.u64())
}

// checkMark compares this node with the mark that an accepting peer knows of its disk. That finds a process which was
// reverted with its memory, and so has its former boot number. The acceptor cannot compare, because a newer mark may
// overtake a handshake.
func (l *Links) checkMark(body string) error {
	if boot, _ := l.state(); len(body) == 8 && binary.LittleEndian.Uint64([]byte(body)) > max(boot, l.mark.Load()) {
		return ErrOutdatedDisk
	}
	return nil
}
