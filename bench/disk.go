package main

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// bareDisk is the disk as one of the systems: this program writes the payload of all batches in flight at
// once, syncs it, and does so again. There is no network, no server and no checksum.
type bareDisk struct {
	path string
	file *os.File
	ring int64 // size of a file that was written before; 0: the file grows
}

func startDisk(_ context.Context, _ *options, dir string) (system, error) {
	return &bareDisk{path: filepath.Join(dir, "file")}, nil
}

func (d *bareDisk) servers() []*process { return nil }

func (d *bareDisk) stop() {
	if d.file != nil {
		d.file.Close()
	}
}

// roundBytes is the number of payload bytes that a job has in flight.
func roundBytes(j job) int64 { return int64(j.clients * j.inFlight * j.batch * messageSize) }

// prepare creates the file. It is empty or, for the steady state, already written and as large as galgo's topic.
func (d *bareDisk) prepare(_ context.Context, j job) (err error) {
	d.stop()
	d.ring = 0
	if j.kind == steady {
		d.ring = max(steadySegments*steadySegment(j), roundBytes(j))
	}
	d.file, err = writtenFile(d.path, d.ring)
	return err
}

func (d *bareDisk) run(ctx context.Context, j job) (load, error) {
	round := make([]byte, roundBytes(j))
	rand.Read(round) // never fails; random, so that nothing compresses it
	total := int64(j.count) * messageSize
	var took []time.Duration
	start := time.Now()
	for at, left := int64(0), total; left > 0; {
		if err := context.Cause(ctx); err != nil {
			return load{}, err
		}
		n := min(left, int64(len(round)))
		if d.ring > 0 && at+n > d.ring {
			at = 0
		}
		began := time.Now()
		if _, err := d.file.WriteAt(round[:n], at); err != nil {
			return load{}, err
		}
		if err := unix.Fdatasync(int(d.file.Fd())); err != nil {
			return load{}, &os.PathError{Op: "fdatasync", Path: d.path, Err: err}
		}
		took = append(took, time.Since(began))
		at, left = at+n, left-n
	}
	l := load{rate: float64(j.count) / time.Since(start).Seconds(), bytes: float64(total)}
	l.p50, l.p99 = quantiles(took)
	return l, nil
}
