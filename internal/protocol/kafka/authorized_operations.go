package kafka

import (
	"math"

	"galgo/internal/metadata"
)

// operationsNotRequested is the value of a field of authorized operations that the client has not asked for.
const operationsNotRequested = math.MinInt32

// authorizedOperations returns Kafka's operations that the user may take on a resource, as a set of bits.
func authorizedOperations(r *request, requested bool, resource metadata.ACLResource, name string) (operations int32) {
	if !requested {
		return operationsNotRequested
	}
	// A question is no use of a right, so this reports nothing as tolerated.
	view, who := metadata.Unreported(r.conn.View()), r.session.Actor
	if !view.Decide(who, metadata.ACLDescribe.On(resource, name), true) {
		return 0
	}
	for _, op := range resource.Operations() {
		if x := op.On(resource, name); view.Decide(who, x, op == metadata.ACLDescribe || who.User == metadata.RootUser || view.May(who, x)) {
			operations |= 1 << op
		}
	}
	return operations
}
