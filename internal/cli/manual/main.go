// Command manual writes galgo's manual pages and completion scripts into a directory, for make packages.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"galgo/internal/cli"
)

func main() {
	dir := flag.String("dir", "bin/manual", "directory to write to")
	date := flag.Int64("time", time.Now().Unix(), "date of the pages, in seconds since 1970")
	flag.Parse()
	if err := write(*dir, time.Unix(*date, 0)); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func write(dir string, date time.Time) error {
	files := cli.ManualPages(date)
	for _, shell := range []string{"bash", "fish", "zsh"} {
		var script strings.Builder
		program := cli.Program{Args: []string{"galgo", "completion", shell}, Stdout: &script, Stderr: os.Stderr}
		if status := cli.Run(context.Background(), program); status != 0 {
			return fmt.Errorf("galgo completion %s: exit status %d", shell, status)
		}
		files["galgo."+shell] = script.String()
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
