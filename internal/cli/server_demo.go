package cli

import (
	"context"
	"os"
	"slices"
	"time"

	"galgo/internal/cli/demo"
)

func demoCommand() *command {
	var d demo.Config
	var scenario string
	var flags *flagSet
	return &command{
		use: "demo", short: "Run a local cluster under load, and kill its nodes or grow it", args: exactly(0),
		long: `Run a cluster of local processes with producers and consumers, and kill its leader
repeatedly. Every message is numbered and read back, and at the end the files of all
nodes are verified and compared. The exit status is 0 only if no acknowledged message
was lost, duplicated or reordered, on any node or disk.

With --scenario grow the cluster goes from one node to three, to six, and to the three newest,
and in each step a node is killed in the middle of a move. The demo shows how much of the data
each disk has, and fails unless that is about half with six nodes.`,
		example: "  galgo demo\n  galgo demo --duration 5m --nodes 5 --every 3s\n  galgo demo --scenario grow",
		flags: func(fs *flagSet) {
			flags = fs
			fs.StringVar(&scenario, "scenario", "failover", "failover or grow")
			spanVar(fs, &d.Duration, "duration", time.Minute, "how long to run")
			spanVar(fs, &d.KillInterval, "every", 5*time.Second, "how often the leader is killed")
			fs.IntVar(&d.Nodes, "nodes", 3, "nodes of the cluster: 3, 5 or 7")
			fs.StringVar(&d.Dir, "dir", "", "directory for data and logs, which is kept (default: a temporary directory, removed on success)")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			d.Grow = scenario == "grow"
			if !d.Grow && scenario != "failover" {
				return usagef("--scenario %q: want failover or grow", scenario)
			}
			if d.Grow && slices.ContainsFunc([]string{"duration", "every", "nodes"}, flags.Changed) {
				return usagef("--scenario grow takes no --duration, --every or --nodes")
			}
			if d.Nodes < 3 || d.Nodes > 7 || d.Nodes%2 == 0 {
				return usagef("--nodes %d: want 3, 5 or 7", d.Nodes)
			}
			if d.Duration < time.Second || d.KillInterval < 100*time.Millisecond {
				return usagef("--duration %v, --every %v: want at least 1s and 100ms", d.Duration, d.KillInterval)
			}
			return runDemo(ctx, e, d)
		},
	}
}

func runDemo(ctx context.Context, e *env, cfg demo.Config) (err error) {
	temporary := cfg.Dir == ""
	if temporary {
		cfg.Dir, err = os.MkdirTemp("", "galgo-demo-")
	} else {
		err = os.MkdirAll(cfg.Dir, 0o700)
	}
	if err != nil {
		return err
	}
	defer func() {
		if err == nil && temporary {
			err = os.RemoveAll(cfg.Dir)
		} else {
			e.say("Data and logs are in %s.", cfg.Dir)
		}
	}()
	cfg.Environ, cfg.Printf = e.program.Environ, e.say
	r, err := demo.Run(ctx, cfg)
	if err != nil {
		return err
	}
	v := struct {
		Nodes         int       `json:"nodes"`
		Acknowledged  int64     `json:"acknowledged"`
		Read          int64     `json:"read"`
		PrimaryKills  *int32    `json:"primary_killed,omitempty"`
		Kills         *int32    `json:"killed_during_moves,omitempty"`
		Pause         float64   `json:"longest_pause_seconds"`
		DiskFractions []float64 `json:"disk_fractions,omitempty"`
	}{r.Nodes, r.Acknowledged, r.Read, &r.Kills, nil, r.LongestPause.Seconds(), r.DiskFractions}
	killed := "Leader killed"
	if cfg.Grow {
		v.PrimaryKills, v.Kills, killed = nil, &r.Kills, "Killed during moves"
	}
	return e.print(v, table{
		{"Nodes", "Acknowledged", "Read", "Lost, repeated, out of order", killed, "Longest pause"},
		{r.Nodes, numberCell(uint64(r.Acknowledged)), numberCell(uint64(r.Read)), "0", r.Kills, r.LongestPause.Round(time.Millisecond)},
	})
}
