package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"

	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/recovery"
	"galgo/internal/cluster/resize"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// recoverName in Options.Faults ends a run with the loss of at least half of the nodes, and with galgo cluster recover. No seed draws it.
const recoverName = "recover"

const partLostMajority part = 1 << 57

// beforeRecovery are the faults that may precede a recovery. They leave the copies of the survivors unequal, but intact.
var beforeRecovery = []fault{faultCrash, faultPower, faultDoom, faultPause, faultLoss, faultRepeat, faultDelay, faultCut, faultPartition, faultSlow, faultCheck}

// playRecovery is play for a run with recoverName, which has been taken from its options.
func playRecovery(o Options, traced bool) (*world, error) {
	named := []string{string(featureSchemas), string(featureQueues), string(featureMirrors), string(featureTier), upgradedName}
	named = slices.DeleteFunc(named, func(name string) bool { return !o.takeFault(name) })
	if len(o.Faults) > 0 {
		return nil, fmt.Errorf("%s chooses its own faults; leave out %s", recoverName, strings.Join(o.Faults, ", "))
	}
	rng := stream(o.Seed, partLostMajority)
	o.Faults = append(named, string(featureGrow), "none")
	for _, f := range beforeRecovery {
		if oneIn(rng, 2) {
			o.Faults = append(o.Faults, string(f))
		}
	}
	p, err := draw(o)
	if err != nil {
		return nil, err
	}
	p.work.compression, p.work.compaction = false, compactionPlan{} // The check expects every message.
	if p.tiered && o.Steps == 0 {                                   // The first eviction takes a backup and a checkpoint.
		p.steps *= 4
	}
	w := newWorld(o, p, traced)
	defer w.release()
	w.begin()
	for end := int(between(rng, int64(p.steps/8), int64(p.steps))); w.steps < end && w.step(); {
	}
	if w.failure == nil {
		w.guard((&lostMajority{w: w, rng: rng}).play)
	}
	return w, nil
}

// lostMajority is the end of such a run.
type lostMajority struct {
	w         *world
	rng       *rand.Rand
	survivors []*survivor
	request   recovery.Request
	report    recovery.Report
}

func (l *lostMajority) play() {
	l.strike()
	if !l.makePlan() {
		return
	}
	l.request.Yes = true
	for range l.rng.IntN(3) {
		s := pick(l.rng, l.survivors...)
		l.w.logf("%v is to lose power during the recovery", s)
		_, err := l.command(s)
		s.disk = s.disk.PowerLoss(l.rng)
		if err == nil {
			l.check()
			return
		}
	}
	if _, err := l.command(nil); err != nil {
		l.w.fail("recovery", "the command fails: %v", err)
		return
	}
	l.check()
}

// strike stops all nodes in the middle of their work, and chooses the survivors.
func (l *lostMajority) strike() {
	w := l.w
	started := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.engine == nil })
	l.rng.Shuffle(len(started), func(i, j int) { started[i], started[j] = started[j], started[i] })
	left := between(l.rng, 1, int64(len(started)/2))
	for i, n := range started {
		// The command takes no disk that the surviving metadata does not name.
		if _, named := n.engine.View().NodeWithDisk(n.admission.disk); int64(i) < left && (named || n.admission.memberID == 0) {
			s := &survivor{node: n, view: n.engine.View(), had: map[vsr.GroupID]vsr.Op{}}
			for _, status := range w.statuses(n) {
				_, stays := s.view.MemberID(uint64(status.Group), n.id)
				if stays || status.Group == vsr.MetadataGroup || !s.view.HasFounders() { // Before that every node has every group.
					s.had[status.Group] = status.CommitMin
				}
			}
			l.survivors, l.request.Addresses = append(l.survivors, s), append(l.request.Addresses, n.String())
		}
	}
	for _, n := range started {
		n.crash(pick(l.rng, endKill, endPower))
	}
	for len(w.queue) > 0 { // Nothing of the old cluster runs again.
		w.queue.pop()
	}
	for _, n := range w.nodes[:w.plan.founders] {
		l.request.Configured = append(l.request.Configured, topology.NodeInfo{ID: n.id, Name: n.String(), Addresses: []topology.Address{{Listener: resize.PeerListener, HostPort: n.String()}}})
	}
	l.request.Now = uint64(epoch + w.now)
	w.logf("only %v survive", l.survivors)
}

// makePlan does what an operator does before --yes: it names the nodes that the command misses as lost, and empties the
// partitions that have no copy. It returns false if there is rightly nothing to recover.
func (l *lostMajority) makePlan() bool {
	if l.applied(vsr.MetadataGroup) == 0 {
		return false
	}
	report, err := l.command(nil)
	for _, n := range l.w.nodes {
		if err != nil && strings.Contains(err.Error(), fmt.Sprintf("node %q at", n)) {
			l.request.Lost = append(l.request.Lost, n.String())
		}
	}
	if len(l.request.Lost) > 0 {
		report, err = l.command(nil)
	}
	for _, g := range report.Partitions {
		if g.Action == recovery.Closed {
			l.request.Empty = append(l.request.Empty, fmt.Sprint(g.Topic, ":", g.Partition))
		}
	}
	if len(l.request.Empty) > 0 {
		report, err = l.command(nil)
	}
	l.w.logf("the plan is %+v, %v", report.Partitions, err)
	if errors.Is(err, recovery.ErrQuorum) {
		l.checkRefusal()
	} else if err != nil {
		l.w.fail("recovery", "the command makes no plan: %v", err)
	}
	l.report = report
	l.survivors = slices.DeleteFunc(l.survivors, func(s *survivor) bool { return !slices.Contains(report.Survivors, s.String()) })
	return err == nil
}

// command runs galgo cluster recover, during which doomed, unless it is nil, stops at some call of its disk. The command has
// a goroutine for each survivor. These share nothing, so their order changes no result.
func (l *lostMajority) command(doomed *survivor) (recovery.Report, error) {
	var serving sync.WaitGroup
	defer serving.Wait()
	awaiting := map[string]*recovery.Survivor{}
	for _, s := range l.survivors {
		var err error
		if awaiting[s.String()], err = recovery.Open(s.disk, s.options); err != nil {
			return recovery.Report{}, err
		}
	}
	if doomed != nil {
		doomed.disk.Inject(memdisk.Fault{Class: memdisk.Fail, At: l.rng.IntN(500), Times: memdisk.Forever})
	}
	r := l.request
	r.Dial = func(_ context.Context, to peer.Node) (net.Conn, string, error) {
		s := awaiting[to.Address]
		if s == nil {
			return nil, "", net.ErrClosed
		}
		near, far := net.Pipe()
		serving.Go(func() {
			defer far.Close()
			s.Serve(far)
		})
		return near, to.Address, nil
	}
	return recovery.Run(context.Background(), r)
}

// applied returns the last op of a group that any survivor had applied.
func (l *lostMajority) applied(group vsr.GroupID) (op vsr.Op) {
	for _, s := range l.survivors {
		op = max(op, s.had[group])
	}
	return op
}
