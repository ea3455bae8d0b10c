// Package mcp provides tools for the Model Context Protocol. Each tool call becomes a request to
// /v1, which checks its arguments and the caller's permissions. Responses are shortened to fit a
// model's context.
//
// [Routes] serves the tools at /mcp and calls /v1 in the process. [Remote] serves them for galgo
// mcp and calls /v1 over the network.
package mcp
