//go:build !linux || !(amd64 || arm64) || race

package transport

import "net"

func plainStream(conn net.Conn) Conn { return stream{conn} }
