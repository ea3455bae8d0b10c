package main

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// cacheFiller keeps the page cache full, as it is on a machine that has served for a day: a new page is then the
// oldest of the cache. Free pages are not alike. The host of a virtual machine may take them back after seconds, and the
// first write to such a page takes several times as long. So a job would be fast or slow by what the job before has freed.
type cacheFiller struct {
	holes *os.File // has no name and no blocks
	end   int64
}

// fill reads as many new bytes of holes as there is free memory. dir is where the first call makes its file.
func (c *cacheFiller) fill(dir string) error {
	var machine unix.Sysinfo_t
	if err := unix.Sysinfo(&machine); err != nil {
		return os.NewSyscallError("sysinfo", err)
	}
	if err := c.read(dir, int64(machine.Freeram)*int64(machine.Unit)); err != nil {
		return fmt.Errorf("fill the page cache, which -fill=false leaves out: %w", err)
	}
	return nil
}

func (c *cacheFiller) read(dir string, size int64) (err error) {
	if c.holes == nil {
		if c.holes, err = os.CreateTemp(dir, "holes-"); err != nil {
			return err
		}
		if err := os.Remove(c.holes.Name()); err != nil {
			return err
		}
	}
	buffer := make([]byte, 1<<20)
	end := c.end + size&^int64(len(buffer)-1)
	if err := c.holes.Truncate(end); err != nil {
		return err
	}
	for ; c.end < end && err == nil; c.end += int64(len(buffer)) {
		_, err = c.holes.ReadAt(buffer, c.end)
	}
	return err
}

// close gives the memory back.
func (c *cacheFiller) close() {
	if c.holes != nil {
		c.holes.Close()
	}
}
