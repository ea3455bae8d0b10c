package codec

import "fmt"

// FormatUUID returns 16 bytes in the usual text form of a UUID.
func FormatUUID(b [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
