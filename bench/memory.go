package main

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Free pages are not alike. The host of a virtual machine may take back those that have been free for a second or two,
// and the first write to such a page takes several times as long. So the speed of a turn would depend on how much the previous
// turn freed. Linux reuses the most recently freed pages first, so this program touches pages and frees them just ahead of the turn.
// Rows of latency get no supply, because a virtual disk stalls while the host takes back what is left of it.
const (
	supplyLeast = 128 << 20 // for the heaps of the programs of any turn
	supplyStep  = 64 << 20  // bytes that are freed at once, and ahead of the turn
	supplyPause = 10 * time.Millisecond
)

// supplyMemory touches the given number of bytes, at most half of the free memory, and frees them as the turn allocates.
func supplyMemory(size int64) (stop func(), err error) {
	size = max(min(size, freeMemory()/2)/supplyStep, 1) * supplyStep
	memory, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("map %d bytes to warm up memory for a turn (-supply=false skips this step): %w", size, err)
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
