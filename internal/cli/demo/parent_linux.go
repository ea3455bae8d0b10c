package demo

import (
	"os/exec"
	"syscall"
)

// killWithParent makes the kernel kill the child process when this one exits.
func killWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
