package broker

import (
	"errors"
	"log/slog"

	"galgo/internal/broker/limits"
	"galgo/internal/broker/spool"
)

// spoolLimit is the name under which a response that stays in memory is reported.
const spoolLimit = "response_files"

// NewResponseFile returns an empty file for an oversize response of a session, which may be nil.
func (c *Conn) NewResponseFile(s *Session) *spool.File {
	if s == nil {
		s = new(Session)
	}
	return c.broker.spool.NewFile(s.Actor.User)
}

// Spool appends to the file of a response, and reports whether it has. If not, the parts are written from memory, under a Hold.
// It waits for the disk.
func (c *Conn) Spool(f *spool.File, parts ...[]byte) bool {
	err := f.Append(parts...)
	if err != nil && !errors.Is(err, spool.ErrNoDisk) {
		c.broker.limits.Refused(spoolLimit, slog.String("address", c.Address),
			slog.String("reason", "a large response stays in memory, so its client is disconnected if it is slow and others wait: "+err.Error()))
	}
	return err == nil
}

// SpoolWhole returns a file with a whole response, or nil if Spool fails.
func (c *Conn) SpoolWhole(s *Session, parts ...[]byte) *spool.File {
	f := c.NewResponseFile(s)
	if !c.Spool(f, parts...) {
		f.Close()
		return nil
	}
	return f
}

// Hold is limits.MemoryPool.Hold for a response of the connection.
func (c *Conn) Hold(bytes int, abort func()) *limits.Hold {
	return c.broker.budget.Hold(c.fetcher.ResponsePool(), c.Address, bytes, abort)
}
