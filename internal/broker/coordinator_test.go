package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/testutil/testenv"
)

// memberless is a group that only commits.
type memberless struct{ groups.Membership }

func (memberless) Tick()                     {}
func (memberless) Changed() bool             { return false }
func (memberless) Idle() bool                { return true }
func (memberless) Rebalancing() bool         { return false }
func (memberless) Size() (int, schema.Actor) { return 0, schema.Actor{} }

// coordinatorRig holds back the operations of a coordinator until finish.
type coordinatorRig struct {
	*rig
	coordinator *groups.Coordinator[memberless]
	stop        func()
	held        chan func()
	restores    int
}

func newCoordinatorRig(t *testing.T) *coordinatorRig {
	r := &coordinatorRig{rig: newRig(t), held: make(chan func(), 1000)}
	r.makeTopic(1)
	r.node.OnMetadata = func(req metadata.Request, done func(metadata.Response)) bool {
		if req.Operation != schema.OperationGroupWrite && req.Operation != schema.OperationGroupBatch {
			return false
		}
		r.held <- func() {
			if !metadata.AdmitGroupOperation(req.Operation, req.Body) {
				done(metadata.Response{Outcome: metadata.OutcomeStatus, Code: galgo.CodeInvalidCommand})
				return
			}
			done(metadata.Response{Body: r.node.Apply(metadata.Input{Operation: req.Operation, Body: req.Body}).Body, Op: r.node.CommitOp()})
		}
		return true
	}
	r.coordinator = groups.NewCoordinator(r.broker.Groups(), func(*groups.Host[memberless], uint32, []byte) memberless {
		r.restores++
		return memberless{}
	})
	r.stop = r.coordinator.Start()
	t.Cleanup(r.stop)
	return r
}

// commit returns when the request waits.
func (r *coordinatorRig) commit(group string, next int64, text string) <-chan groups.Refusal {
	result := make(chan groups.Refusal, 1)
	go func() {
		_, refusal, _ := groups.Do(r.t.Context(), r.coordinator, group, func(h *groups.Host[memberless], respond func(struct{})) {
			p, _ := h.View().PartitionOf(1)
			t, _ := h.View().TopicOf(p)
			h.BeginCommits(schema.Actor{}, "")
			h.Commit(t, metadata.CommitIn(p, next, 0, text), groups.ReportFunc(func(metadata.CommitResult) {}))
			respond(struct{}{})
		})
		result <- refusal
	}()
	synctest.Wait()
	return result
}

// commitMany commits the offset i in the group of that name.
func (r *coordinatorRig) commitMany() (results []<-chan groups.Refusal) {
	for i := range int64(100) {
		results = append(results, r.commit(fmt.Sprint(i), i, ""))
	}
	return results
}

func (r *coordinatorRig) finish() (operations int) {
	for ; len(r.held) > 0; operations++ {
		r.node.Between(<-r.held)
		synctest.Wait()
	}
	return operations
}

func (r *coordinatorRig) wantStored(result <-chan groups.Refusal, group string, next int64) {
	r.t.Helper()
	if refusal := <-result; refusal != 0 {
		r.t.Fatalf("group %s gets the refusal %d", group, refusal)
	}
	if o, _ := r.node.View().Subscriptions(group)[0].Subscription.Offset(0); o.Next != next {
		r.t.Errorf("group %s is at %d, want %d", group, o.Next, next)
	}
}

func (r *coordinatorRig) writeElsewhere(group string) {
	w := metadata.GroupWrite{Name: group, After: groups.Stored(r.node.View(), group).Version}
	r.node.Apply(metadata.Input{Operation: schema.OperationGroupWrite, Body: w.Encode()})
}

func TestWaitingCommitsShareAnOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCoordinatorRig(t)
		results := r.commitMany()
		if slices.ContainsFunc(results, func(c <-chan groups.Refusal) bool { return len(c) > 0 }) {
			t.Error("a commit has a response before its operation")
		}
		if n := r.finish(); n < 2 || n > 5 {
			t.Errorf("%d operations, want the first commits at once and all others in one", n)
		}
		for i, result := range results {
			r.wantStored(result, fmt.Sprint(i), int64(i))
		}
	})
}

func TestOneGroupOfABatchFailsNoOther(t *testing.T) {
	for want, text := range map[groups.Refusal]string{groups.NotCoordinator: "", groups.TooLarge: strings.Repeat("x", schema.CommitTextMax+1)} {
		synctest.Test(t, func(t *testing.T) {
			r := newCoordinatorRig(t)
			results, bad := r.commitMany(), r.commit("bad", 1, text)
			r.writeElsewhere("bad")
			r.finish()
			if got := <-bad; got != want {
				t.Errorf("the refusal is %d, want %d", got, want)
			}
			for i, result := range results {
				r.wantStored(result, fmt.Sprint(i), int64(i))
			}
		})
	}
}

func TestAHostKeepsTheOrderAndEndsWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCoordinatorRig(t)
		results := []<-chan groups.Refusal{r.commit("a", 9, ""), r.commit("a", 8, ""), r.commit("a", 7, "")}
		r.finish()
		for _, result := range results {
			r.wantStored(result, "a", 7)
		}
		for i, before := range []func(){func() {}, func() { r.writeElsewhere("a") }, func() { time.Sleep(time.Minute) }} {
			before()
			result := r.commit("a", int64(i), "")
			r.finish()
			if r.wantStored(result, "a", int64(i)); r.restores != i+1 {
				t.Errorf("the group was restored %d times, want %d", r.restores, i+1)
			}
		}
	})
}

func TestBatchedCommitsEndWithATimeoutOrAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCoordinatorRig(t)
		wantRefused := func(results ...<-chan groups.Refusal) {
			for _, result := range results {
				if got := <-result; got != groups.NotCoordinator {
					t.Fatalf("a commit without an outcome gets the refusal %d", got)
				}
			}
		}
		wantRefused(r.commitMany()...)
		later := r.commit("later", 1, "")
		r.finish()
		r.wantStored(later, "later", 1)

		results, start := append(r.commitMany(), r.commitMany()...), time.Now()
		r.stop()
		if wantRefused(results...); time.Since(start) > 0 {
			t.Errorf("the stop has taken %v", time.Since(start))
		}
	})
}

func ask[M groups.Membership](t *testing.T, c *groups.Coordinator[M], group string) {
	t.Helper()
	if _, refusal, _ := groups.Do(t.Context(), c, group, func(_ *groups.Host[M], respond func(bool)) { respond(true) }); refusal != 0 {
		t.Fatalf("group %s gets the refusal %d", group, refusal)
	}
}

func TestUnknownGroupsDoNotFillTheCoordinator(t *testing.T) {
	testenv.Long(t)
	synctest.Test(t, func(t *testing.T) {
		r := newCoordinatorRig(t)
		for i := range metadata.CoordinatedGroupsMax + 1 {
			ask(t, r.coordinator, fmt.Sprint(i))
		}
	})
}

// crowded is a large group.
type crowded struct {
	memberless
	tick func()
}

func (g crowded) Tick()                   { g.tick() }
func (crowded) Idle() bool                { return false }
func (crowded) Size() (int, schema.Actor) { return 1000, schema.Actor{} }

func TestALargeGroupDoesNotDelayTheTicksOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun, ticking, release := time.Now(), make(chan struct{}, 2), make(chan struct{})
		c := groups.NewCoordinator(newRig(t).broker.Groups(), func(*groups.Host[crowded], uint32, []byte) crowded {
			return crowded{tick: func() {
				if time.Since(begun) > 0 { // Earlier ticks belong to the requests.
					ticking <- struct{}{}
					<-release
				}
			}}
		})
		defer c.Start()()
		defer close(release)
		ask(t, c, "a")
		ask(t, c, "b")
		if time.Sleep(time.Second); len(ticking) != 2 {
			t.Errorf("%d of 2 groups have begun their tick", len(ticking))
		}
	})
}
