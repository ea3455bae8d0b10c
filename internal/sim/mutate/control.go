package main

import (
	"fmt"
	"sync"
)

// A control runs what has detected a mutation once more without it, because a seed or a test that always fails proves
// nothing. Many mutations share a seed, so each runs only once.
type control struct {
	unchanged variant
	runs      onceEach
}

func (c *control) checkSeed(seed int, faults string) error {
	what := fmt.Sprintf("seed %d with the faults %q", seed, faults)
	return c.runs.do(what, func() error {
		d, err := simulator{c.unchanged, faults}.playChunk(seed, seed)
		if d.seed >= 0 {
			return fmt.Errorf("%s fails without the mutation too: %s", what, d.check)
		}
		return err
	})
}

func (c *control) checkTest(pkg, name string, flags ...string) error {
	what := fmt.Sprint(name, " in ", pkg, " with the flags ", flags)
	return c.runs.do(what, func() error {
		output, failed, err := c.unchanged.test(pkg, name, flags...)
		if failed {
			return fmt.Errorf("%s fails without the mutation too:\n%s", what, output)
		}
		return err
	})
}

// onceEach runs one job for each key. Later callers wait for it, and get its error.
type onceEach struct{ jobs sync.Map }

func (o *onceEach) do(key string, job func() error) error {
	first, _ := o.jobs.LoadOrStore(key, sync.OnceValue(job))
	return first.(func() error)()
}
