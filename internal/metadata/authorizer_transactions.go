package metadata

import (
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
)

// MayUseTransactionalID reports whether a user may run transactions under a name, and so fence its current producer.
func (a authorizer) MayUseTransactionalID(who schema.Actor, name string, aborts bool) bool {
	return a.s.users.exists(who) && a.decide(who.User, policy.ACLWrite.On(policy.ACLOnTransactionalID, name), func() bool { return a.hasTransactionalID(who, name, aborts) })
}

// hasTransactionalID is galgo's own rule. An id belongs to the user who initialised it first, while that user may send or poll.
// If that user is deleted, others may use it only for a request that aborts. Nobody takes an id that an ACL gives to another user.
func (a authorizer) hasTransactionalID(who schema.Actor, name string, aborts bool) bool {
	id := a.s.transactions.TransactionalID(name)
	if id != nil && id.Owner == who && a.keepsTransactionalID(who, name) ||
		(id == nil || aborts && a.s.users.isDeleted(id.Owner)) && !a.s.principals.IsReserved(policy.ACLOnTransactionalID, name) {
		return a.AllowsSomewhere(who, RuleSend) || a.AllowsSomewhere(who, RulePoll)
	}
	return a.AllowsEverywhere(who, RuleManageTopic)
}

// keepsTransactionalID is keepsName for an id. An owner who cannot send must not fence the producer that an ACL gives it to.
func (a authorizer) keepsTransactionalID(owner schema.Actor, name string) bool {
	givenAway := a.s.principals.IsReserved(policy.ACLOnTransactionalID, name) && !a.AllowsSomewhere(owner, RuleSend)
	return !givenAway && a.keepsName(owner.User, policy.ACLWrite.On(policy.ACLOnTransactionalID, name))
}

// takesTransactionalID reports whether an id passes to a user who initialises it: an ACL allows it to this user, and either
// names it or the owner may no longer use it.
func (a authorizer) takesTransactionalID(by schema.Actor, id *txn.TransactionalID) bool {
	a = a.atAnyHost()
	return !a.keepsOldRules() && by != id.Owner && a.grants(by.User, policy.ACLWrite.On(policy.ACLOnTransactionalID, id.Name)) &&
		(a.s.principals.IsReserved(policy.ACLOnTransactionalID, id.Name) || !a.MayUseTransactionalID(id.Owner, id.Name, false))
}

// MayAbortAnyTransaction reports whether an ACL on the cluster lets a user abort the transactions of others.
func (a authorizer) MayAbortAnyTransaction(who schema.Actor) bool {
	return a.Grants(who, policy.ACLAlter.OnCluster()) || a.Grants(who, policy.ACLClusterAction.OnCluster())
}

// MayDescribeTransactionalID reports whether a user may see an id and its transaction.
func (a authorizer) MayDescribeTransactionalID(who schema.Actor, name string) bool {
	return a.s.users.exists(who) && a.decide(who.User, policy.ACLDescribe.On(policy.ACLOnTransactionalID, name), func() bool {
		return a.hasTransactionalID(who, name, false) || a.seesServer(who)
	})
}

// seesServer is galgo's own rule for what Kafka allows with either Describe or DescribeConfigs on the cluster.
func (a authorizer) seesServer(who schema.Actor) bool {
	allowed, _ := a.match(who.User, policy.ACLOnCluster, policy.ACLCluster)
	return allowed&describing != 0 || a.permitted(who.User, RuleServerInfo, 0, 0)
}
