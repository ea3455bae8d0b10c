// Command profiled is galgo that writes CPU profiles of its server into the directory $PROFILE_DIR; see make profile.
package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"galgo/internal/cli"
	"galgo/internal/config"
)

// period is the length of one profile. The benchmark kills its servers, which loses the unfinished one.
const period = time.Second

func main() {
	os.Exit(cli.Run(context.Background(), cli.Program{
		Args: os.Args, Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		Server: func(ctx context.Context, in config.LoadInput, stdout, stderr io.Writer) error {
			go func() { log.Fatal(writeProfiles(os.Getenv("PROFILE_DIR"))) }()
			return cli.RunNode(ctx, in, stdout, stderr)
		},
	}))
}

func writeProfiles(dir string) error {
	for i := 0; ; i++ {
		var profile bytes.Buffer
		if err := pprof.StartCPUProfile(&profile); err != nil {
			return err
		}
		time.Sleep(period)
		pprof.StopCPUProfile()
		name := filepath.Join(dir, fmt.Sprintf("%d-%d", os.Getpid(), i))
		if err := os.WriteFile(name, profile.Bytes(), 0o600); err != nil {
			return err
		}
		if err := os.Rename(name, name+".pprof"); err != nil {
			return err
		}
	}
}
