package main

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// touchLeast is touched before any job, for the heaps of its programs.
const touchLeast = 256 << 20

// touchedFor returns how many bytes of new memory a job may need on so many servers. Small messages are in a log and
// in a segment, and take more room than their payload.
func touchedFor(j job, servers int) int64 {
	if j.kind == consume {
		return touchLeast
	}
	payload := int64(j.count) * messageSize * int64(max(servers, 1))
	if j.batch <= 1 {
		payload *= 4
	}
	return touchLeast + payload + payload/4
}

// touchMemory writes to so many bytes of free memory, at most half of what there is, and frees them again.
//
// The host of a virtual machine may take back the pages that have been free for seconds. The first write to such a page
// takes several times as long as the copy. Without this a job is fast or slow by what the job before it has freed.
func touchMemory(size int64) error {
	var machine unix.Sysinfo_t
	if err := unix.Sysinfo(&machine); err != nil {
		return os.NewSyscallError("sysinfo", err)
	}
	if size = min(size, int64(machine.Freeram)*int64(machine.Unit)/2); size <= 0 {
		return nil
	}
	memory, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return fmt.Errorf("map %d bytes to touch them; -touch=false does without: %w", size, err)
	}
	_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // only saves time
	for at, page := 0, os.Getpagesize(); at < len(memory); at += page {
		memory[at] = 1
	}
	return unix.Munmap(memory)
}
