package metadata

// MayUseTransactionalID reports whether a user may run transactions under a name, and so fence its current producer.
func (a authorizer) MayUseTransactionalID(who Actor, name string, aborts bool) bool {
	return a.s.users.exists(who) && a.decide(who.User, ACLWrite.On(ACLOnTransactionalID, name), func() bool { return a.hasTransactionalID(who, name, aborts) })
}

// hasTransactionalID is galgo's own rule. An id belongs to the user who initialised it first, while that user may send or poll.
// If that user is deleted, others may use it only for a request that aborts. Nobody takes an id that an ACL gives to another user.
func (a authorizer) hasTransactionalID(who Actor, name string, aborts bool) bool {
	id := a.s.transactions.TransactionalID(name)
	if id != nil && id.Owner == who && a.keepsName(who.User, ACLWrite.On(ACLOnTransactionalID, name)) ||
		(id == nil || aborts && a.s.users.isDeleted(id.Owner)) && !a.s.principals.isReserved(ACLOnTransactionalID, name) {
		return a.AllowsSomewhere(who, RuleSend) || a.AllowsSomewhere(who, RulePoll)
	}
	return a.AllowsEverywhere(who, RuleManageTopic)
}

// takesTransactionalID reports whether an id passes to a user who initialises it: an ACL allows it to this user, and either
// names it or the owner may no longer use it.
func (a authorizer) takesTransactionalID(by Actor, id *TransactionalID) bool {
	a = a.atAnyHost()
	return !a.keepsOldRules() && by != id.Owner && a.grants(by.User, ACLWrite.On(ACLOnTransactionalID, id.Name)) &&
		(a.s.principals.isReserved(ACLOnTransactionalID, id.Name) || !a.MayUseTransactionalID(id.Owner, id.Name, false))
}

// MayAbortAnyTransaction reports whether an ACL on the cluster lets a user abort the transactions of others.
func (a authorizer) MayAbortAnyTransaction(who Actor) bool {
	return a.Grants(who, ACLAlter.OnCluster()) || a.Grants(who, ACLClusterAction.OnCluster())
}

// MayDescribeTransactionalID reports whether a user may see an id and its transaction.
func (a authorizer) MayDescribeTransactionalID(who Actor, name string) bool {
	return a.s.users.exists(who) && a.decide(who.User, ACLDescribe.On(ACLOnTransactionalID, name), func() bool {
		return a.hasTransactionalID(who, name, false) || a.seesServer(who)
	})
}

// seesServer is galgo's own rule for what Kafka allows with either Describe or DescribeConfigs on the cluster.
func (a authorizer) seesServer(who Actor) bool {
	allowed, _ := a.match(who.User, ACLOnCluster, ACLCluster)
	return allowed&describing != 0 || a.permitted(who.User, RuleServerInfo, 0, 0)
}
