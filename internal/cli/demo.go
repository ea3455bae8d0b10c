package cli

import (
	"context"
	"os"
	"time"

	"galgo/internal/cli/demo"
)

func demoCommand() *command {
	var d demo.Config
	return &command{
		use: "demo", short: "Run a local cluster and kill its primary repeatedly", args: exactly(0),
		long: `Run a cluster of local processes with producers and consumers, and kill its primary
repeatedly. Every message is numbered and read back, and at the end the files of all
nodes are verified and compared. The exit status is 0 only if no acknowledged message
was lost, duplicated or reordered, on any node or disk.`,
		example: "  galgo demo\n  galgo demo --duration 5m --nodes 5 --every 3s",
		flags: func(fs *flagSet) {
			fs.DurationVar(&d.Duration, "duration", time.Minute, "how long to run")
			fs.DurationVar(&d.KillInterval, "every", 5*time.Second, "how often the primary is killed")
			fs.IntVar(&d.Nodes, "nodes", 3, "nodes of the cluster: 3, 5 or 7")
			fs.StringVar(&d.Dir, "dir", "", "directory for data and logs, which is kept (default: a temporary directory, removed on success)")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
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
		Nodes        int     `json:"nodes"`
		Acknowledged int64   `json:"acknowledged"`
		Read         int64   `json:"read"`
		Kills        int32   `json:"primary_killed"`
		Pause        float64 `json:"longest_pause_seconds"`
	}{r.Nodes, r.Acknowledged, r.Read, r.Kills, r.LongestPause.Seconds()}
	return e.print(v, table{
		{"Nodes", "Acknowledged", "Read", "Lost, repeated, out of order", "Primary killed", "Longest pause"},
		{r.Nodes, numberCell(uint64(r.Acknowledged)), numberCell(uint64(r.Read)), "0", r.Kills, r.LongestPause.Round(time.Millisecond)},
	})
}
