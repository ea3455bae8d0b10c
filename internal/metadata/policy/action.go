package policy

// Action is what an ACL allows or denies.
type Action struct {
	Operation ACLOperation
	Resource  ACLResource
	Name      string
}

// On returns the action of the operation on a resource.
func (o ACLOperation) On(resource ACLResource, name string) Action { return Action{o, resource, name} }

// OnCluster returns the action of the operation on the cluster.
func (o ACLOperation) OnCluster() Action { return o.On(ACLOnCluster, ACLCluster) }

// ACL returns the narrowest ACL that allows the action from all hosts.
func (x Action) ACL() ACL { return ACL{Resource: x.Resource, Name: x.Name, Operation: x.Operation} }

// Operations returns those that requests need on a kind of resource.
func (r ACLResource) Operations() []ACLOperation {
	switch r {
	case ACLOnTopic:
		return []ACLOperation{ACLRead, ACLWrite, ACLCreate, ACLDelete, ACLAlter, ACLDescribe, ACLDescribeConfigs, ACLAlterConfigs}
	case ACLOnGroup:
		return []ACLOperation{ACLRead, ACLDelete, ACLDescribe, ACLDescribeConfigs, ACLAlterConfigs}
	case ACLOnCluster:
		return []ACLOperation{ACLCreate, ACLAlter, ACLDescribe, ACLClusterAction, ACLDescribeConfigs, ACLAlterConfigs, ACLIdempotentWrite}
	case ACLOnTransactionalID:
		return []ACLOperation{ACLWrite, ACLDescribe}
	case ACLOnSubject:
		return []ACLOperation{ACLRead, ACLWrite, ACLDelete, ACLAlterConfigs}
	}
	return nil
}
