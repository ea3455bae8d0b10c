package iggy

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// FuzzClassicConnection does the same in the dialect before protocol 0.11: a request of any command with any body, and
// what follows it.
func FuzzClassicConnection(f *testing.F) {
	for _, v := range classicVectors(f) {
		frame := codectest.Unhex(f, v.Hex)
		f.Add(uint32(v.Code), frame[classic.RequestHeaderSize:], []byte{})
	}
	f.Add(uint32(1), []byte{}, []byte{0, 0, 0, 0, 1, 0, 0, 0})
	r := newRig(f, func(o *rigOptions) { o.FrameMax = 1 << 20; o.ByteBudget = 4 << 20 })
	admin := r.classicSignedIn()
	admin.makeTopic(2)
	admin.send(galgo.ToPartition(0), "a", "b")
	f.Fuzz(func(t *testing.T, command uint32, body, behind []byte) {
		if command == uint32(wire.CommandChangePassword) || command == uint32(wire.CommandUpdateUser) {
			return // others could not sign in any more
		}
		r.nextID.Add(1)
		here := &rig{t: t, listener: r.listener, nextID: r.nextID} // with the testing.T of this run
		p := here.classicSignedIn()
		drained := make(chan int)
		go func() {
			answers := 0
			for _, _, err := p.tryReceive(); err == nil; _, _, err = p.tryReceive() {
				answers++
			}
			drained <- answers
		}()
		p.conn.Write(append(classicFrame(wire.Command(command), body), behind...))
		time.Sleep(time.Millisecond)
		p.conn.Close()
		<-drained
		other := *admin
		other.t = t
		other.alive()
	})
}

// FuzzConnection writes bytes to a connection that is signed in. Whatever they
// are, the server goes on serving others.
func FuzzConnection(f *testing.F) {
	for _, frame := range requestVectors(f) {
		f.Add(frame)
	}
	r := newRig(f, func(o *rigOptions) { o.FrameMax = 1 << 20; o.ByteBudget = 4 << 20 })
	admin := r.signedIn()
	admin.makeTopic(2)
	f.Fuzz(func(t *testing.T, data []byte) {
		r.nextID.Add(1)
		here := &rig{t: t, listener: r.listener, nextID: r.nextID} // with the testing.T of this run
		p := here.signedIn()
		// Make what looks like a frame one of this session, or nothing gets far.
		if len(data) >= 256 {
			data = p.as(data)
		}
		drained := make(chan struct{})
		go func() {
			defer close(drained)
			for err := error(nil); err == nil; {
				_, err = p.tryReceive()
			}
		}()
		p.conn.SetWriteDeadline(time.Time{})
		p.conn.Write(data)
		p.conn.Close()
		<-drained
		other := *admin
		other.t = t
		other.alive()
	})
}
