//go:build !linux

package job

import "os/exec"

// KillWithParent does nothing on this system: the child survives if this process is killed.
func KillWithParent(*exec.Cmd) {}
