package packages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// debian is a fresh Debian that runs systemd. Its working directory is the repository, read-only.
type debian struct {
	*container
	galgo commandLine
}

// debianRoot returns an archive of a minimal Debian, which is kept for later runs.
func debianRoot(t *testing.T) string {
	const suite, extra = "bookworm", "passwd,rpm,systemd"
	cache, err := os.UserCacheDir()
	check(t, err)
	name := filepath.Join(cache, "galgo", suite+","+extra+".tar")
	if _, err := os.Stat(name); err != nil {
		need(t, "mmdebstrap")
		check(t, os.MkdirAll(filepath.Dir(name), 0o755))
		// In a namespace, so that no mount stays behind if it is interrupted.
		run(t, "unshare", "--mount", "mmdebstrap", "--variant=apt", "--format=tar", "--include="+extra, suite, name+".part")
		check(t, os.Rename(name+".part", name))
	}
	return name
}

func newDebian(t *testing.T) debian {
	c := newContainer(t)
	check(t, os.Mkdir(c.path("/"), 0o755))
	run(t, "tar", "--numeric-owner", "-xf", debianRoot(t), "-C", c.path("/"))
	run(t, c.runc("spec", "--bundle", c.bundle)...)
	c.configure(func(spec, process object) {
		// SYS_ADMIN is for the mounts by which systemd confines the unit.
		rights := strings.Fields("CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_FSETID CAP_KILL CAP_SETGID CAP_SETUID CAP_SETPCAP CAP_SYS_CHROOT CAP_SYS_ADMIN")
		process["capabilities"] = object{"bounding": rights, "effective": rights, "permitted": rights}
		process["args"], process["cwd"] = []string{"/lib/systemd/systemd", "--unit=basic.target"}, "/src"
		setenv(process, "container=runc", "DEBIAN_FRONTEND=noninteractive")
		spec["root"].(object)["readonly"] = false
		mount(spec, "cgroup", "cgroup", "/sys/fs/cgroup", "rw")
		mount(spec, "tmpfs", "tmpfs", "/run", "mode=755")
		mount(spec, "bind", inRepository(t, "."), "/src", "bind", "ro")
	})
	return debian{c, c.commandLine("galgo")}
}

func bootDebian(t *testing.T) debian {
	d := newDebian(t)
	d.start("systemctl", "is-active", "basic.target")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(try(d.command("journalctl", "--no-pager", "--lines=40")...))
		}
	})
	return d
}

// sh runs shell lines as root.
func (d debian) sh(lines string) string {
	d.t.Helper()
	return strings.TrimSpace(run(d.t, d.command("sh", "-exc", strings.ReplaceAll(lines, "sudo ", ""))...))
}

func (d debian) want(lines, want string) {
	d.t.Helper()
	if got := d.sh(lines); got != want {
		d.t.Errorf("%s: got %q, want %q", lines, got, want)
	}
}
