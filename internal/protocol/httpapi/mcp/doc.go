// Package mcp has the tools of the Model Context Protocol. Each tool is a request to /v1, which checks its arguments and the
// caller's rights.
//
//	tools.go   the tools and their arguments
//	server.go  from a call of a tool to its request
//	answer.go  makes answers short enough for a model
//	route.go   /mcp, which asks /v1 in the process
//	remote.go  galgo mcp, which asks /v1 over the network
package mcp
