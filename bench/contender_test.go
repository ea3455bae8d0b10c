package main

import (
	"context"
	"io"
	"testing"
)

// counting is a system whose rate is the number of its jobs so far.
type counting struct{ jobs, stops int }

func (c *counting) servers() []*process { return nil }
func (c *counting) stop()               { c.stops++ }
func (c *counting) run(context.Context, job) (load, error) {
	c.jobs++
	return load{rate: float64(c.jobs)}, nil
}

type repeating struct{ counting }

func (*repeating) endRound() error { return nil }

func TestOnlyARepeaterIsWarmedAndKept(t *testing.T) {
	fresh, kept, j := &counting{}, &repeating{}, job{kind: publish}
	starts := func(s system) starter {
		return func(context.Context, *options, string) (system, error) { return s, nil }
	}
	b := &bench{options: options{dir: t.TempDir(), pairs: 3, scale: 1, foreign: 100}, talk: io.Discard, results: map[string]*result{}}
	if err := b.all(t.Context(), []stage{{ours: starts(fresh), theirs: starts(kept), rows: []row{{id: "X", ours: j, theirs: []job{j}}}}}); err != nil {
		t.Fatal(err)
	}
	if first := b.results["X"].pairs[0]; first.ours.rate != 1 || first.theirs.rate != 3 || *fresh != (counting{3, 3}) || kept.counting != (counting{5, 1}) {
		t.Errorf("the first pair has the jobs %v and %v; the systems count %+v and %+v", first.ours.rate, first.theirs.rate, fresh, kept)
	}
}
