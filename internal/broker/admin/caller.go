package admin

import (
	"log/slog"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
)

// Caller is the client of an admin call, with what its protocol provides. Its errors are a *galgo.Error, whose Detail is for
// the client. Detail is empty if the code says everything, as it does for the lack of read_servers or manage_servers.
type Caller struct {
	*broker.Query
	Who  *authn.Identity  // changes rights; nil for the login of the query's session
	Lags *groups.LagMeter // for the calls about consumer groups
}

func (c Caller) allows(rule metadata.Rule) bool { return c.May(rule, broker.Entry{}) }

func (c Caller) audit(action string, code galgo.Code, about ...slog.Attr) {
	c.Conn().Audit(c.Session().Actor, action, code, about...)
}

// identity returns nil if the login has ended.
func (c Caller) identity() *authn.Identity {
	if c.Who != nil {
		return c.Who
	}
	return c.Login()
}

// change runs a change that needs manage_servers, and writes its audit record. The ops of these changes name no user,
// so the permission is checked here, after the query has been moved to a fresh view.
func (c Caller) change(action string, about []slog.Attr, change func() error) (err error) {
	defer func() { c.audit(action, auditedCode(err), about...) }()
	if err := c.Refresh(); err != nil {
		return err
	}
	if !c.allows(metadata.RuleManageServer) {
		return broker.ErrorOf(galgo.CodeUnauthorized)
	}
	return change()
}

func auditedCode(err error) galgo.Code {
	code, coded := galgo.CodeOf(err)
	if err != nil && !coded {
		return galgo.CodeError
	}
	return code
}

// auditedText is an attribute whose value comes from the client, and has not been checked.
func auditedText(key, value string) slog.Attr {
	return slog.String(key, value[:min(len(value), galgo.NameMax)])
}
