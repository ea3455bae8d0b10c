package router

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

type unconnectedPeers struct{}

func (unconnectedPeers) Call(_ membership.NodeID, _ peer.Channel, _ uint8, _, _ []byte, done func([]byte, error)) func() {
	done(nil, peer.ErrNotSent)
	return func() {}
}

func TestASchemaWaitsForANodeThatMayStillServe(t *testing.T) {
	for longGone, want := range map[bool]time.Duration{false: 2*time.Second + revocationWait, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			r, began, done := newRouter(new(fakeNode), 0, unconnectedPeers{}), time.Now(), make(chan struct{})
			r.electionTimeout = 2 * time.Second
			r.connectivity.(*fakeConnectivity).silent.Store(longGone)
			respond := r.awaitAllNodes(&metadata.Request{Operation: schema.OperationAlterSubject}, func(metadata.Response) { close(done) })
			respond(metadata.Response{Outcome: metadata.OutcomeReply, Op: 1})
			if <-done; time.Since(began) != want {
				t.Errorf("the node has been gone for long: %t; the response takes %v, want %v", longGone, time.Since(began), want)
			}
		})
	}
}
