//go:build linux

package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// podContainer is a process with a read-only root, mounts, a host name and a user of its own.
type podContainer struct {
	Root, Hostname       string
	Mounts               map[string]string // by the path inside
	User, Group, FSGroup int
	Args, Env            []string
}

const podContainerVariable = "GALGO_TEST_POD_CONTAINER"

// command runs this test program in new namespaces, where init makes it the container.
func (c podContainer) command() *exec.Cmd {
	spec, _ := json.Marshal(c)
	return &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{c.Hostname}, Env: []string{podContainerVariable + "=" + string(spec)},
		SysProcAttr: &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS},
	}
}

func init() {
	spec := os.Getenv(podContainerVariable)
	if spec == "" {
		return
	}
	var c podContainer
	err := json.Unmarshal([]byte(spec), &c)
	if err == nil {
		err = c.enter()
	}
	fmt.Fprintln(os.Stderr, "start the container:", err)
	os.Exit(125)
}

// enter returns only if it fails.
func (c podContainer) enter() error {
	syscall.Umask(0o022)
	if err := syscall.Mount("tmpfs", c.Root, "tmpfs", 0, "mode=755"); err != nil {
		return err
	}
	for inside, source := range c.Mounts {
		if err := mountInContainer(source, filepath.Join(c.Root, inside)); err != nil {
			return fmt.Errorf("mount %s: %w", inside, err)
		}
	}
	err := errors.Join(
		syscall.Mount("", c.Root, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""), syscall.Sethostname([]byte(c.Hostname)),
		syscall.Chroot(c.Root), os.Chdir("/"), syscall.Setgroups([]int{c.FSGroup}), syscall.Setgid(c.Group), syscall.Setuid(c.User))
	if err != nil {
		return err
	}
	// Only now, as a change of the user clears it.
	syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_PDEATHSIG, uintptr(syscall.SIGKILL), 0)
	return syscall.Exec(c.Args[0], c.Args, c.Env)
}

func mountInContainer(source, target string) error {
	info, err := os.Stat(source)
	switch {
	case err != nil:
	case info.IsDir():
		err = os.MkdirAll(target, 0o755)
	default:
		err = errors.Join(os.MkdirAll(filepath.Dir(target), 0o755), os.WriteFile(target, nil, 0o644))
	}
	if err != nil {
		return err
	}
	return syscall.Mount(source, target, "", syscall.MS_BIND|syscall.MS_REC, "")
}
