//go:build linux

package test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Tools that rotate logs move the file and send SIGHUP.
func TestHangupReopensTheLog(t *testing.T) {
	t.Parallel()
	s := newServer(t, "GALGO_SYSTEM_LOGGING_LEVEL=info", "GALGO_SYSTEM_LOGGING_FILE_ENABLED=true")
	s.start()
	log := filepath.Join(s.dir, "logs", "galgo-server.log")
	until(t, "the log file is moved", func() bool { return os.Rename(log, log+".1") == nil })
	s.cmd.Process.Signal(syscall.SIGHUP)
	until(t, "the signal is logged in a new file", func() bool {
		if s.cmd.Ended() {
			t.Fatalf("the server has ended: %v", s.cmd.Wait())
		}
		text, _ := os.ReadFile(log)
		return strings.Contains(string(text), "SIGHUP")
	})
	if _, err := s.dial().CreateStream(t.Context(), "after"); err != nil {
		t.Error(err)
	}
	if status := s.stop(); status != 0 {
		t.Errorf("exit status %d", status)
	}
}

// The image has no shell, so the hook must be a command of galgo.
func TestPreStopHookRuns(t *testing.T) {
	t.Parallel()
	manifests, err := os.ReadFile(plainManifests)
	if err != nil || !strings.Contains(string(manifests), "preStop:\n              exec: {command: [/usr/bin/galgo, sleep, 5s]}") {
		t.Errorf("%s has no preStop hook (%v)", plainManifests, err)
	}
	if output, status := run(t, nil, "sleep", "1ms"); status != 0 {
		t.Errorf("exit status %d: %s", status, output)
	}
}
