package kafka

import (
	"math"

	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// operationsNotRequested is the value of a field of authorized operations that the client has not asked for.
const operationsNotRequested = math.MinInt32

// authorizedOperations returns Kafka's operations that the user may take on a resource, as a set of bits.
func authorizedOperations(r *request, requested bool, resource policy.ACLResource, name string) (operations int32) {
	if !requested {
		return operationsNotRequested
	}
	// A question is no use of a right, so this reports nothing as tolerated.
	view, who := r.conn.View().Unreported(), r.session.Actor
	if !view.Decide(who, policy.ACLDescribe.On(resource, name), true) {
		return 0
	}
	for _, op := range resource.Operations() {
		if x := op.On(resource, name); view.Decide(who, x, op == policy.ACLDescribe || who.User == metadata.RootUser || view.May(who, x)) {
			operations |= 1 << op
		}
	}
	return operations
}
