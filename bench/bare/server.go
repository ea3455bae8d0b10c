// Package bare is a server of Kafka's protocol that shows how fast galgo's promises can be kept on a machine. It checks
// the checksum of each batch, appends whole requests to one log, and responds when a majority of the nodes has synced
// them. It checks a batch again before it serves it.
//
// It has no users, deduplication, recovery or elections, and serves only recent batches, from memory. A topic exists
// as soon as it is named, and its name ends with a hyphen and its number of partitions.
package bare

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The only versions of these requests that the server takes: the last ones without tagged fields.
const (
	ProduceVersion     = 8
	FetchVersion       = 11
	CommitVersion      = 7
	OffsetFetchVersion = 5
)

const frameBytesMax = 16 << 20

type server struct {
	node      int
	addresses []string

	mu      sync.Mutex // guards all that follows
	log     *diskLog
	topics  map[string][]partition
	offsets map[string]*int64 // by group, which has one partition

	// Progress is counted in the bytes of the entries that this node leads.
	appended, committed int64
	synced              []int64 // by node
	followers           []*follower
	leaders             []*leader
	waiting             []response // in the order of the log

	toFlush, toRespond, toFetch sync.Cond
}

// A client is a connection.
type client struct {
	net.Conn
	unanswered sync.WaitGroup
}

// A response waits until the log is committed up to end.
type response struct {
	to    *client
	frame []byte
	end   int64
}

// Run serves until the disk fails. Its arguments are the number of this node, the file of its log, and the addresses
// of all nodes for clients and for replication, each with commas between them.
func Run(args []string) (err error) {
	if len(args) != 4 {
		return errors.New("the bare server needs a node number, a file, client addresses and replica addresses")
	}
	s := &server{addresses: strings.Split(args[2], ","), topics: map[string][]partition{}, offsets: map[string]*int64{}}
	s.toFlush.L, s.toRespond.L, s.toFetch.L, s.synced = &s.mu, &s.mu, &s.mu, make([]int64, len(s.addresses))
	if s.node, err = strconv.Atoi(args[0]); err != nil {
		return err
	}
	if s.log, err = createLog(args[1]); err != nil {
		return err
	}
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1) // for the thread that waits for the disk
	if err := s.link(strings.Split(args[3], ",")); err != nil {
		return err
	}
	if err := listen(s.addresses[s.node], s.serve); err != nil {
		return err
	}
	go s.respond()
	return s.flush()
}

func listen(address string, serve func(net.Conn) error) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				log.Fatal(err)
			}
			go func() {
				defer conn.Close()
				if err := serve(conn); !errors.Is(err, io.EOF) {
					log.Print(err)
				}
			}()
		}
	}()
	return nil
}

// eachFrame passes each frame to handle, without its size and in place.
func eachFrame(conn io.Reader, bufferSize int, handle func([]byte) error) error {
	in := bufio.NewReaderSize(conn, bufferSize)
	for {
		head, err := in.Peek(4)
		if err != nil {
			return err
		}
		size := 4 + int(binary.BigEndian.Uint32(head))
		if size < 12 || size > frameBytesMax {
			return fmt.Errorf("a frame has %d bytes, want 12 to %d", size, frameBytesMax)
		}
		if size > in.Size() {
			in = bufio.NewReaderSize(in, size) // An empty reader passes large reads on without a copy.
		}
		frame, err := in.Peek(size)
		if err == nil {
			err = handle(frame[4:])
		}
		if err != nil {
			return err
		}
		_, _ = in.Discard(size) // Peek has buffered them.
	}
}

func (s *server) serve(conn net.Conn) error {
	c := &client{Conn: conn}
	return eachFrame(conn, 1024, func(request []byte) error {
		r := kbin.Reader{Src: request}
		key, version, id := kmsg.Key(r.Int16()), r.Int16(), r.Int32()
		skipString(&r) // the client id
		if want, ok := versions[key]; key != kmsg.ApiVersions && (!ok || version != want) {
			return fmt.Errorf("version %d of %s is not supported", version, key.Name())
		}
		out := kbin.AppendInt32(make([]byte, 4, 96), id)
		switch key {
		case kmsg.Produce:
			return s.produce(c, request, r, out)
		case kmsg.OffsetCommit:
			return s.commit(c, request, r, out)
		case kmsg.DeleteTopics:
			return s.deleteTopics(c, request, r, out)
		}
		c.unanswered.Wait() // Responses keep the order of their requests.
		if key == kmsg.Fetch {
			return s.fetch(c, r.Src, out)
		}
		answer, err := s.describe(key, version, r.Src)
		if err == nil {
			_, err = c.Write(sized(answer.AppendTo(out)))
		}
		return err
	})
}

func skipString(r *kbin.Reader) { r.Span(max(int(r.Int16()), 0)) }

func sized(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// respond sends the responses of all clients, so that a request wakes no goroutine of its own after the sync.
func (s *server) respond() {
	var ready []response
	for {
		s.mu.Lock()
		for len(s.waiting) == 0 || s.waiting[0].end > s.committed {
			s.toRespond.Wait()
		}
		n := 0
		for n < len(s.waiting) && s.waiting[n].end <= s.committed {
			n++
		}
		ready = append(ready[:0], s.waiting[:n]...)
		s.waiting = slices.Delete(s.waiting, 0, n)
		s.mu.Unlock()
		for _, r := range ready {
			_, _ = r.to.Write(r.frame) // The reader of the connection sees an error too.
			r.to.unanswered.Done()
		}
	}
}
