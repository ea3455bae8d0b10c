package data

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
)

// lag stores batches in a group whose segments are not written, until a send has to wait, and
// returns the answer to that one.
func lag(t *testing.T, d *Shard, exec *slow) (response *galgo.Code) {
	t.Helper()
	d.Create(spec(1))
	const size = 4 << 20
	for installed := 0; installed <= unwrittenMax+2*size; installed += size {
		response = d.store(1, size)
		drive(d, &exec.now)
		if *response != galgo.CodeOK {
			break
		}
	}
	if len(exec.segments.jobs) == 0 || *response != ^galgo.Code(0) {
		t.Fatalf("answer %v with %d writes waiting, want none yet", *response, len(exec.segments.jobs))
	}
	return response
}

// While segments are behind, sends wait for them and are not refused.
func TestSendsWaitForSegmentsThatAreBehind(t *testing.T) {
	exec := &slow{}
	d, _ := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Executor, c.WALFileSize = exec, 64<<20 })
	response := lag(t, d, exec)
	for *response == ^galgo.Code(0) && len(exec.segments.jobs) > 0 {
		exec.segments.runAll()
		drive(d, &exec.now)
	}
	if *response != galgo.CodeOK {
		t.Errorf("answer %v once the segments are written", *response)
	}
	if len(d.throttle.blocked) != 0 {
		t.Errorf("%d groups still wait", len(d.throttle.blocked))
	}
}

// Sends that wait for segments are refused when those cannot be written.
func TestSendsThatWaitAreRefusedWhenSegmentsFail(t *testing.T) {
	exec, disk := &slow{}, memdisk.New(memdisk.Options{})
	d, _ := newData(t, disk, func(c *Config) { c.Executor, c.WALFileSize = exec, 64<<20 })
	response := lag(t, d, exec)
	disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite | memdisk.OpCreate | memdisk.OpMkdirAll, Times: memdisk.Forever, Match: func(n string) bool { return strings.HasPrefix(n, layout.Groups+"/") }})
	exec.segments.runAll()
	drive(d, &exec.now)
	if *response != galgo.CodeTransientNotAccepted {
		t.Errorf("answer %v, want it refused for now", *response)
	}
	if !d.AppendStatuses(nil)[0].DiskFull {
		t.Error("the status does not say that the disk is full")
	}
}

// Requests that wait are answered when their group is removed.
func TestRemovedGroupWaitsForNothing(t *testing.T) {
	exec := &slow{}
	d, _ := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Executor, c.WALFileSize = exec, 64<<20 })
	response := lag(t, d, exec)
	d.Remove(1, false)
	drive(d, &exec.now)
	if *response != galgo.CodeResourceNotFound || len(d.throttle.blocked) != 0 {
		t.Errorf("answer %v, %d groups wait; want the partition gone and none", *response, len(d.throttle.blocked))
	}
}
