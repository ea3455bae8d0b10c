package sched

import "fmt"

func Example_rare() {
	for n := 1; n <= 9; n++ {
		fmt.Print(ShouldLog(n), " ")
	}
	// Output: true true false true false false false true false
}
