// Package integration tests package v1 through whole nodes. Beside that package's own tests, these would make Go
// compile the node once more.
package integration
