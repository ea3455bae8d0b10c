// Package integration tests package kafka through whole nodes. Beside that package's own tests, these would make Go
// compile the node once more.
package integration
