package transport

import "galgo/internal/sys/socket"

// TryWrite writes as much of a frame as the connection takes without waiting, and returns how much that was. The caller
// writes the rest in the usual way, which also reports any error. Only plain TCP takes anything.
func TryWrite(conn Conn, frame []byte) int {
	if s, ok := conn.(stream); ok {
		return socket.TryWrite(s.Conn, frame)
	}
	return 0
}

// TryWritePieces is TryWrite for a frame of any size, in pieces.
func TryWritePieces(conn Conn, pieces [][]byte) int {
	if s, ok := conn.(stream); ok {
		return socket.TryWritePieces(s.Conn, pieces)
	}
	return 0
}
