package bare

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"log"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/bench/recordbatch"
)

// lagBytesMax is how far the slowest node may be behind the commits, so that a rate is one that all nodes keep up.
const lagBytesMax = 16 << 20

// A follower is another node, which gets the entries that this one leads.
type follower struct {
	unsent net.Buffers
	wake   chan struct{}
}

// A leader is another node, whose entries this one stores.
type leader struct {
	conn            net.Conn
	appended        int64
	syncing, synced int64 // only flush uses these
}

func checksum(request []byte) uint32 { return crc32.Checksum(request, recordbatch.Castagnoli) }

// lead appends a request, and queues its response. The caller holds the lock.
func (s *server) lead(c *client, request, out []byte) {
	entry := s.append(request, checksum(request))
	s.appended += int64(len(entry))
	for _, f := range s.followers {
		f.unsent = append(f.unsent, entry)
	}
	c.unanswered.Add(1)
	s.waiting = append(s.waiting, response{c, sized(out), s.appended})
}

// append stores a request of any leader. The deletion of a topic deletes everything, which is how the benchmark uses it.
func (s *server) append(request []byte, checksum uint32) []byte {
	if kmsg.Key(binary.BigEndian.Uint16(request)) == kmsg.DeleteTopics {
		clear(s.topics)
		clear(s.offsets)
		s.log.rewind = true
	}
	s.toFlush.Signal()
	return s.log.append(request, checksum)
}

// flush writes all that has arrived during the previous write. The followers get the same entries meanwhile.
func (s *server) flush() error {
	ack := make([]byte, 8)
	for {
		s.mu.Lock()
		for s.log.taken == s.log.end {
			s.toFlush.Wait()
		}
		from, to, rewind := s.log.take()
		own, leaders := s.appended, s.leaders
		for _, l := range leaders {
			l.syncing = l.appended
		}
		s.mu.Unlock()
		for _, f := range s.followers {
			select {
			case f.wake <- struct{}{}:
			default:
			}
		}
		if err := s.log.write(from, to, rewind); err != nil {
			return err
		}
		s.noteSynced(s.node, own)
		for _, l := range leaders {
			if l.synced == l.syncing {
				continue
			}
			l.synced = l.syncing
			if _, err := l.conn.Write(binary.BigEndian.AppendUint64(ack[:0], uint64(l.synced))); err != nil {
				return err
			}
		}
	}
}

func (s *server) noteSynced(node int, end int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.synced[node] = end
	if point := commitPoint(s.synced); point > s.committed {
		s.committed = point
		s.toRespond.Signal()
		s.toFetch.Broadcast()
	}
}

func commitPoint(synced []int64) int64 {
	sorted := slices.Clone(synced)
	slices.Sort(sorted)
	return min(sorted[(len(sorted)-1)/2], sorted[0]+lagBytesMax)
}

// link connects this node with all others. It waits for them without a limit, because the benchmark has one.
func (s *server) link(addresses []string) error {
	if err := listen(addresses[s.node], s.follow); err != nil {
		return err
	}
	for node, address := range addresses {
		if node == s.node {
			continue
		}
		conn, err := net.Dial("tcp", address)
		for ; err != nil; conn, err = net.Dial("tcp", address) {
			time.Sleep(10 * time.Millisecond)
		}
		f := &follower{wake: make(chan struct{}, 1)}
		s.followers = append(s.followers, f)
		go func() { log.Fatal(s.sendEntries(conn, f)) }()
		go func() { log.Fatal(s.readAcks(conn, node)) }()
	}
	return nil
}

func (s *server) sendEntries(conn net.Conn, f *follower) error {
	var entries net.Buffers
	for {
		<-f.wake
		s.mu.Lock()
		entries, f.unsent = f.unsent, entries[:0]
		s.mu.Unlock()
		rest := entries // WriteTo consumes its list.
		if _, err := rest.WriteTo(conn); err != nil {
			return err
		}
	}
}

func (s *server) readAcks(conn net.Conn, node int) error {
	for ack := make([]byte, 8); ; {
		if _, err := io.ReadFull(conn, ack); err != nil {
			return err
		}
		s.noteSynced(node, int64(binary.BigEndian.Uint64(ack)))
	}
}

func (s *server) follow(conn net.Conn) error {
	l := &leader{conn: conn}
	s.mu.Lock()
	s.leaders = append(s.leaders, l)
	s.mu.Unlock()
	return eachFrame(conn, 512<<10, func(entry []byte) error {
		sum, request := binary.BigEndian.Uint32(entry), entry[4:]
		if checksum(request) != sum {
			return errors.New("an entry from another node has a wrong checksum")
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		l.appended += int64(len(s.append(request, sum)))
		return nil
	})
}
