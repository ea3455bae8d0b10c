// Package integration tests the packages httpapi, console and mcp through whole nodes. Beside their own tests, these would
// make Go compile the node once more, and link it for each.
package integration
