package broker

import (
	"testing"
	"time"

	"galgo/internal/broker/auth"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// logClock shows the time of a node's log.
type logClock struct {
	clock.Clock
	node *brokertest.Node
}

func (c logClock) Now() time.Time { return time.UnixMicro(int64(c.node.Now())) }

func TestWhichSessionsOutlastAnExpiredToken(t *testing.T) {
	for _, c := range []struct {
		name        string
		independent bool
		fate        string
		lost        bool
	}{
		{"job", false, "kept", true}, {"job", false, "swept", true}, {"job", false, "deleted", true},
		{"job", true, "kept", false}, {"job", true, "swept", false}, {"job", true, "deleted", true},
		{auth.SavedLoginName, false, "kept", false}, {auth.SavedLoginName, false, "swept", false}, {auth.SavedLoginName, false, "deleted", true},
	} {
		node := brokertest.NewNode(t)
		node.AsRoot(t, schema.OperationCreateToken, metadata.NewToken{Name: c.name, Expiry: 60e6, Hash: auth.HashToken("raw")})
		token, _ := node.View().TokenWithHash(auth.HashToken("raw"))
		s := &Session{credential: newSessionCredential(node.View(), token.User, token.Op, 0)}
		b := &Broker{clock: logClock{node: node}, options: Options{IndependentTokens: c.independent, ExpiryGrace: time.Minute}}
		node.Advance(121e6)
		if c.fate == "deleted" {
			node.AsRoot(t, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: c.name})
		}
		if c.fate != "kept" {
			node.Apply(metadata.Input{Operation: schema.OperationSweepTokens})
		}
		if _, exists := node.View().TokenWithHash(token.Hash); exists != (c.fate == "kept") || s.hasLostToken(node.View(), b) != c.lost {
			t.Errorf("%+v does not hold; the token exists: %t", c, exists)
		}
	}
}
