//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"galgo/internal/broker/auth"
	"galgo/internal/cli"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/observe/logging"
)

// device runs a server in this test program, on a forgetful disk. Killing that server has the effect
// of a power loss: what was not synced is gone.
type device struct {
	seed  uint64
	lives uint64
}

// deviceSeed is the environment variable that makes this test program such a server.
const deviceSeed = "TEST_DEVICE_SEED"

func (v *device) environment(dir string) []string {
	v.lives++
	return []string{fmt.Sprintf("%s=%d", deviceSeed, v.seed<<16+v.lives), "TEST_DEVICE_ORDER=" + faultsFile(dir)}
}

// faultsFile is a file beside the data directory. It names the faults that the disk has now.
func faultsFile(dir string) string { return dir + ".order" }

// setFaults replaces the faults of a server's disk. The words are full, slow, hung, broken and
// refuse=PART-OF-A-FILE-NAME; an empty string ends all faults.
func (s *server) setFaults(words string) {
	s.t.Helper()
	if err := os.WriteFile(faultsFile(s.dir)+".new", []byte(words), 0o600); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Rename(faultsFile(s.dir)+".new", faultsFile(s.dir)); err != nil {
		s.t.Fatal(err)
	}
}

func readFaults(name string) (o deviceFaults) {
	words, _ := os.ReadFile(name) // there is no file before the first fault
	for word := range strings.FieldsSeq(string(words)) {
		o.full, o.slow, o.broken = o.full || word == "full", o.slow || word == "slow", o.broken || word == "broken"
		o.hung = o.hung || word == "hung"
		if part, ok := strings.CutPrefix(word, "refuse="); ok {
			o.refused = part
		}
	}
	return o
}

// serveAndExit runs a server if the environment says so.
func serveAndExit() {
	seed, err := strconv.ParseUint(os.Getenv(deviceSeed), 10, 64)
	if err != nil {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	status := cli.Run(ctx, cli.Program{
		Args: append([]string{"galgo"}, os.Args[1:]...), Environ: os.Environ(), Stdout: os.Stdout, Stderr: os.Stderr,
		Server: func(ctx context.Context, in config.LoadInput, _, stderr io.Writer) error {
			return serveForgetful(ctx, in, stderr, seed)
		},
	})
	stop()
	os.Exit(status)
}

func serveForgetful(ctx context.Context, in config.LoadInput, stderr io.Writer, seed uint64) error {
	c, _, err := config.Load(in)
	if err != nil {
		return err
	}
	logs, err := logging.New(c.System.Logging, c.System.Path, stderr, nil)
	if err != nil {
		return err
	}
	orders := os.Getenv("TEST_DEVICE_ORDER")
	d, err := openForgetful(c.System.Path, seed, func() deviceFaults { return readFaults(orders) })
	if err != nil {
		return err
	}
	return errors.Join(node.Run(ctx, node.Options{Config: c, Log: logs.Logger(), PasswordCost: auth.CheapParams(), Version: cli.Version, Disk: d}), d.os.Close())
}
