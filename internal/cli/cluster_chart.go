package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// chartFlags let the hook of the Helm chart decide what the chart cannot when it is rendered without a Kubernetes cluster.
type chartFlags struct {
	installed string
	founders  int
}

func (f *chartFlags) register(flags *flagSet) {
	flags.StringVar(&f.installed, "installed", "", "directory with the installed ConfigMap of the chart; if NODES is its number, no outage fails the command")
	flags.IntVar(&f.founders, "founders", 0, "with --installed: the chart's value founders, without which the command only checks")
}

// installation is what the chart's ConfigMap says before a sync. It is zero before the first one.
type installation struct{ nodes, founders int }

func readInstallation(dir string) (in installation, err error) {
	if _, err := os.ReadDir(dir); err != nil { // A missing ConfigMap is an empty directory.
		return in, err
	}
	text := func(key string) string {
		b, unreadable := os.ReadFile(filepath.Join(dir, key))
		if !errors.Is(unreadable, fs.ErrNotExist) {
			err = cmp.Or(err, unreadable)
		}
		return strings.TrimSpace(string(b))
	}
	number := func(key string) int {
		n, malformed := strconv.Atoi(cmp.Or(text(key), "0"))
		if malformed != nil {
			err = fmt.Errorf("%s is not a number; correct it in the ConfigMap", filepath.Join(dir, key))
		}
		return n
	}
	in.nodes = number("nodes")
	in.founders = cmp.Or(number("founders"), in.nodes) // The first chart could not scale, and had no such key.
	return in, err
}

// settle refuses values that would stop the installed cluster. done means that the sync has nothing to wait for.
func (f *chartFlags) settle(ctx context.Context, e *env, nodes int, fewerReplicas bool) (done bool, _ error) {
	if f.installed == "" {
		if f.founders != 0 {
			return false, usagef("--founders needs --installed")
		}
		return false, nil
	}
	in, err := readInstallation(f.installed)
	switch {
	case err != nil:
		return false, fmt.Errorf("--installed: %w", err)
	case in.nodes == 0:
		e.say("The chart is not installed yet, so there is nothing to scale.")
		if f.founders != 0 {
			e.say("Warning: with the value founders the pods need the volumes of an earlier installation. For a new cluster, remove it.")
		}
		return true, nil
	case cmp.Or(f.founders, nodes) != in.founders || f.founders == 0 && nodes != in.nodes:
		return false, fmt.Errorf("the cluster began with %s and has %d, and these values could stop it; set the chart's value founders to %d, and sync again",
			human.Count(uint64(in.founders), "node"), in.nodes, in.founders)
	case nodes != in.nodes:
		return false, nil
	}
	e.say("The number of nodes stays %d.", nodes)
	if f.founders == 0 { // Nobody has asked to scale.
		return true, nil
	}
	// This ends the draining that an abandoned sync has begun. It may fail, because this sync may be the one that repairs the cluster.
	err = e.with(ctx, func(ctx context.Context, c *client.Client) error {
		_, err := removeSurplus(ctx, c.Admin(), nodes, fewerReplicas)
		return err
	})
	if err != nil {
		e.say("Warning: cannot check that the cluster has these nodes; galgo node list shows them: %s", escape.Lines(err.Error()))
	}
	return true, ctx.Err()
}
