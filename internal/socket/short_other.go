//go:build !linux || !(amd64 || arm64) || race

package socket

import "net"

// Quick returns conn unchanged: this build has no raw calls.
func Quick(conn net.Conn) net.Conn { return conn }
