package packages

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestImage(t *testing.T) {
	forArches(t, func(t *testing.T, arch string) {
		need(t, "skopeo", "umoci")
		c, archive := newContainer(t), built(t, arch, ".image.tar")
		healthCheck := checkImageConfig(t, archive, arch)
		unpackImage(c, archive)
		c.configure(func(_, process object) { setenv(process, rootVariables...) })
		emulator := emulate(c, arch)
		healthCheck = slices.Concat(emulator, healthCheck)
		galgo := c.commandLine(append(emulator, "/usr/bin/galgo")...)

		c.start(healthCheck...)
		galgo.sendAndPoll(t)
		galgo("login")
		contains(t, galgo("config"), "0.0.0.0:8090", "0.0.0.0:3000", "0.0.0.0:9600")
		c.stop()

		// The health check must follow a mounted configuration to its port.
		mounted := filepath.Join(t.TempDir(), "galgo.toml")
		write(t, mounted, strings.ReplaceAll(read(t, c.path("etc/galgo/galgo.toml")), ":9600", ":9700"))
		check(t, os.Chmod(mounted, 0o644))
		c.configure(func(spec, _ object) { mount(spec, "bind", mounted, "/etc/galgo/galgo.toml", "bind", "ro") })
		c.start(healthCheck...)
		contains(t, galgo("config"), "0.0.0.0:9700")
		galgo.poll(t)
		c.stop()

		c.configure(func(_, process object) { process["args"] = healthCheck })
		_, err := try(c.runc("run", "--bundle", c.bundle, c.id)...)
		contains(t, fmt.Sprint(err), "exit status", "9700") // without a server
	})
}

func TestDevInTheImageNeedsNoVariable(t *testing.T) {
	forArches(t, func(t *testing.T, arch string) {
		need(t, "skopeo", "umoci")
		c := newContainer(t)
		unpackImage(c, built(t, arch, ".image.tar"))
		c.configure(func(spec, process object) {
			spec["root"].(object)["readonly"] = false // as engines have it by default
			process["args"] = []string{"/usr/bin/galgo", "dev"}
		})
		galgo := append(emulate(c, arch), "/usr/bin/galgo")
		c.start(append(galgo, "health")...)
		run(t, c.command(append(galgo, "topic", "create", "orders")...)...)
		contains(t, run(t, c.command(append(galgo, "topic", "list")...)...), "orders")
		c.stop()
	})
}

// checkImageConfig reads the image as a Docker archive, and returns the command of its health check.
func checkImageConfig(t *testing.T, archive, arch string) []string {
	var image struct {
		Architecture string
		Config       struct {
			User            string
			Entrypoint, Cmd []string
			Volumes         map[string]struct{}
			Healthcheck     struct{ Test []string }
		}
	}
	copied := "dir:" + t.TempDir()
	run(t, "skopeo", "copy", "docker-archive:"+archive+":galgo:latest", copied)
	check(t, json.Unmarshal([]byte(run(t, "skopeo", "inspect", "--raw", "--config", copied)), &image))
	want := "{" + arch + " {65532:65532 [/usr/bin/galgo] [server] map[/var/lib/galgo:{}] {[CMD /usr/bin/galgo health]}}}"
	if got := fmt.Sprint(image); got != want {
		t.Fatalf("the image has %s, want %s", got, want)
	}
	return image.Config.Healthcheck.Test[1:]
}

// unpackImage reads the image as an OCI archive, and makes the bundle: with the image's user and
// command, a read-only root, no capabilities and a volume.
func unpackImage(c *container, archive string) {
	t := c.t
	layout, volume := t.TempDir()+":image", filepath.Join(t.TempDir(), "volume")
	run(t, "skopeo", "copy", "oci-archive:"+archive+":"+version, "oci:"+layout)
	run(t, "umoci", "unpack", "--image", layout, c.bundle)
	if programs := run(t, "find", c.path("/"), "!", "-type", "d", "-perm", "/111", "-printf", "%P"); programs != "usr/bin/galgo" {
		t.Errorf("the programs in the image are %q, want only galgo", programs)
	}
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(read(t, c.path("etc/ssl/certs/ca-certificates.crt")))) {
		t.Error("the image has no root certificates")
	}
	contains(t, read(t, c.path("usr/share/doc/galgo/copyright")), "Apache License", "quic-go")
	run(t, "cp", "-a", c.path("var/lib/galgo"), volume) // as engines fill a new volume
	c.configure(func(spec, process object) {
		spec["root"].(object)["readonly"] = true
		process["capabilities"] = object{}
		mount(spec, "bind", volume, "/var/lib/galgo", "bind")
	})
}

// emulate has qemu run an image of another architecture, and returns what goes before its commands.
func emulate(c *container, arch string) []string {
	if arch == runtime.GOARCH {
		return nil
	}
	qemu, err := exec.LookPath("qemu-" + machines[arch].name + "-static")
	if err != nil {
		unavailable(c.t, err)
	}
	c.configure(func(spec, process object) {
		mount(spec, "bind", qemu, "/qemu", "bind", "ro")
		process["args"] = append([]any{"/qemu"}, process["args"].([]any)...)
	})
	return []string{"/qemu"}
}
