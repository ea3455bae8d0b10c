//go:build linux

package test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"galgo/internal/cli"
	"galgo/internal/engine"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/wal"
)

// TestChaos corrupts disks but always leaves an intact copy. To ensure that, each group has a keeper, whose
// segments are never corrupted, and a victim, the only node that may lose a batch that just two nodes have.
func keeperOf(group uint64) int { return int(group % 3) }
func victimOf(group uint64) int { return int((group + 1) % 3) }

const (
	rotSector = 512
	// chaosBatchMax bounds a batch of the load, unless it has three of the rare long messages.
	chaosBatchMax = 820_000
	// corruptionPeriod is how long corruption is injected. A break of half that time follows, so that a disk can be replaced.
	corruptionPeriod = 40 * time.Second
)

// spot is a range of a file that can be corrupted, or has been.
type spot struct {
	kind     string
	node     int
	name     string
	from, to int64
	rotten   []byte
}

func (s spot) String() string {
	return fmt.Sprintf("%s of node %d: bytes %d to %d of %s", s.kind, s.node, s.from, s.to, s.name)
}

// corrupt corrupts the disk of one node or of all, whether they are running or not.
func (c *chaos) corrupt() {
	if c.replaced >= 0 || time.Since(c.began)%(corruptionPeriod*3/2) > corruptionPeriod {
		return
	}
	for _, i := range c.rng.Perm(3)[:[]int{0, 1, 1, 3}[c.rng.IntN(4)]] {
		c.rotNode(i)
	}
}

func (c *chaos) rotNode(i int) {
	if cmd := c.f[i].cmd; cmd != nil && cmd != c.frozen[i] { // or a file may change between the read and the corruption
		c.halt(cmd)
		defer cmd.Process.Signal(syscall.SIGCONT)
	}
	finders := []func(int) spot{c.inSegment, c.inSegment, c.inIndex, c.inLog, c.inLog, c.inCheckpoint}
	s := finders[c.rng.IntN(len(finders))](i)
	if s.from >= s.to || slices.ContainsFunc(c.stillCorrupt(), func(o spot) bool { return o.node == i && o.name == s.name }) {
		return
	}
	sector := (s.from + c.rng.Int64N(s.to-s.from)) / rotSector * rotSector
	s.node, s.from, s.to = i, max(s.from, sector), min(s.to, sector+rotSector)
	sound := c.file(i, s.name)[s.from:s.to]
	s.rotten = make([]byte, len(sound))
	flips := c.rng.IntN(2) == 0 || bytes.Equal(sound, s.rotten)
	if flips {
		copy(s.rotten, sound)
		s.rotten[c.rng.IntN(len(sound))] ^= 1 << c.rng.IntN(8)
	}
	f, err := os.OpenFile(filepath.Join(c.f[i].dir, s.name), os.O_WRONLY, 0)
	c.must(err)
	defer f.Close()
	_, err = f.WriteAt(s.rotten, s.from)
	c.must(err)
	c.spots = append(c.spots, s)
	c.corrupted[s.kind]++
	c.corruptedUnder[i] = true
	c.say("rot in a %v; one bit: %v, running: %v", s, flips, c.f[i].cmd != nil)
}

// refusedToStart reports whether a process has ended with an error before it served its partitions. That is allowed if a file is
// corrupted between two reads of one start. The next start must repair it.
func refusedToStart(err error, said string) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if ok && exit.ExitCode() == int(cli.ExitFailed) {
		return strings.Contains(said, engine.ErrLateRecovery.Error()) && strings.Contains(said, wal.ErrDamaged.Error())
	}
	return ok && exit.ExitCode() == int(cli.ExitError) && !strings.Contains(said, "msg=listening")
}

// file returns what is durable of a file of a node; nil if there is none.
func (c *chaos) file(i int, name string) []byte {
	b, _ := os.ReadFile(filepath.Join(c.f[i].dir, name))
	return b
}

func (c *chaos) names(i int, patterns ...string) (names []string) {
	for _, pattern := range patterns {
		found, err := fs.Glob(os.DirFS(c.f[i].dir), pattern)
		c.must(err)
		names = append(names, found...)
	}
	return names
}

// anyName draws a name that matches one of the patterns; "" if there is none.
func (c *chaos) anyName(i int, patterns ...string) string {
	names := c.names(i, patterns...)
	if len(names) == 0 {
		return ""
	}
	return names[c.rng.IntN(len(names))]
}

// inSegment finds a segment that the keeper has too. Its last batch may be a write under way there.
func (c *chaos) inSegment(i int) spot {
	name := c.anyName(i, "groups/*/*.log")
	group, _ := strconv.ParseUint(path.Base(path.Dir(name)), 10, 64)
	own := c.file(i, name)
	if i == keeperOf(group) || !bytes.HasPrefix(c.file(keeperOf(group), name), own) {
		return spot{}
	}
	s := spot{kind: "segment", name: name, to: int64(len(own))}
	if i != victimOf(group) {
		s.to -= chaosBatchMax
	}
	return s
}

func (c *chaos) inIndex(i int) spot {
	name := c.anyName(i, "groups/*/*.index")
	return spot{kind: "index", name: name, to: int64(len(c.file(i, name)))}
}

// inCheckpoint finds a table, snapshot or superblock, or its copy, while the two are equal.
func (c *chaos) inCheckpoint(i int) spot {
	second := c.anyName(i, "metadata/*.copy", "metadata/*/*.copy", "shards/*/checkpoint/*.copy")
	first := strings.TrimSuffix(second, ".copy")
	content := c.file(i, first)
	if len(c.names(i, "LIFE.tmp")) == 0 || !bytes.Equal(content, c.file(i, second)) {
		return spot{}
	}
	return spot{kind: "checkpoint", name: []string{first, first, second}[c.rng.IntN(3)], to: int64(len(content))}
}

// inLog finds the body of a record, or a head whose copy has reached the disk.
func (c *chaos) inLog(i int) spot {
	records := c.markedSynced(i, c.anyName(i, "metadata/wal", "shards/*/wal"))
	for range min(len(records), 8) {
		r := records[len(records)-1-c.rng.IntN(min(len(records), []int{20, len(records)}[c.rng.IntN(2)]))]
		body := r.At.Offset + r.Head
		if r.Body > 0 && i == victimOf(uint64(r.Group)) {
			return spot{kind: "log body", name: r.File, from: body, to: body + r.Body}
		}
		if bytes.Contains(c.file(i, strings.TrimSuffix(r.File, ".wal")+".heads"), c.file(i, r.File)[r.At.Offset:body]) {
			return spot{kind: "log head", name: r.File, from: r.At.Offset, to: body}
		}
	}
	return spot{}
}

// markedSynced returns the records of an intact log that a later record marks as synced. Corruption of the others looks
// like a torn write.
func (c *chaos) markedSynced(i int, dir string) (records []wal.Item) {
	image := memdisk.New(memdisk.Options{}) // the node has locked the directory
	for _, name := range c.names(i, path.Join(dir, "*.wal")) {
		image.Put(name, c.file(i, name))
	}
	var synced wal.Position
	torn := false
	err := wal.Inspect(image, dir, nil, func(r wal.Item) error {
		if torn = torn || r.Problem != nil; r.Record && !torn {
			records, synced = append(records, r), r.Synced
		}
		return nil
	})
	return slices.DeleteFunc(records, func(r wal.Item) bool { return err != nil || !r.At.Less(synced) })
}

// stillCorrupt forgets the ranges that were repaired or deleted, and returns the others.
func (c *chaos) stillCorrupt() []spot {
	c.spots = slices.DeleteFunc(c.spots, func(s spot) bool {
		b := c.file(s.node, s.name)
		return int64(len(b)) < s.to || !bytes.Equal(b[s.from:s.to], s.rotten)
	})
	return c.spots
}

// awaitRepaired waits until the nodes have detected and repaired all corruption.
func (c *chaos) awaitRepaired() {
	defer func() { c.t.Logf("%d long pauses; rot: %v; not mended: %v", c.pauses, c.corrupted, c.spots) }()
	until(c.t, "all rot is mended", func() bool {
		c.checkAlive()
		c.spots = slices.DeleteFunc(c.spots, func(s spot) bool { return slices.Contains(c.replacedFiles(s.node), s.name) })
		return len(c.stillCorrupt()) == 0 || c.t.Failed()
	})
}
