// Package freeport finds ports for servers that a test starts and restarts, while other
// programs on the machine look for ports as well.
//
// Listening on port 0 and closing the listener is not enough. Before the server listens, and
// while it restarts, the kernel may give the same port to another program, even for an
// outgoing connection.
package freeport

import (
	"errors"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// The ports are below the ephemeral port range (32768 to 60999 on Linux,
// 49152 and above elsewhere). They are divided into blocks: the process that listens on the
// first port of a block owns the others.
const (
	lowest    = 10240
	blockSize = 64
	blocks    = (32768 - lowest) / blockSize
)

// ErrNone is returned when every block has an owner.
var ErrNone = errors.New("freeport: no free port of the loopback interface between 10240 and 32767")

// owned holds the port blocks of this process. The kernel frees them when the process exits or
// crashes.
var owned struct {
	sync.Mutex
	guards    []net.Listener // never closed; kept here, as the garbage collector would close them
	next, end int            // the unused ports of the last block
}

// Take returns n distinct unused loopback ports. No caller of Take in any process gets the same
// ports before this process has ended.
func Take(n int) (ports []int, err error) {
	owned.Lock()
	defer owned.Unlock()
	for len(ports) < n {
		if owned.next == owned.end {
			if err := takeBlock(); err != nil {
				return nil, err
			}
		}
		if isFree(owned.next) {
			ports = append(ports, owned.next)
		}
		owned.next++
	}
	return ports, nil
}

// isFree listens on a port for a moment. No process may be forked meanwhile, because its copy of the socket would keep the
// port in use until it executes its program. On some other systems package net takes the lock itself, and could deadlock.
func isFree(port int) bool {
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	l, err := net.Listen("tcp", Loopback(port))
	if err == nil {
		l.Close()
	}
	return err == nil
}

func takeBlock() error {
	first := rand.IntN(blocks)
	for i := range blocks {
		base := lowest + (first+i)%blocks*blockSize
		l, err := net.Listen("tcp", Loopback(base))
		if err != nil {
			continue
		}
		owned.guards = append(owned.guards, l)
		owned.next, owned.end = base+1, base+blockSize
		return nil
	}
	return ErrNone
}

// Loopback returns the address 127.0.0.1:port.
func Loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
