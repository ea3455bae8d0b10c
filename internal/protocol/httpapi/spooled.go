package httpapi

import (
	"time"

	"galgo/internal/broker/groups"
	"galgo/internal/broker/spool"
	"galgo/internal/sys/buffer"
)

// spooled is the part of an oversize response that waits in a file. It is sent when the route has returned, because only
// then nothing refers to the batch.
type spooled struct {
	file    *spool.File // nil if nothing waits
	refused bool        // the rest of the response is written from memory
	flush   bool        // the route has asked for that

	commit   groups.LateCommit // may be nil
	commitAt int               // the length of the file when the route asked for it
}

// spool reports whether it has taken a part of the response. If not, it has sent all parts before it.
func (r *Request) spool(b []byte) (bool, error) {
	s := &r.spooled
	if s.file == nil {
		if s.refused || !buffer.IsOversize(max(len(b), r.polledBytes())) {
			return false, nil
		}
		s.file = r.Conn.NewResponseFile(r.Session)
	}
	if r.Conn.Spool(s.file, b) {
		return true, nil
	}
	s.refused = true
	r.beginHold(r.held(len(b)))
	return false, r.sendSpooled()
}

// finishSpooled follows a route, and gets its error.
func (r *Request) finishSpooled(err error) error {
	defer func() { r.spooled = spooled{} }()
	switch {
	case r.spooled.file == nil:
		return err
	case err != nil:
		r.spooled.file.Close()
		return err
	}
	polled := r.messages
	r.messages = nil
	r.ReleaseMemory()
	if polled != nil { // A commit needs their offsets.
		polled.DropBytes()
		defer polled.Release()
	}
	return r.sendSpooled()
}

func (r *Request) sendSpooled() error {
	s := r.spooled
	defer s.file.Close()
	r.spooled = spooled{refused: s.refused}
	if s.commit != nil {
		err := r.sendPieces(s.file, s.file.Len()-s.commitAt)
		if err == nil {
			err = commitWritten(r, s.commit)
		}
		if err != nil {
			return err
		}
	}
	err := r.sendPieces(s.file, 0)
	if err == nil && s.flush {
		err = r.Flush()
	}
	return err
}

// sendPieces writes from a file until so many bytes are left.
func (r *Request) sendPieces(f *spool.File, left int) error {
	defer r.writeUntil(time.Time{})
	for f.Len() > left {
		piece, err := f.Next()
		if err != nil {
			return err
		}
		r.writeUntil(time.Now().Add(StallTime))
		_, err = r.w.Write(piece)
		if err != nil {
			return err
		}
	}
	return nil
}
