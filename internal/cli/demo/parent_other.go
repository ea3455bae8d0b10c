//go:build !linux

package demo

import "os/exec"

// killWithParent does nothing on this system: the child survives if this process is killed.
func killWithParent(*exec.Cmd) {}
