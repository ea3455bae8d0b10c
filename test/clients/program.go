//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// program is a running client.
type program struct {
	ended  chan struct{} // closed when the process is gone
	status error         // how it ended
	cancel context.CancelFunc
	log    string

	mu   sync.Mutex
	seen seen
}

// seen is what a program has printed so far.
type seen struct {
	answer   facts // of the step, when it is done
	acked    int
	assigned int
	read     []int
	failed   []string
}

// begin starts the client with a step. It is killed when ctx ends, at the latest.
func (s *scene) begin(ctx context.Context, step string) (*program, error) {
	ctx, cancel := context.WithCancel(ctx)
	p := &program{ended: make(chan struct{}), cancel: cancel, log: filepath.Join(s.dir, step+".log")}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the process has its own
	addresses := strings.Join(s.cluster.addresses(s.transport, s.first), ",")
	cmd := s.client.command(ctx, append(slices.Clone(s.client.run), addresses, s.transport, step)...)
	cmd.Env = append(cmd.Env, "CLIENT_CA="+s.authority.file, fmt.Sprint("CLIENT_FED=", s.fed))
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(p.ended)
		defer cancel()
		for r := bufio.NewReader(out); ; {
			text, err := r.ReadBytes('\n')
			if err != nil {
				break
			}
			p.take(text)
		}
		p.status = cmd.Wait()
	}()
	return p, nil
}

// take records a line of output. It ignores lines that are not JSON, which the client library may print.
func (p *program) take(text []byte) {
	var line struct {
		Step     string `json:"step"`
		Acked    int    `json:"acked"`
		Assigned *int   `json:"assigned"`
		Read     []int  `json:"read"`
		Failed   string `json:"failed"`
	}
	if json.Unmarshal(text, &line) != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if line.Step != "" {
		json.Unmarshal(text, &p.seen.answer)
	}
	if line.Failed != "" {
		p.seen.failed = append(p.seen.failed, line.Failed)
	}
	if line.Assigned != nil {
		p.seen.assigned = *line.Assigned
	}
	p.seen.acked = max(p.seen.acked, line.Acked)
	p.seen.read = append(p.seen.read, line.Read...)
}

// now returns the output that was recorded so far.
func (p *program) now() seen {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen
}

// kill ends the process at once, as a crash does.
func (p *program) kill() {
	p.cancel()
	<-p.ended
}

// wait waits until the program's output satisfies a condition.
func (p *program) wait(ctx context.Context, what string, holds func(seen) bool) error {
	err := until(ctx, what, func() bool {
		select {
		case <-p.ended:
			return true
		default:
			return holds(p.now())
		}
	})
	now := p.now()
	switch {
	case holds(now):
		return nil
	case err == nil:
		err = fmt.Errorf("the program ended: %v", p.status)
	}
	if n := len(now.failed); n > 0 {
		return fmt.Errorf("%w; last error: %s", err, now.failed[n-1])
	}
	if now.answer != nil {
		return fmt.Errorf("%w: %v", err, now.answer["error"])
	}
	if text, _ := os.ReadFile(p.log); len(text) > 0 {
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		return fmt.Errorf("%w; its log ends %s", err, lines[len(lines)-1])
	}
	return err
}

// errImpossible marks a step that the client's API does not support.
var errImpossible = errors.New("the client's API does not support this step")

// ask runs one step of the client program and returns its observations.
func (s *scene) ask(ctx context.Context, step string) (facts, error) {
	p, err := s.begin(ctx, step)
	if err != nil {
		return nil, err
	}
	defer p.kill()
	if err := p.wait(ctx, "the client responds", func(now seen) bool { return now.answer != nil }); err != nil {
		return nil, err
	}
	answer := p.now().answer
	delete(answer, "step")
	if text, ok := answer["error"].(string); ok {
		return nil, errors.New(text)
	}
	if text, ok := answer["impossible"].(string); ok {
		return nil, fmt.Errorf("%w: %s", errImpossible, text)
	}
	return answer, nil
}
