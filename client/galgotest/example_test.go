package galgotest_test

import (
	"testing"

	"galgo/client/galgotest"
)

// A test gets its own node, and a client that is logged in.
func ExampleStart() {
	_ = func(t *testing.T) { // TestOrders, say
		c := galgotest.Start(t).Client()
		if _, err := c.CreateStream(t.Context(), "shop"); err != nil {
			t.Fatal(err)
		}
	}
}
