//go:build !linux

package transport

import "syscall"

func setUnsentMax(syscall.Conn, int) {}
