//go:build unix

package job

import (
	"os/exec"
	"syscall"
)

// runInGroup runs a command in a session of its own, and then kills what is left of its process group. So Ctrl-C does not reach
// it, and a prompt on the terminal fails instead of suspending it.
func runInGroup(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	KillWithParent(cmd)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		return err
	}
	defer syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // It fails if nothing is left.
	return cmd.Wait()
}
