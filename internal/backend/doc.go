// Package backend is the contract between the broker and the replicated state below it: requests,
// responses, and the check whether the cluster supports a feature. It has no logic of its own.
//
// The engine implements [Backend] for one node. In a cluster the router wraps the engine, and
// forwards each write to the primary of its consensus group.
package backend
