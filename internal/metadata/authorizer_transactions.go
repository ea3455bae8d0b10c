package metadata

// MayUseTransactionalID reports whether a user may run transactions under a name, and so fence its current producer.
func (a authorizer) MayUseTransactionalID(who Actor, name string, aborts bool) bool {
	return a.s.users.exists(who) && a.decide(who.User, ACLWrite.On(ACLOnTransactionalID, name), func() bool { return hasTransactionalID(a, who, name, aborts) })
}

// hasTransactionalID is galgo's own rule. An id belongs to the user who initialised it first, while that user may send or poll.
// If that user is deleted, others may use it only for a request that aborts. Nobody takes an id that an ACL gives to another user.
func hasTransactionalID(a authorizer, who Actor, name string, aborts bool) bool {
	id := a.s.transactions.TransactionalID(name)
	if id != nil && id.Owner == who && keepsTransactionalID(a, who, name) ||
		(id == nil || aborts && a.s.users.isDeleted(id.Owner)) && !a.s.principals.isReserved(ACLOnTransactionalID, name) {
		return a.AllowsSomewhere(who, RuleSend) || a.AllowsSomewhere(who, RulePoll)
	}
	return a.AllowsEverywhere(who, RuleManageTopic)
}

// keepsTransactionalID is keepsName for an id. An owner who cannot send must not fence the producer that an ACL gives it to.
func keepsTransactionalID(a authorizer, owner Actor, name string) bool {
	givenAway := a.s.principals.isReserved(ACLOnTransactionalID, name) && !a.AllowsSomewhere(owner, RuleSend)
	return !givenAway && a.keepsName(owner.User, ACLWrite.On(ACLOnTransactionalID, name))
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
		return hasTransactionalID(a, who, name, false) || a.seesServer(who)
	})
}

// seesServer is galgo's own rule for what Kafka allows with either Describe or DescribeConfigs on the cluster.
func (a authorizer) seesServer(who Actor) bool {
	allowed, _ := a.match(who.User, ACLOnCluster, ACLCluster)
	return allowed&describing != 0 || a.permitted(who.User, RuleServerInfo, 0, 0)
}
