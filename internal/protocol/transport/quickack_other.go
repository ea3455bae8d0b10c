//go:build !linux

package transport

import "syscall"

func setQuickAck(syscall.Conn) {}
