//go:build !linux || !(amd64 || arm64) || race

package socket

import "net"

// Quick returns conn unchanged: this build has no raw calls.
func Quick(conn net.Conn) net.Conn { return conn }

// TryWrite writes nothing: this build has no raw calls.
func TryWrite(net.Conn, []byte) int { return 0 }

// TryWritePieces takes nothing.
func TryWritePieces(net.Conn, [][]byte) int { return 0 }
