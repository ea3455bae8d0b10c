//go:build !linux

package transport

import "syscall"

func acknowledge(syscall.Conn) {}
