package replica

import (
	"galgo/internal/replica/sched"
	"galgo/internal/vsr/membership"
)

// Inert is the event loop, clock and network of groups that are recovered but never started. It runs no job and sends no
// message.
type Inert struct{}

func (Inert) Post(func()) bool                          { return true }
func (Inert) Go(sched.Queue, func() error, func(error)) {}
func (Inert) Now() uint64                               { return 0 }
func (Inert) Send(membership.Frame)                     {}
