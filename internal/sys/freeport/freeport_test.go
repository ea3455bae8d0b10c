package freeport

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// takes is the environment variable that makes this binary take so many ports, print them and run
// until its input ends.
const takes = "FREEPORT_TAKES"

func TestMain(m *testing.M) {
	if n, err := strconv.Atoi(os.Getenv(takes)); err == nil {
		ports, err := Take(n)
		if err != nil {
			os.Exit(1)
		}
		for _, p := range ports {
			os.Stdout.WriteString(strconv.Itoa(p) + " ")
		}
		os.Stdout.WriteString("\n")
		bufio.NewReader(os.Stdin).ReadString('\n')
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// Processes that run at the same time get different ports, and the system gives none of these
// ports to a program that asks for any free port.
func TestNoTwoAreGivenOnePort(t *testing.T) {
	const processes, each = 4, 3 * blockSize / 2 // of two blocks each
	given := map[int]bool{}
	take := func(ports []int) {
		if len(ports) != each {
			t.Errorf("%d ports of %d", len(ports), each)
		}
		for _, p := range ports {
			if given[p] || p < lowest || p >= 32768 {
				t.Errorf("port %d: given before %v", p, given[p])
			}
			given[p] = true
		}
	}
	for range processes {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), takes+"="+strconv.Itoa(each))
		stay, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		defer cmd.Wait()
		defer stay.Close()
		line, err := bufio.NewReader(out).ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		var ports []int
		for _, f := range strings.Fields(line) {
			p, err := strconv.Atoi(f)
			if err != nil {
				t.Fatal(err)
			}
			ports = append(ports, p)
		}
		take(ports)
	}
	ports, err := Take(each)
	if err != nil {
		t.Fatal(err)
	}
	take(ports)
}

// A port on which another program listens is skipped, although this process owns the block.
func TestPortsInUseArePassedOver(t *testing.T) {
	for {
		if _, err := Take(1); err != nil {
			t.Fatal(err)
		}
		if owned.next < owned.end {
			break
		}
	}
	used := owned.next
	l, err := net.Listen("tcp", Loopback(used))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	next, err := Take(1)
	if err != nil || next[0] == used {
		t.Errorf("given %v, %v, where %d is in use", next, err, used)
	}
}

// A child process has a copy of every socket until it executes its program.
func TestAPortIsFreeWhileProcessesStart(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("Take prevents this only on Linux")
	}
	var starting sync.WaitGroup
	defer starting.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	starting.Go(func() {
		for ctx.Err() == nil {
			exec.Command(os.DevNull).Run() // It forks, and then fails.
		}
	})
	for range 20 * blockSize {
		ports, err := Take(1)
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", Loopback(ports[0]))
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
