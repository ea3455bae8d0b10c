package bare

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/bench/recordbatch"
)

type partition struct {
	next    int64 // offset
	batches []location
}

// A location is where a batch is in the log.
type location struct {
	offset, position, size int64
	commit                 int64 // the commit point from which it may be served
}

var errOneTopic = errors.New("a request must be complete, and have one topic")

// topic returns the partitions of a topic. The caller holds the lock.
func (s *server) topic(name string) []partition {
	partitions, ok := s.topics[name]
	if !ok {
		n, _ := strconv.ParseUint(name[strings.LastIndexByte(name, '-')+1:], 10, 16) // Other names have no partitions.
		partitions = make([]partition, n)
		s.topics[strings.Clone(name)] = partitions
	}
	return partitions
}

func (s *server) produce(c *client, request []byte, r kbin.Reader, out []byte) error {
	skipString(&r) // the transactional id
	r.Span(2 + 4)  // acks and timeout
	topics, name, count := r.Int32(), r.UnsafeString(), r.ArrayLen()
	if topics != 1 || count < 1 {
		return errOneTopic
	}
	check, index, highest := r, r, uint32(0)
	for range count {
		highest = max(highest, check.Uint32())
		if b, rest := recordbatch.Cut(check.Bytes()); b == nil || len(rest) > 0 || !b.Intact() {
			return fmt.Errorf("a batch for %s is corrupt", name)
		}
	}
	out = kbin.AppendInt32(kbin.AppendString(kbin.AppendInt32(out, 1), name), count)
	out = slices.Grow(out, 40*int(count))

	s.mu.Lock()
	defer s.mu.Unlock()
	partitions := s.topic(name)
	if int(highest) >= len(partitions) {
		return fmt.Errorf("%s has no partition %d", name, highest)
	}
	for range count {
		number, b := r.Int32(), recordbatch.Batch(r.Bytes())
		b.SetOffset(partitions[number].next)
		partitions[number].next += b.Count()
		out = kbin.AppendInt64(kbin.AppendInt16(kbin.AppendInt32(out, number), 0), b.Offset())
		out = kbin.AppendInt64(kbin.AppendInt64(out, -1), 0) // the append time and the start offset
		out = kbin.AppendInt16(kbin.AppendInt32(out, 0), -1) // no errors of records, and no message
	}
	s.lead(c, request, kbin.AppendInt32(out, 0))
	for range count {
		p, b := &partitions[index.Int32()], recordbatch.Batch(index.Bytes())
		p.batches = append(p.batches, location{b.Offset(), s.log.end - int64(len(index.Src)+len(b)), int64(len(b)), s.appended})
	}
	return nil
}

func (s *server) commit(c *client, request []byte, r kbin.Reader, out []byte) error {
	group := r.UnsafeString()
	r.Int32()      // the generation
	skipString(&r) // the member
	skipString(&r) // the instance
	topics, name, partitions, number, offset := r.Int32(), r.UnsafeString(), r.Int32(), r.Int32(), r.Int64()
	if topics != 1 || partitions != 1 || !r.Ok() {
		return errors.New("a commit must be complete, and have one partition")
	}
	out = kbin.AppendString(kbin.AppendInt32(kbin.AppendInt32(out, 0), 1), name)
	out = kbin.AppendInt16(kbin.AppendInt32(kbin.AppendInt32(out, 1), number), 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	if stored := s.offsets[group]; stored != nil {
		*stored = offset
	} else {
		s.offsets[strings.Clone(group)] = new(offset)
	}
	s.lead(c, request, out)
	return nil
}

func (s *server) deleteTopics(c *client, request []byte, r kbin.Reader, out []byte) error {
	if r.Int32() != 1 {
		return errOneTopic
	}
	answer := kmsg.DeleteTopicsResponse{Version: versions[kmsg.DeleteTopics], Topics: []kmsg.DeleteTopicsResponseTopic{{Topic: new(r.String())}}}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lead(c, request, answer.AppendTo(out))
	return nil
}

// fetched is the part of a fetch response for one partition.
type fetched struct {
	partition int32
	end, size int64
	batches   [][]byte // in the ring
}

// fetch sends batches straight from the ring.
func (s *server) fetch(c *client, body, out []byte) error {
	request := kmsg.FetchRequest{Version: FetchVersion}
	if err := request.ReadFrom(body); err != nil || len(request.Topics) != 1 {
		return errOneTopic
	}
	all, err := s.awaitBatches(request.Topics[0], time.Duration(request.MaxWaitMillis)*time.Millisecond)
	if err != nil {
		return err
	}
	out = append(out, make([]byte, 4+2+4)...) // no throttle time, error or session
	out = kbin.AppendArrayLen(kbin.AppendString(kbin.AppendInt32(out, 1), request.Topics[0].Topic), len(all))
	parts, size := net.Buffers{out}, len(out)-4
	for _, f := range all {
		head := kbin.AppendInt16(kbin.AppendInt32(make([]byte, 0, 48), f.partition), 0)
		head = kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt64(head, f.end), f.end), 0)      // the end, the stable end and the start
		head = kbin.AppendInt32(kbin.AppendInt32(kbin.AppendInt32(head, 0), -1), int32(f.size)) // no aborted transactions or other replica
		parts, size = append(append(parts, head), f.batches...), size+len(head)+int(f.size)
	}
	binary.BigEndian.PutUint32(out, uint32(size))
	// Large responses go out in pieces, while the check has left their bytes in the CPU's cache.
	checked, bytes := 1, int64(0)
	for i, f := range all {
		if slices.ContainsFunc(f.batches, func(b []byte) bool { return !recordbatch.Batch(b).Intact() }) {
			return fmt.Errorf("a stored batch of partition %d is corrupt", f.partition)
		}
		if checked, bytes = checked+1+len(f.batches), bytes+f.size; bytes >= 256<<10 || i == len(all)-1 {
			piece := parts[:checked]
			parts, checked, bytes = parts[checked:], 0, 0
			if _, err := piece.WriteTo(c.Conn); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *server) awaitBatches(t kmsg.FetchRequestTopic, wait time.Duration) ([]fetched, error) {
	expired := false
	defer time.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		expired = true
		s.toFetch.Broadcast()
	}).Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for all := make([]fetched, len(t.Partitions)); ; s.toFetch.Wait() {
		partitions, found := s.topic(t.Topic), false
		for i, want := range t.Partitions {
			if uint(want.Partition) >= uint(len(partitions)) {
				return nil, fmt.Errorf("%s has no partition %d", t.Topic, want.Partition)
			}
			p := &partitions[want.Partition]
			f := fetched{partition: want.Partition, end: p.next}
			for _, b := range p.batches[sort.Search(len(p.batches), func(i int) bool { return p.batches[i].offset >= want.FetchOffset }):] {
				if b.commit > s.committed || f.size > 0 && f.size+b.size > int64(want.PartitionMaxBytes) {
					break
				}
				if !s.log.holds(b.position) {
					return nil, fmt.Errorf("offset %d of %s is no longer in memory", b.offset, t.Topic)
				}
				f.batches, f.size, found = append(f.batches, s.log.at(b.position, b.size)), f.size+b.size, true
			}
			all[i] = f
		}
		if found || expired {
			return all, nil
		}
	}
}
