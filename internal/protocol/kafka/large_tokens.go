package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	bearerMechanism = "OAUTHBEARER"

	tokenFrameMax  = 512 << 10 // Kafka's default of sasl.server.max.receive.size
	tokenMemoryMax = 32 * tokenFrameMax
)

// expectsToken reports whether a request with this key carries the token of OAUTHBEARER.
func (l *login) expectsToken(key int16) bool {
	return key == kmsg.SASLAuthenticate.Int16() && l.step != stepNone && l.mechanism == bearerMechanism
}

// readLargeToken reads a request that is too large to be free. Anybody can send one, so these have a pool of their own, and
// never make other requests wait.
func readLargeToken(c *connection, r *request, size int) error {
	pool, held := c.server.tokenMemory, int64(size)
	if err := pool.Acquire(r.ctx, held); err != nil {
		return err
	}
	r.afterwards(func() { pool.Release(held) })
	frame := make([]byte, size)
	if err := pool.NewTransfer(c.conn.Address, c.Close).ReadFull(c.in, frame, held); err != nil {
		return err
	}
	if _, err := r.decode(frame); err != nil {
		return faultf("SASLAuthenticate version %d of client %.100q: %w", r.version, r.clientID, err)
	}
	return nil
}
