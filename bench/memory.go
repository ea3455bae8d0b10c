package main

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Free pages are not alike. The host of a virtual machine may take back those that have been free for a second or two,
// and the first write to such a page takes several times as long. So the speed of a job would depend on how much the previous
// job freed. Linux reuses the most recently freed pages first, so this program touches pages and frees them just ahead of the job.
const (
	supplyLeast = 256 << 20 // for the heaps of the programs of any job
	supplyStep  = 64 << 20  // bytes that are freed at once, and ahead of the job
	supplyPause = 10 * time.Millisecond
)

// reclaimTime is how long the host needs to take back freed pages. Its virtual disk stalls for up to 100 ms meanwhile, which would
// decide the p99 of a server that syncs. So jobs that measure latency wait this long, and get no supply.
const reclaimTime = 4 * time.Second

// supplyFor returns how many bytes of new memory a job may need on the given number of servers.
// Small messages are stored in both the WAL and a segment, and take more space than their payload.
func supplyFor(j job, servers int) int64 {
	if j.kind == consume {
		return supplyLeast
	}
	payload := int64(j.count) * messageSize * int64(max(servers, 1))
	if j.codec != "" {
		payload /= 2 // events are smaller
	} else if j.batch <= 1 {
		payload *= 4
	}
	return supplyLeast + payload + payload/8
}

// supplyMemory touches the given number of bytes, at most half of the free memory, and frees them as the job allocates.
func supplyMemory(size int64) (stop func(), err error) {
	size = max(min(size, freeMemory()/2)/supplyStep, 1) * supplyStep
	memory, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("map %d bytes to warm up memory for a job (-supply=false skips this step): %w", size, err)
	}
	_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // only saves time
	for at, page := 0, os.Getpagesize(); at < len(memory); at += page {
		memory[at] = 1
	}
	stopped := make(chan struct{})
	var freeing sync.WaitGroup
	freeing.Go(func() { keepFree(freeMemory()+supplyStep, memory, stopped) })
	return func() {
		close(stopped)
		freeing.Wait()
		_ = unix.Munmap(memory) // fails only for an invalid mapping
	}, nil
}

// keepFree releases parts of memory whenever the machine's free memory drops below level, in bytes.
func keepFree(level int64, memory []byte, stopped <-chan struct{}) {
	again := time.NewTicker(supplyPause)
	defer again.Stop()
	for {
		for ; len(memory) > 0 && freeMemory() < level; memory = memory[supplyStep:] {
			_ = unix.Madvise(memory[:supplyStep], unix.MADV_DONTNEED)
		}
		select {
		case <-stopped:
			return
		case <-again.C:
		}
	}
}

func freeMemory() int64 {
	var machine unix.Sysinfo_t
	_ = unix.Sysinfo(&machine) // fails only for a bad address
	return int64(machine.Freeram) * int64(machine.Unit)
}
