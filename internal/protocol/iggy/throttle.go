package iggy

import (
	"galgo/internal/broker/quota"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/iggy/wire"
)

// wantsThrottleNotices looks at the credentials of a login.
func wantsThrottleNotices(credentials []byte) bool {
	password, token := wire.DecodeLogin(credentials)
	return password != nil && password.Context == wire.WantsThrottleNotices || token != nil && token.Context == wire.WantsThrottleNotices
}

// announceThrottle tells the client if its request is about to wait for a quota. The client could not ask, because its
// question would wait behind the request, and it may give up before any reply.
func announceThrottle(c *conn, r *request, kind policy.QuotaKind) {
	if !c.throttleNotices || r.session == nil {
		return
	}
	if exceeded := c.server.broker.Quotas().Check(quota.Client{Actor: r.session.Actor}, kind); exceeded != nil {
		h := wire.ThrottleNotice(&r.RequestHeader, uint64(min(exceeded.Delay, quota.WaitMax).Microseconds()))
		c.push(&h, []byte(exceeded.Error()), nil, nil)
		c.out.signal()
	}
}
