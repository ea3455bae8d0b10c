// Package bind tells whether a server could listen on an address, without letting a client connect.
package bind

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
)

// errBound aborts a Listen between its bind and its listen.
var errBound = errors.New("bound")

// Once binds an address and releases it. It does not listen: a program that waits for the
// server's port would connect, and then be disconnected.
func Once(network, address string) (err error) {
	probe := net.ListenConfig{Control: func(family, resolved string, socket syscall.RawConn) error {
		var err error
		closed := socket.Control(func(fd uintptr) { err = bindSocket(syscall.Bind, fd, family, resolved) })
		return cmp.Or(closed, os.NewSyscallError("bind", err), errBound)
	}}
	if network == "udp" {
		_, err = probe.ListenPacket(context.Background(), network, address)
	} else {
		_, err = probe.Listen(context.Background(), network, address)
	}
	if errors.Is(err, errBound) {
		return nil
	}
	return err
}

// bindSocket takes bind as an argument since the type of its socket differs between systems.
func bindSocket[S ~int | ~uintptr](bind func(S, syscall.Sockaddr) error, fd uintptr, family, address string) error {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return err
	}
	if strings.HasSuffix(family, "4") {
		four := &syscall.SockaddrInet4{Port: at.Port}
		copy(four.Addr[:], at.IP.To4())
		return bind(S(fd), four)
	}
	six := &syscall.SockaddrInet6{Port: at.Port}
	if !at.IP.IsUnspecified() { // Go binds 0.0.0.0 as [::]
		copy(six.Addr[:], at.IP)
	}
	return bind(S(fd), six)
}
