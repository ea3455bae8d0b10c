package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// script writes a program for the shell, and returns its path.
func script(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// scripted starts a system whose iggy-bench reports 4000 messages, and adds its arguments to the file calls.
func scripted(t *testing.T, calls string, perSecond, p99 float64) starter {
	report := fmt.Sprintf(`{"group_metrics":[{"summary":{"total_throughput_messages_per_second":%v,"average_p50_latency_ms":1,"average_p99_latency_ms":%v}}],
"individual_metrics":[{"summary":{"total_messages":3000,"total_time_secs":0.5}},{"summary":{"total_messages":1000,"total_time_secs":0.1}}]}`, perSecond, p99)
	binary := script(t, t.TempDir(), iggyBench, `echo "$*" >>'`+calls+`'; for out; do :; done; mkdir "$out/x"; echo '`+report+`' >"$out/x/report.json"`)
	return func(_ context.Context, _ *options, dir string) (system, error) {
		p, err := launch(dir, "server", nil, "sleep", "60")
		return &iggyDriven{binary: binary, dir: dir, server: p}, err
	}
}

// scriptedPair runs a pair of the rows of one stage, and returns the table and the calls of iggy-bench.
func scriptedPair(t *testing.T, rows string, scale float64) (table, calls string, err error) {
	chosen, err := choose(stages(), rows)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "calls")
	s := &chosen[0]
	s.ours, s.theirs, s.warm, s.warmed = scripted(t, file, 100_000, 4), scripted(t, file, 400_000, 10), job{}, job{}
	b := &bench{options: options{dir: t.TempDir(), pairs: 1, scale: scale, foreign: 100}, talk: io.Discard, results: map[string]*result{}}
	err = b.all(t.Context(), chosen[:1])
	text, _ := os.ReadFile(file)
	return markdown(b.lines(chosen)), string(text), err
}

func TestBothServersGetHalfOfGalgosLoad(t *testing.T) {
	table, calls, err := scriptedPair(t, "R6", 0.01)
	if err != nil || strings.Count(calls, "--rate-limit 50000000B") != 2 || strings.Count(calls, "\n") != 4 {
		t.Errorf("%v; want for each server a run at full load and one at 50 MB/s:\n%s", err, calls)
	}
	if !strings.Contains(table, "| 4.00 ms | 10 ms | 0.40 (0.40 to 0.40) | at most 0.5, must 1 | reached |") {
		t.Errorf("no ratio of p99 in\n%s", table)
	}
}

func TestRateByTheSlowestClient(t *testing.T) {
	l, err := parseIggy(`{"group_metrics":[{}],"individual_metrics":[{"summary":{"total_messages":30,"total_time_secs":0.5}},{"summary":{"total_messages":30,"total_time_secs":2}}]}`)
	if err != nil || l.carried != 30 {
		t.Errorf("%+v, %v; want 60 messages in 2 s", l, err)
	}
}

func TestConsumersReadWhatWasWrittenOnce(t *testing.T) {
	for _, rows := range []string{"R4", "R1,R4"} {
		_, calls, err := scriptedPair(t, rows, 0.004)
		if err != nil || strings.Count(calls, "4 pinned-producer") != 2 || strings.Count(calls, "4 pinned-consumer") != 2 {
			t.Errorf("%s: %v; want a producer and a consumer for each server:\n%s", rows, err, calls)
		}
	}
	if _, _, err := scriptedPair(t, "R1", 0.005); err == nil || !strings.Contains(err.Error(), "4000 messages, want 5000") {
		t.Errorf("with messages missing: %v", err)
	}
}

func TestRowsWithoutTheirProgramsAreSkipped(t *testing.T) {
	bin := t.TempDir()
	chosen, _ := choose(stages(), "R,D1")
	script(t, bin, iggyBench, "")
	var talk strings.Builder
	kept := runnable(chosen, bin, &talk)
	if want := "skipping R1, R2, R3, R4, R5, R6: no iggy-server in " + bin + "\n"; talk.String() != want || len(kept) != 1 || kept[0].rows[0].id != "D1" {
		t.Errorf("%d stages and %q, want that of D1 and %q", len(kept), talk.String(), want)
	}
	script(t, bin, iggyServer, "")
	talk.Reset()
	if kept := runnable(chosen, bin, &talk); len(kept) != len(chosen) || talk.Len() > 0 {
		t.Errorf("with both programs: %d stages of %d, %q", len(kept), len(chosen), talk.String())
	}
}

func TestServersInheritSettingsButForThoseOfTheRow(t *testing.T) {
	t.Setenv("GALGO_WAL_LIMIT", "1GiB")
	t.Setenv("GALGO_PARTITION_DURABILITY", "fsync")
	dir := t.TempDir()
	script(t, dir, "galgo", `echo "got $GALGO_WAL_LIMIT $GALGO_PARTITION_DURABILITY"`)
	if _, err := galgoForIggyBench("memory")(t.Context(), &options{bin: dir}, dir); err == nil || !strings.Contains(err.Error(), "got 1GiB memory") {
		t.Errorf("%v; want the output of a server that got 1GiB and memory", err)
	}
}
