package job

import (
	"os/exec"
	"syscall"
)

// KillWithParent makes the kernel kill the child process when this one exits.
func KillWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
