//go:build linux

package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// roll restarts one node after another under load. It calls change while a node is down, and after when the cluster is
// well again.
func (r *release) roll(l *load, change, after func(node int)) {
	for i, s := range r.fleet {
		l.awaitMore(100)
		if i == 1 { // the downgrade does not depend on an orderly stop
			s.kill()
		} else if status := s.stop(); status != 0 {
			r.t.Fatalf("node %d ends with status %d\n%s", i, status, s.output)
		}
		change(i)
		s.start()
		until(r.t, "the cluster is well", func() bool { _, status := r.status(); return status == 0 })
		after(i)
	}
}

// A cluster of the previous release is upgraded node by node under load, goes back, is upgraded again, and is raised. Each
// release reads what the other has stored. Without the previous release this one stands in for it, held at its level.
func TestRollingUpgrade(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r, store := newRelease(t, 3), directoryStore(t)
	r.source = newRelease(t, 1)
	r.source.use(earlierRelease)
	r.source.start()
	base := make([][]string, len(r.fleet))
	upgrade := func(i int) { r.fleet[i].binary, r.fleet[i].env = "", base[i] }
	downgrade := func(i int) {
		r.fleet[i].binary = earlierRelease
		if earlierRelease == "" {
			r.fleet[i].env = append(slices.Clip(base[i]), fmt.Sprint("GALGO_CLUSTER_LEVEL_MAX=", previousLevel))
		}
	}
	for i, s := range r.fleet {
		s.env = slices.Concat(s.env, forLevel3, store.scheduled())
		base[i] = s.env
		downgrade(i)
	}
	r.start()
	r.fillLevel(previousLevel, "before")
	createTopic(t, r.dial(0), 2)
	load := r.producers(t)

	r.roll(load, upgrade, func(i int) { r.fillLevel(previousLevel, fmt.Sprint("mixed", i)) })
	r.useLevel(previousLevel, "before", 0)
	r.roll(load, downgrade, func(i int) { r.useLevel(previousLevel, fmt.Sprint("mixed", i), 0) })
	r.useLevel(previousLevel, "before", 1)
	r.roll(load, upgrade, func(i int) {
		if i == len(r.fleet)-1 {
			return
		}
		if out, status := r.run(0, "cluster upgrade"); status == 0 || !strings.Contains(out, "n2") {
			t.Fatalf("galgo cluster upgrade, while n2 has the previous release: status %d\n%s", status, out)
		}
		if out, _ := r.status(); !strings.Contains(out, "n2 keeps the level from being raised") {
			t.Errorf("galgo cluster status does not name n2:\n%s", out)
		}
	})
	r.awaitLevel(previousLevel, "before")
	r.eventually(0, "cluster status", statusOfLevel(previousLevel))

	r.eventually(0, "cluster upgrade", "")
	r.awaitLevel(newestLevel, "before")
	if earlierRelease != "" { // This release stores what a mirror may go without.
		until(t, "the status names the mirrors that are not whole", func() bool {
			out, status := r.status()
			return status != 0 && strings.Contains(out, "lack schemas, denials")
		})
	}
	for _, name := range []string{"before", "mixed0", "mixed1", "mixed2"} {
		r.eventually(0, "mirror update "+name+" --without schemas,protected", "")
	}
	until(t, "the cluster is well", func() bool { _, status := r.status(); return status == 0 })
	load.awaitMore(100)
	load.end()
	r.verify(load)
	r.useLevel(previousLevel, "before", 2)
	for i := range r.fleet {
		r.useLevel(previousLevel, fmt.Sprint("mixed", i), 1)
	}

	// After the raise the previous release refuses the directory, and leaves it whole.
	last := r.fleet[2]
	last.stop()
	downgrade(2)
	refusesToStart(last, "level")
	upgrade(2)
	last.start()
	r.verify(load)
	r.killAndVerify(t)
}

// The earlier release opens a directory whose number of shards this one has changed, with ops in the logs and in checkpoints.
func TestDowngradeAfterAChangeOfShards(t *testing.T) {
	if earlierRelease == "" {
		t.Skip("needs TEST_EARLIER_RELEASE; see make upgrade")
	}
	t.Parallel()
	for _, size := range []int{1, 3} {
		r := newRelease(t, size)
		restart := func(program, shards string, end func(*server)) {
			for _, s := range r.fleet {
				if s.cmd != nil {
					end(s)
				}
				s.binary, s.env = program, append(s.env, "GALGO_SYSTEM_SHARDS="+shards)
			}
			r.start()
		}
		restart(earlierRelease, "2", nil)
		r.fill("saved")
		restart("", "2", func(s *server) { s.stop() })
		r.fill("logged")
		restart("", "3", (*server).kill)
		restart(earlierRelease, "3", (*server).kill)
		r.wantFilled("saved")
		r.wantFilled("logged")
		r.killAndVerify(t)
	}
}
