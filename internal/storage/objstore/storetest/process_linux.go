package storetest

import (
	"os/exec"
	"syscall"
)

// endWithParent stops the server even if the test is killed.
func endWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
