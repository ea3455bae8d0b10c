// Package httpintegration tests httpapi and the packages below it through whole nodes. Beside their own tests, these would
// make Go compile the node once more, and link it for each.
package httpintegration
