package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/superblock"
	"galgo/internal/verify"
	"galgo/internal/vsr"
)

// shelf is a cluster whose messages are in one segment and nowhere else, in batches of one size.
type shelf struct {
	*cluster
	t     *testing.T
	group uint64
	file  string
	sent  []string
	right []byte // the segment, decrypted
	size  int    // of a batch
}

func newShelf(t *testing.T, nodes, payload int, prepare ...func(*cluster)) *shelf {
	s := &shelf{cluster: newCluster(t, nodes, worldConfig()), t: t}
	admin, group := s.begin()
	for _, f := range prepare {
		f(s.cluster)
	}
	s.createTopic(admin, "t")
	s.group = group("t", 0)
	for i := range 20 {
		s.sent = append(s.sent, fmt.Sprintf("%0*d", payload, i))
		s.send(s.group, s.sent[i])
	}
	s.all(s.group, len(s.sent))
	s.checkpoints()
	s.file = segment.Dir(s.group) + "/00000000000000000000.log"
	s.right = s.durable(0)
	s.size = len(s.right) / len(s.sent)
	for i := range nodes {
		s.restart(i)
	}
	return s
}

func (s *shelf) restart(i int) {
	s.kill(i)
	s.start(i, false)
}

func (s *shelf) durable(i int) []byte {
	d := s.disks[i].Clone().PowerLoss(nil)
	if keysOf(i) == nil {
		return d.Bytes(s.file)
	}
	return openedLog(s.t, d, keysOf(i), s.file, d.Bytes(s.file))
}

func (s *shelf) flip(node, batch, at int) { s.disks[node].FlipBit(s.file, int64(batch*s.size+at), 3) }

// forge changes the payload of a batch, and its checksums.
func (s *shelf) forge(node, n int) {
	all := s.disks[node].Bytes(s.file)
	b := batch.Batch(all[n*s.size:][:s.size])
	b[len(b)-1] = 'x'
	binary.LittleEndian.PutUint64(b[batch.HeaderSize:], xxh3.Hash(b[batch.HeaderSize+8:]))
	b.Stamp(b.PartitionID(), b.BaseOffset(), b.BaseTimestamp())
	s.disks[node].Put(s.file, all)
}

func (s *shelf) plan(node int, req backend.PollRequest) (code galgo.Code) {
	answered := false
	req.Group, req.Count = s.group, 100
	s.nodes[node].engine.Poll(req, func(r backend.PollReply) { answered, code = true, r.Code })
	s.until("the poll is answered", func() bool { return answered })
	return code
}

// read polls as the broker does.
func (s *shelf) read(node int, from uint64) ([]string, error) {
	req := backend.PollRequest{Strategy: galgo.FromOffset(from), Plan: new(partition.Plan)}
	s.until("the node is read", func() bool {
		if s.plan(node, req) != galgo.CodeOK {
			return false
		}
		req.Suspect, _ = req.Plan.ReadOrSuspect(new(partition.Reply))
		return req.Suspect == nil
	})
	return payloadsOf(req.Plan, from)
}

func (s *shelf) wantRead(node, from, to int) {
	s.t.Helper()
	if got, err := s.read(node, uint64(from)); err != nil || !slices.Equal(got, s.sent[from:to]) {
		s.t.Fatalf("node %d from %d: %d messages, want %d: %v", node, from, len(got), to-from, err)
	}
}

func (s *shelf) stats(node int) shard.Stats {
	e := s.nodes[node].engine
	return e.ShardStats(1 + e.shardOf(s.group))
}

func (s *shelf) scrubUntil(what string, period time.Duration, cond func() bool) {
	s.t.Helper()
	s.until(what, func() bool {
		if cond() {
			return true
		}
		for _, w := range s.nodes {
			if w != nil {
				w.engine.Scrub(shard.ScrubStep{Elapsed: time.Second, Period: period})
			}
		}
		return false
	})
}

func (s *shelf) wantMended(node int, period time.Duration) {
	s.t.Helper()
	s.scrubUntil("the file is mended", period, func() bool {
		f := s.stats(node).Findings
		return f.Repaired[0] > 0 && len(f.Unrepaired) == 0
	})
	if !bytes.Equal(s.durable(node), s.right) {
		s.t.Fatalf("node %d calls its segment mended, and it is not", node)
	}
}

func TestDamagedSegmentIsMended(t *testing.T) {
	for name, damage := range map[string]func(*shelf){
		"payload":          func(s *shelf) { s.flip(0, 7, s.size-1) },
		"length":           func(s *shelf) { s.flip(0, 0, 33) },
		"zeros":            func(s *shelf) { s.disks[0].Put(s.file, make([]byte, len(s.right))) },
		"cut":              func(s *shelf) { s.disks[0].Put(s.file, s.disks[0].Bytes(s.file)[:1000]) },
		"removed":          func(s *shelf) { s.disks[0].Delete(s.file) },
		"removed at rest":  func(s *shelf) { s.disks[0].Delete(s.file); s.restart(0) },
		"a peer is away":   func(s *shelf) { s.flip(0, 7, 300); s.kill(1) },
		"at two nodes":     func(s *shelf) { s.flip(0, 7, 300); s.flip(1, 7, 300) },
		"each at its node": func(s *shelf) { s.disks[0].Delete(s.file); s.flip(1, 7, 300); s.flip(2, 8, 9) },
	} {
		for _, by := range []string{"poll", "scrub", "poll, encrypted"} {
			t.Run(name+", by "+by, func(t *testing.T) {
				if strings.HasSuffix(by, "encrypted") {
					sealed(t)
				}
				s := newShelf(t, 3, 3000)
				if damage(s); by == "scrub" {
					s.wantMended(0, time.Hour)
				}
				s.wantRead(0, 0, 20)
				s.wantMended(0, 0)
			})
		}
	}
}

func TestPollIsAnsweredWhileTheFileCanBeNeitherReadNorWritten(t *testing.T) {
	s := newShelf(t, 3, 150_000) // several rounds of copies
	s.disks[0].Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead | memdisk.OpWrite, Match: memdisk.Named(s.file), Times: memdisk.Forever})
	s.wantRead(0, 0, 20)
	if f := s.stats(0).Findings; len(f.Unrepaired) != 1 || f.Repaired[0] > 0 {
		t.Errorf("findings: %+v", f)
	}
	s.disks[0].ClearFaults()
	s.wantMended(0, 0)
}

func TestBatchThatIsDamagedEverywhere(t *testing.T) {
	for _, tc := range []struct{ nodes, at int }{{1, 300}, {1, 33}, {1, 8}, {3, 33}} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			s := newShelf(t, tc.nodes, 10)
			for i := range tc.nodes {
				s.flip(i, 7, tc.at)
			}
			if tc.nodes > 1 {
				s.disks[0].Delete(s.file) // what lies behind the hole has to come from the others
			}
			s.wantRead(0, 0, 7)
			s.wantRead(0, 8, 20)
			if got, err := s.read(0, 7); !errors.Is(err, segment.ErrCorrupt) {
				t.Errorf("the damaged batch: %q, %v", got, err)
			}
			s.scrubUntil("the wound is saved", 0, func() bool { return slices.ContainsFunc(s.disks[0].Names(), named("SCRUB")) })
			s.restart(0)
			s.until("it is named again", func() bool { return len(s.stats(0).Findings.Unrepaired) == 1 })
			s.flip(tc.nodes-1, 7, tc.at) // from a backup
			s.wantMended(0, 0)
		})
	}
}

func TestReplicasThatDiffer(t *testing.T) {
	s := newShelf(t, 3, 10)
	s.forge(0, 7)
	s.kill(2)
	s.scrubUntil("both dispute", time.Hour, func() bool {
		return len(s.stats(0).Findings.Unrepaired) == 1 && len(s.stats(1).Findings.Unrepaired) == 1
	})
	rounds := 0
	s.scrubUntil("that is saved", 0, func() bool { rounds++; return rounds > 3 })
	s.lost = func(m vsr.Message) bool { return m.Kind.AboutRange() } // silence is no agreement
	s.restart(0)
	for i := range 400 {
		if code := s.plan(i%2, backend.PollRequest{Strategy: galgo.FromFirst(), Plan: new(partition.Plan)}); code == galgo.CodeOK {
			t.Fatalf("node %d answers without a majority", i%2)
		}
	}
	s.lost = func(vsr.Message) bool { return false }
	s.start(2, false)
	for i := range 3 {
		s.wantRead(i, 0, 20)
	}
	s.wantMended(0, 0)
}

func TestCheckpointComesFromDamagedSources(t *testing.T) {
	s := newShelf(t, 3, 10)
	for i := range 2 { // the second time the source has examined the group lately
		s.flip(0, 3+i, 300)
		s.flip(1, 9+i, 300)
		s.lose(2)
		s.start(2, true)
		s.all(s.group, 20)
		s.wantRead(2, 0, 20)
	}
}

// Nobody mends a segment that is dropped, but the last checkpoint still names it. A quiet shard makes no other by itself.
func TestCheckpointWithADamagedSegmentThatIsDroppedSince(t *testing.T) {
	for _, encrypted := range []bool{false, true} { // the sender finds the damage as it decrypts, else the receiver
		t.Run(fmt.Sprint("encrypted ", encrypted), func(t *testing.T) {
			if encrypted {
				sealed(t)
			}
			s := newSegmented(t)
			s.fill(3)
			s.all(s.group, 3)
			s.checkpoints()
			for i := range 2 {
				s.disks[i].FlipBit(segment.Dir(s.group)+"/00000000000000000000.log", int64(300+i*700<<10), 1)
			}
			s.call(s.admin, schema.OperationDeleteSegments, deleteOneSegment)
			s.allBeginAt(2)
			s.lost = func(m vsr.Message) bool {
				if s.bytes > 64<<20 { // a round of the cluster would never end
					t.Fatal("the damaged checkpoint is sent again and again")
				}
				return false
			}
			s.lose(2)
			s.start(2, true)
			s.allBeginAt(2)
		})
	}
}

func TestSnapshotThatRotsAtEverySourceIsMended(t *testing.T) {
	for _, copyRots := range []bool{false, true} {
		t.Run(fmt.Sprint("the copy rots ", copyRots), func(t *testing.T) {
			sealed(t)
			c := newCluster(t, 3, worldConfig())
			admin, _ := c.begin()
			for i := range 300 { // so that files of the log are freed
				c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprintf("%0200d-", i)}.Append(nil))
			}
			c.idle(10)
			c.checkpoints()
			names := c.disks[0].Names()
			name := names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".snap") })]
			was := c.disks[0].Bytes(name)
			for _, d := range c.disks[:2] {
				if d.FlipBit(name, 300, 1); copyRots {
					d.FlipBit(name+disk.CopySuffix, 300, 1)
				}
			}
			c.lost = func(m vsr.Message) bool { return m.To == 1 && m.Kind == vsr.MessageRequestOffer } // node 0 is sealed
			c.lose(2)
			c.start(2, true)
			c.until("the new disk has the metadata", func() bool { return c.nodes[2].engine.CommitOp() >= 300 })
			if !copyRots && !bytes.Equal(c.disks[0].Bytes(name), was) {
				t.Error("the snapshot is sealed anew, although its copy was sound")
			}
		})
	}
}

func TestWrongBatchGetsNoSecondVoteByACheckpoint(t *testing.T) {
	s := newShelf(t, 3, 10)
	s.forge(0, 7)
	s.lose(2)
	s.start(2, true)
	for range 400 {
		s.round()
	}
	if s.disks[2].Bytes(s.file) != nil {
		t.Fatal("the new disk has got one of two versions")
	}
	s.disks[0].Delete(s.file) // the operator decides
	s.all(s.group, 20)
	for i := range 3 {
		s.wantRead(i, 0, 20)
	}
}

func TestScrubIsPacedAndKeepsItsPlace(t *testing.T) {
	s := newShelf(t, 1, 250_000)
	index := strings.TrimSuffix(s.file, "log") + "index"
	want := s.disks[0].Bytes(index)
	s.disks[0].FlipBit(index, 100, 1)
	lives := 0
	for ; s.stats(0).Scrub.Ended == 0; lives++ {
		steps := 0
		s.scrubUntil("some seconds pass", 40*time.Second, func() bool { steps++; return steps > 4 })
		if s.restart(0); lives > 10 {
			t.Fatal("a node that restarts often does not come round")
		}
	}
	if lives < 4 || !bytes.Equal(s.disks[0].Bytes(index), want) {
		t.Errorf("a round of 20 s took %d lives of 4 s, or left the index damaged", lives)
	}
}

// Each kind of file rots under a node that runs, with its copy if it has one. The next start finds nothing.
func TestScrubWritesOtherFilesAnew(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, part := range []string{"FORMAT", "superblock", ".snap", ".ckpt", "metadata/wal/", "0/wal/"} {
			t.Run(fmt.Sprint(nodes, part), func(t *testing.T) {
				sealed(t)
				s := newShelf(t, nodes, 3000)
				s.wantRead(0, 0, 20) // elections write the superblock
				s.until("the metadata have a leader", s.nodes[0].engine.Current)
				s.scrubUntil("a round ends", time.Hour, func() bool { return s.stats(0).Scrub.Ended > 0 })
				for name, b := range s.disks[0].Files() {
					if strings.Contains(name, part) && len(b) > 0 {
						from := len(b) / 2
						if strings.HasSuffix(name, ".wal") && b[4096] != 0 {
							from = 4096 // all records; of a spare the header
						} else if strings.HasSuffix(name, ".wal") {
							from = 0
						}
						clear(b[from:])
						s.disks[0].Put(name, b)
					}
				}
				var got adminapi.NodeDamage
				rounds := 0
				s.scrubUntil("all is mended", 10*time.Second, func() bool {
					s.nodes[0].engine.Corruption(func(d adminapi.NodeDamage) { got = d })
					rounds++
					return rounds > 20 && got.Mended > 0 && len(got.Waiting) == 0
				})
				s.nodes[0], s.disks[0] = nil, s.disks[0].PowerLoss(nil)
				s.start(0, false)
				s.wantRead(0, 0, 20)
			})
		}
	}
}

func TestRepairOfStoppedNodes(t *testing.T) {
	sealed(t)
	s := newShelf(t, 3, 100_000)
	s.disks[0].Put(s.file, s.disks[0].Bytes(s.file)[:5*s.size])
	s.forge(1, 2)
	s.flip(1, 7, 33)
	s.flip(2, 8, 300)
	s.disks[2].Delete(strings.TrimSuffix(s.file, "log") + "index")
	var sources []verify.Source
	for i := range 3 {
		s.kill(i)
		if err := superblock.WriteBoot(s.disks[i], superblock.Boot{Number: s.lives[i]}); err != nil {
			t.Fatal(err)
		}
		sources = append(sources, verify.Source{Name: fmt.Sprint(i), Disk: s.disks[i], Keys: keysOf(i)})
	}
	if _, err := verify.Repair(t.Context(), []verify.Source{sources[0], sources[1], sources[1]}); err == nil {
		t.Error("a directory has two votes")
	}
	if r, err := verify.Repair(t.Context(), sources); err != nil || !r.Sound || len(r.Repaired) != 4 {
		t.Fatalf("%+v, %v", r, err)
	}
	for i := range 3 {
		if !bytes.Equal(s.durable(i), s.right) {
			t.Errorf("node %d has other messages", i)
		}
	}
}
